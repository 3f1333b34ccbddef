"""Lifecycle, health, metadata and watches."""

import logging
import math
import os
import threading
from collections.abc import Callable
from typing import Self

from ._decode import decode
from ._transport import MAX_BACKOFF, Operation, Transport
from .alpha import Alpha
from .beta import Beta
from .errors import Code, SdkError
from .model import GameServer

_logger = logging.getLogger("stadion_sdk")


class AgonesSDK:
    """A game server's client for its SDK server. It is thread-safe, and a failed call raises SdkError.

    `host` and `port` default to AGONES_SDK_GRPC_HOST and AGONES_SDK_HTTP_PORT. `request_timeout` is the deadline
    of each call in seconds, including retries. As a context manager it connects and closes.
    """

    def __init__(self, host: str | None = None, port: int | None = None, *, request_timeout: float = 15.0) -> None:
        host = host or os.environ.get("AGONES_SDK_GRPC_HOST") or "127.0.0.1"
        self._transport = Transport(host, _resolve_port(port), request_timeout)
        self._pinging = threading.Lock()
        self._shutting_down = False
        self.alpha = Alpha(self._transport)
        self.beta = Beta(self._transport)

    def __enter__(self) -> Self:
        self.connect()
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def connect(self, timeout: float = 30.0) -> None:
        """Waits until the SDK server responds."""
        self._transport.call("GET", "/gameserver?probe=true", timeout=timeout)

    def close(self) -> None:
        """Ends all watches and cancels pending calls."""
        self._transport.close()

    def ready(self) -> None:
        """Makes the game server available for allocation."""
        self._transport.call("POST", "/ready", {})

    def allocate(self) -> None:
        """Marks the game server as Allocated."""
        self._transport.call("POST", "/allocate", {})

    def reserve(self, seconds: float) -> None:
        """Keeps the game server Reserved for a time, rounded up, after which it is Ready. Zero means no limit."""
        self._transport.call("POST", "/reserve", {"seconds": str(math.ceil(seconds))})

    def shutdown(self) -> None:
        """Asks for the game server to be deleted."""
        self._shutting_down = True
        self._transport.call("POST", "/shutdown", {})

    def health(self) -> None:
        """Sends a health ping in the background, unless one is still in flight. Failures are logged."""
        if not self._pinging.acquire(blocking=False):
            return
        try:
            threading.Thread(target=self._ping, name="stadion-health", daemon=True).start()
        except RuntimeError as error:  # The process is out of threads, or exiting.
            self._pinging.release()
            self._report("Health ping failed", error)

    def get_game_server(self) -> GameServer:
        return decode(GameServer, self._transport.call("GET", "/gameserver"))

    def watch_game_server(
        self, callback: Callable[[GameServer], object], retry_interval: float = MAX_BACKOFF
    ) -> Callable[[], None]:
        """Calls back on a background thread with the current GameServer and after each change.

        The watch reopens by itself, waiting at most `retry_interval` seconds between attempts.
        Returns a function that unsubscribes.
        """

        def on_result(result: object) -> None:
            game_server = decode(GameServer, result)
            try:
                callback(game_server)
            except Exception:
                _logger.exception("Watch callback failed")

        def on_error(error: SdkError) -> None:
            self._report("Reopening the watch", error)

        operation = Operation()
        args = (operation, on_result, on_error, retry_interval)
        threading.Thread(target=self._transport.watch, args=args, name="stadion-watch", daemon=True).start()
        return operation.cancel

    def set_label(self, key: str, value: str) -> None:
        """Sets the label agones.dev/sdk-KEY."""
        self._transport.call("PUT", "/metadata/label", {"key": key, "value": value})

    def set_annotation(self, key: str, value: str) -> None:
        """Sets the annotation agones.dev/sdk-KEY."""
        self._transport.call("PUT", "/metadata/annotation", {"key": key, "value": value})

    def _ping(self) -> None:
        try:
            self._transport.call("POST", "/health", {})
        except SdkError as error:
            self._report("Health ping failed", error)
        finally:
            self._pinging.release()

    def _report(self, message: str, error: Exception) -> None:
        # The SDK server is expected to go away after Shutdown.
        if not self._shutting_down and not self._transport.closed:
            _logger.warning("%s: %s", message, error)


def _resolve_port(port: int | None) -> int:
    name = "AGONES_SDK_HTTP_PORT" if port is None else "port"
    value = (os.environ.get(name) or "9358") if port is None else str(port)
    if not value.isdecimal() or not 1 <= int(value) <= 65535:
        raise SdkError(Code.INVALID_ARGUMENT, f'{name} must be an integer from 1 to 65535, got "{value}"')
    return int(value)
