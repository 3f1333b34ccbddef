"""HTTP/1.1 on asyncio's streams."""

import asyncio
import http.client
import io
import ssl
import time
from collections.abc import Coroutine, Mapping
from contextlib import suppress
from dataclasses import dataclass
from typing import Any
from urllib.parse import SplitResult

# Below the 60 seconds after which common load balancers drop a connection.
IDLE_SECONDS = 50
MAX_IDLE = 256
MAX_RESPONSE_BYTES = 16 << 20
TOO_LARGE = "the response is incomplete, or larger than 16 MiB"

type Reply = tuple[int, http.client.HTTPMessage, bytes]
type _Idle = list[tuple[asyncio.StreamReader, asyncio.StreamWriter, ssl.SSLContext, float]]


@dataclass
class Progress:
    is_connected: bool = False


class Streams:
    """A connection belongs to one event loop, so each loop has its own idle ones."""

    def __init__(self, url: SplitResult) -> None:
        self._url = url
        self._pools: dict[asyncio.AbstractEventLoop, tuple[_Idle, asyncio.Task[None]]] = {}
        self.is_closed = False

    async def send(
        self, path: str, body: bytes | None, headers: Mapping[str, str], context: ssl.SSLContext, progress: Progress
    ) -> Reply:
        reader, writer = await self._take(context)
        progress.is_connected = True
        try:
            fields = {"Host": self._url.netloc.encode("idna").decode(), "Content-Length": len(body or b""), **headers}
            lines = [f"{'GET' if body is None else 'POST'} {path} HTTP/1.1", *(f"{k}: {v}" for k, v in fields.items())]
            writer.write("\r\n".join([*lines, "", ""]).encode("ascii") + (body or b""))
            reply = await _read(reader)
        except BaseException:
            writer.transport.abort()
            raise
        if self.is_closed or "close" in reply[1].get("Connection", "").lower() or len(self._idle()) >= MAX_IDLE:
            writer.transport.abort()
        else:
            self._idle().append((reader, writer, context, time.monotonic()))
        return reply

    def close_idle(self) -> None:
        """Any thread may call it."""
        for loop, (idle, task) in list(self._pools.items()):
            with suppress(RuntimeError):
                if self.is_closed:
                    loop.call_soon_threadsafe(task.cancel)
                for _, writer, _, _ in idle[:]:
                    # A writer that is freed before its transport closes gives a ResourceWarning.
                    loop.call_soon_threadsafe(lambda it: it.transport.abort(), writer)
            idle.clear()

    def _idle(self) -> _Idle:
        loop = asyncio.get_running_loop()
        if loop not in self._pools:
            idle: _Idle = []

            def close(_: object) -> None:
                del self._pools[loop]
                for _, writer, _, _ in idle:
                    writer.transport.abort()

            # `asyncio.run()` cancels this task, which closes the connections before their loop.
            task = loop.create_task(self._expire(idle))
            task.add_done_callback(close)
            self._pools[loop] = idle, task
        return self._pools[loop][0]

    @staticmethod
    async def _expire(idle: _Idle) -> None:
        while True:
            await asyncio.sleep(IDLE_SECONDS)
            while idle and time.monotonic() - idle[0][3] >= IDLE_SECONDS:
                idle.pop(0)[1].transport.abort()

    async def _take(self, context: ssl.SSLContext) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
        with suppress(IndexError):
            while not self.is_closed:
                reader, writer, its_context, since = self._idle().pop()
                is_open = not (reader.at_eof() or writer.is_closing())
                if is_open and its_context is context and time.monotonic() - since < IDLE_SECONDS:
                    return reader, writer
                writer.transport.abort()
        is_tls = self._url.scheme == "https"
        port = self._url.port or (443 if is_tls else 80)
        return await asyncio.open_connection(self._url.hostname, port, ssl=context if is_tls else None)


async def within(request: Coroutine[Any, Any, Reply], seconds: float) -> Reply:
    """Unlike `asyncio.timeout()`, it keeps a response that arrived while the loop was blocked past the deadline."""
    task = asyncio.create_task(request)
    task.add_done_callback(lambda _: task.cancelled() or task.exception())
    try:
        if not (await asyncio.wait([task], timeout=seconds))[0]:
            raise TimeoutError
        return task.result()
    finally:
        task.cancel()


async def _read(reader: asyncio.StreamReader) -> Reply:
    status = 100
    while status < 200:
        line, _, fields = (await reader.readuntil(b"\r\n\r\n")).partition(b"\r\n")
        if not line.startswith(b"HTTP/1."):
            raise http.client.HTTPException("the response is not HTTP")
        status = int(line[9:12])
    headers, body = http.client.parse_headers(io.BytesIO(fields)), bytearray()

    async def add(size: int) -> None:
        if len(body) + size > MAX_RESPONSE_BYTES:
            raise http.client.HTTPException(TOO_LARGE)
        body.extend(await reader.readexactly(size))

    if "chunked" in headers.get("Transfer-Encoding", "").lower():
        while size := int((await reader.readuntil(b"\r\n")).split(b";")[0], 16):
            await add(size)
            await reader.readexactly(2)
        while await reader.readuntil(b"\r\n") != b"\r\n":
            pass
    elif "Content-Length" in headers:
        await add(int(headers["Content-Length"]))
    elif status not in (204, 304):
        while chunk := await reader.read(1 << 16):
            body.extend(chunk)
            await add(0)
    return status, headers, bytes(body)
