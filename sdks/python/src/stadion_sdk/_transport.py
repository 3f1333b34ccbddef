"""HTTP requests to the SDK server, with deadlines and retries."""

import json
import socket
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from http.client import HTTPConnection, HTTPException, HTTPResponse, IncompleteRead
from typing import Any

from ._decode import MAX_MESSAGE_BYTES, Fields, malformed, parse
from .errors import Code, SdkError

MIN_BACKOFF = 0.05
MAX_BACKOFF = 1.0
# A sidecar starts together with its game. For this long, a failed connection causes no back-off.
START_SECONDS = 5.0
KEEP_ALIVE_SECONDS = 15
# A connection routed to a replaced SDK server gets no reply, so it is abandoned early and retried.
DIAL_TIMEOUT = 2.0
TRANSIENT_STATUSES = {429: Code.RESOURCE_EXHAUSTED, 503: Code.UNAVAILABLE}


class _ConnectError(SdkError):
    """No connection was made, so the request cannot have arrived."""


class _Socket(socket.socket):
    """Applies one deadline to all reads. A plain socket timeout restarts with each read."""

    deadline: float | None = None

    def recv_into(self, *args: Any, **kwargs: Any) -> int:
        self.settimeout(None if self.deadline is None else _remaining(self.deadline))
        return super().recv_into(*args, **kwargs)


class Operation:
    """A call or watch that another thread can cancel."""

    def __init__(self) -> None:
        self.cancelled = threading.Event()
        self.socket: socket.socket | None = None

    def cancel(self) -> None:
        self.cancelled.set()
        if self.socket:
            with suppress(OSError):
                self.socket.shutdown(socket.SHUT_RDWR)


class Transport:
    def __init__(self, host: str, port: int, timeout: float) -> None:
        self._host = host
        self._port = port
        self._timeout = timeout
        self._created = time.monotonic()
        self._operations: set[Operation] = set()
        self.closed = False

    def close(self) -> None:
        self.closed = True
        for operation in self._operations.copy():
            operation.cancel()

    def call(self, method: str, path: str, body: Fields | None = None, timeout: float | None = None) -> Fields:
        """Reads and health pings are retried after any transient error, other calls only if they were never sent."""
        repeatable = method == "GET" or path == "/health"
        deadline = time.monotonic() + (self._timeout if timeout is None else timeout)
        delay = MIN_BACKOFF
        with self._track(Operation()) as operation:
            while not operation.cancelled.is_set():
                try:
                    with self._open(operation, deadline, method, path, body) as (response, _):
                        return parse(_read_body(response))
                except SdkError as error:
                    if operation.cancelled.is_set():
                        break
                    transient = error.code in TRANSIENT_STATUSES.values()
                    if not (isinstance(error, _ConnectError) or (repeatable and transient)):
                        raise
                    if isinstance(error, _ConnectError) and time.monotonic() - self._created < START_SECONDS:
                        delay = MIN_BACKOFF
                    operation.cancelled.wait(min(delay, deadline - time.monotonic()))
                    if time.monotonic() >= deadline:
                        raise SdkError(Code.DEADLINE_EXCEEDED, f"{method} {path} timed out: {error.details}") from error
                delay = min(delay * 2, MAX_BACKOFF)
        raise SdkError(Code.CANCELLED, "the SDK is closed")

    def watch(
        self,
        operation: Operation,
        on_result: Callable[[object], None],
        on_error: Callable[[SdkError], None],
        max_backoff: float,
    ) -> None:
        """Keeps a watch open until the operation is cancelled."""
        delay = MIN_BACKOFF
        with self._track(operation):
            while not operation.cancelled.is_set():
                try:
                    deadline = time.monotonic() + self._timeout
                    with self._open(operation, deadline, "GET", "/watch/gameserver") as (response, sock):
                        sock.deadline = None
                        while (line := response.readline(MAX_MESSAGE_BYTES + 1)) and not operation.cancelled.is_set():
                            on_result(_watch_result(line))
                            delay = MIN_BACKOFF
                except SdkError as error:
                    if not operation.cancelled.is_set():
                        on_error(error)
                operation.cancelled.wait(delay)
                delay = max(MIN_BACKOFF, min(delay * 2, max_backoff))

    @contextmanager
    def _track(self, operation: Operation) -> Iterator[Operation]:
        # No lock is taken, so that a signal handler can call the SDK while it interrupts another call.
        self._operations.add(operation)
        try:
            if self.closed:
                operation.cancel()
            yield operation
        finally:
            self._operations.discard(operation)

    @contextmanager
    def _open(
        self, operation: Operation, deadline: float, method: str, path: str, body: Fields | None = None
    ) -> Iterator[tuple[HTTPResponse, _Socket]]:
        """Uses a new connection each time: a write that failed on a stale one could not safely be resent."""
        data = None if body is None else json.dumps(body).encode()
        try:
            with self._connect(deadline) as sock:
                connection = HTTPConnection(self._host, self._port)
                connection.sock = operation.socket = sock
                if operation.cancelled.is_set():
                    raise ConnectionAbortedError
                sock.settimeout(_remaining(deadline))
                connection.request(method, path, data, {"Content-Type": "application/json", "Connection": "close"})
                with connection.getresponse() as response:
                    if response.status != 200:
                        raise _status_error(response)
                    yield response, sock
        except TimeoutError as error:
            raise SdkError(Code.DEADLINE_EXCEEDED, f"{method} {path} timed out") from error
        except (OSError, HTTPException) as error:
            raise SdkError(Code.UNAVAILABLE, f"connection failed: {error}") from error

    def _connect(self, deadline: float) -> _Socket:
        try:
            plain = socket.create_connection((self._host, self._port), min(DIAL_TIMEOUT, _remaining(deadline)))
        except (OSError, UnicodeError) as error:
            raise _ConnectError(Code.UNAVAILABLE, f"cannot connect to {self._host}:{self._port}: {error}") from error
        sock = _Socket(fileno=plain.detach())
        sock.deadline = deadline
        sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
        if hasattr(socket, "TCP_KEEPIDLE"):
            sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPIDLE, KEEP_ALIVE_SECONDS)
        return sock


def _remaining(deadline: float) -> float:
    remaining = deadline - time.monotonic()
    if remaining <= 0:
        raise TimeoutError
    return remaining


def _read_body(response: HTTPResponse) -> bytes:
    data = response.read(MAX_MESSAGE_BYTES + 1)
    # With a size argument, read() does not report a truncated body.
    if response.length and len(data) <= MAX_MESSAGE_BYTES:
        raise IncompleteRead(data, response.length)
    return data


def _watch_result(line: bytes) -> object:
    event = parse(line)
    if event.get("result") is None:
        raise _server_error(event.get("error")) or malformed("watch event has no result")
    return event["result"]


def _server_error(value: object) -> SdkError | None:
    match value:
        case {"code": int(code), "message": str(message)}:
            return SdkError(code, message)
    return None


def _status_error(response: HTTPResponse) -> SdkError:
    error = SdkError(Code.UNKNOWN, f"HTTP status {response.status}")
    with suppress(SdkError):
        error = _server_error(parse(_read_body(response))) or error
    return SdkError(TRANSIENT_STATUSES.get(response.status, error.code), error.details)
