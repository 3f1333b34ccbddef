"""Blocks the event loop from the arrival of a response until after the call's deadline, and prints the result."""

import asyncio
import sys
import time
from contextlib import closing

import stadion_client as stadion

TIMEOUT = 3


async def respond(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    with closing(writer):
        await reader.readuntil(b"\r\n\r\n")
        writer.write(b"HTTP/1.1 501 Not Implemented\r\nContent-Length: 0\r\n\r\n")
        await reader.readuntil(b"\r\n\r\n")
        body = b'{"gameServerName":"a"}'
        writer.write(b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%b" % (len(body), body))
        time.sleep(TIMEOUT)


async def main() -> None:
    async with await asyncio.start_server(respond, "127.0.0.1", 0) as server:
        with stadion.AllocatorClient(f"http://127.0.0.1:{server.sockets[0].getsockname()[1]}") as client:
            print((await client.allocate_async(fleet="arena", timeout=TIMEOUT)).name)


# A ResourceWarning must show in the output.
sys.unraisablehook = print
asyncio.run(main())
