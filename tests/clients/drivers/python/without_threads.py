"""Makes every asyncio call, and prints the results and the names of the threads that were started."""

import asyncio
import json
import sys
import threading

import stadion_client as stadion

started: list[str] = []


def record(*_: object) -> None:
    started.append(threading.current_thread().name)
    sys.settrace(None)


async def main() -> list[object]:
    async with stadion.AllocatorClient(sys.argv[1:], same_cluster=True) as client:
        requests = (client.allocate_async(fleet="arena", match_id=each, claim_timeout_seconds=60) for each in "ab")
        first, _ = await asyncio.gather(*requests)
        await first.confirm_async()
        await client.confirm_async(fleet="arena", match_id="b")
        return [
            (await client.get_match_async(fleet="arena", match_id="a")).state,
            len([each async for each in client.list_matches_async(fleet="arena")]),
            await client.end_match_async(fleet="arena", match_id="a"),
        ]


threading.settrace(record)
print(json.dumps({"results": asyncio.run(main()), "threads": started}))
