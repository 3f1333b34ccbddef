"""HTTP requests to one URL, on connections that are kept open."""

import asyncio
import http.client
import json
import math
import re
import selectors
import socket
import ssl
import threading
import time
from collections.abc import Callable
from contextlib import suppress
from typing import Any
from urllib.parse import urlsplit

from ._activity import Activity
from ._credentials import Credentials
from ._response import Response
from ._streams import IDLE_SECONDS, MAX_IDLE, MAX_RESPONSE_BYTES, TOO_LARGE, Progress, Reply, Streams, within
from .cancellation import Cancellation, start_thread

PATH = "/gameserverallocation"
_HEADER_NAME = re.compile(r"[\w!#$%&'*+.^`|~-]+", re.ASCII)
_OWN_HEADERS = {"host", "content-length"}

type AddHeaders = Callable[[dict[str, str]], object]


class TransportError(Exception):
    """No complete response arrived. Unless `was_connected`, the request was certainly not sent."""

    def __init__(self, message: str, *, was_connected: bool, is_timeout: bool, is_tls: bool) -> None:
        super().__init__(message)
        self.was_connected, self.is_timeout, self.is_tls = was_connected, is_timeout, is_tls


class Transport:
    def __init__(self, url: str, credentials: Credentials, add_headers: AddHeaders | None) -> None:
        self._add_headers = add_headers
        self._url = urlsplit(url)
        self._path = self._url.path.removesuffix("/").removesuffix(PATH)
        self._streams = Streams(self._url)
        self._credentials = credentials
        self.is_tls = self._url.scheme == "https"
        self._lock = threading.Lock()
        self._idle: list[tuple[http.client.HTTPConnection, ssl.SSLContext, float]] = []
        self._responses = Activity()
        self._is_closed = False

    def _added_headers(self, own: dict[str, str]) -> dict[str, str]:
        """It leaves out a header that the client sets itself, or that HTTP cannot carry."""
        if not self._add_headers:
            return {}
        added: dict[str, str] = {}
        self._add_headers(added)
        taken = _OWN_HEADERS | {name.lower() for name in own}
        return {
            name: value
            for name, value in added.items()
            if _HEADER_NAME.fullmatch(name) and name.lower() not in taken and value.isascii() and value.isprintable()
        }

    async def send(
        self, body: bytes | None, path: str, limit: float, cancel: Cancellation | None, call: str
    ) -> Response:
        """Without a body, the request is a GET, which allocates nothing. Without `cancel`, it runs on asyncio."""
        if cancel:
            cancel._check()
        token, context = self._credentials.current()
        # A little less than the limit, so that the allocator's own error still arrives.
        milliseconds = max(1, math.ceil((limit - min(limit / 10, 0.25)) * 1000))
        headers = {"Content-Type": "application/json", "Grpc-Timeout": f"{milliseconds}m"}
        # Some firewalls block a request without one.
        headers["User-Agent"] = "stadion-client"
        if call:
            headers["Stadion-Call"] = call
        if token:
            headers["Authorization"] = f"Bearer {token}"
        headers |= self._added_headers(headers)
        started, progress, path = time.monotonic(), Progress(), self._path + path
        try:
            if cancel:
                status, fields, text = self._send_blocking(path, body, headers, context, progress, limit, cancel)
            else:
                status, fields, text = await within(self._streams.send(path, body, headers, context, progress), limit)
        except _FAILURES as error:
            is_timeout = isinstance(error, TimeoutError)
            # A cut connection, or silence on all of them, suggests that the idle ones are dead too.
            # An allocator that is only slow keeps them, because new handshakes would slow it further.
            if (progress.is_connected and not is_timeout) or self._responses.has_stopped(started):
                self._close_idle()
            message = f"no response within {round(limit * 1000)} ms" if is_timeout else str(error)
            raise TransportError(
                _redact(message or type(error).__name__, token),
                was_connected=progress.is_connected,
                is_timeout=is_timeout,
                is_tls=isinstance(error, ssl.SSLError) and not isinstance(error, _DISCONNECTS),
            ) from None
        self._responses.record()
        return Response(status, fields.get("Retry-After", ""), fields.get("Stadion-Features"), _parse(text, token))

    def _send_blocking(
        self,
        path: str,
        body: bytes | None,
        headers: dict[str, str],
        context: ssl.SSLContext,
        progress: Progress,
        limit: float,
        cancel: Cancellation,
    ) -> Reply:
        exchange = _Exchange(self._take(context))
        # A socket's timeout covers neither name lookups nor a trickling response, and cannot be cancelled.
        future = start_thread(lambda: exchange.run(path, body, headers, limit + 1))
        done = threading.Event()
        future.add_done_callback(lambda _: done.set())
        try:
            if not cancel._wait(done, limit):
                raise TimeoutError
            reply, text = future.result()
        except BaseException:
            exchange.abandon()
            progress.is_connected = exchange.is_connected
            future.add_done_callback(lambda _: exchange.connection.close())
            raise
        self._keep(exchange.connection, context)
        return reply.status, reply.headers, text

    def close(self) -> None:
        self._is_closed = self._streams.is_closed = True
        self._close_idle()

    def _take(self, context: ssl.SSLContext) -> http.client.HTTPConnection:
        with self._lock:
            while self._idle:
                connection, its_context, since = self._idle.pop()
                if its_context is context and time.monotonic() - since < IDLE_SECONDS and _is_open(connection.sock):
                    return connection
                connection.close()
        if self.is_tls:
            return http.client.HTTPSConnection(self._url.netloc, context=context)
        return http.client.HTTPConnection(self._url.netloc)

    def _keep(self, connection: http.client.HTTPConnection, context: ssl.SSLContext) -> None:
        with self._lock:
            if connection.sock is None or self._is_closed or len(self._idle) >= MAX_IDLE:
                connection.close()
            else:
                self._idle.append((connection, context, time.monotonic()))

    def _close_idle(self) -> None:
        self._streams.close_idle()
        with self._lock:
            while self._idle:
                self._idle.pop()[0].close()


_FAILURES = (OSError, ValueError, EOFError, http.client.HTTPException, asyncio.LimitOverrunError)
_DISCONNECTS = (ssl.SSLEOFError, ssl.SSLZeroReturnError, ssl.SSLSyscallError)


class _Exchange:
    """One request, which another thread can abandon."""

    def __init__(self, connection: http.client.HTTPConnection) -> None:
        self.connection = connection
        self._socket: socket.socket | None = None
        self._is_abandoned = False
        self._lock = threading.Lock()

    @property
    def is_connected(self) -> bool:
        return self._socket is not None

    def run(
        self, path: str, body: bytes | None, headers: dict[str, str], timeout: float
    ) -> tuple[http.client.HTTPResponse, bytes]:
        connection = self.connection
        if connection.sock is None:
            connection.timeout = timeout
            connection.connect()
        with self._lock:
            if self._is_abandoned:
                raise TimeoutError
            self._socket = connection.sock
        connection.sock.settimeout(timeout)
        connection.request("GET" if body is None else "POST", path, body, headers)
        with connection.getresponse() as reply:
            text = reply.read(MAX_RESPONSE_BYTES + 1)
            if reply.length or len(text) > MAX_RESPONSE_BYTES:
                raise http.client.HTTPException(TOO_LARGE)
        return reply, text

    def abandon(self) -> None:
        with self._lock, suppress(OSError):
            self._is_abandoned = True
            if self._socket:
                # SSLSocket's own method would also turn encryption off for the other thread.
                socket.socket.shutdown(self._socket, socket.SHUT_RDWR)


def _is_open(idle: socket.socket) -> bool:
    """An idle connection is readable only if its peer has closed it."""
    with selectors.DefaultSelector() as selector:
        selector.register(idle, selectors.EVENT_READ)
        return not selector.select(0)


def _redact(text: str, token: str | None) -> str:
    return text.replace(token, "[token]") if token else text


def _parse(text: bytes, token: str | None) -> dict[str, Any] | None:
    try:
        body = json.loads(text)
    except ValueError, RecursionError:
        return None
    if not isinstance(body, dict):
        return None
    if body.get("message"):
        # A proxy may quote the request's headers in its error.
        body["message"] = _redact(str(body["message"]), token)
    return body
