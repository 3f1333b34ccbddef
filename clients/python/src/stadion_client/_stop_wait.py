"""Repeats a lookup until a match's stop has a result. The allocator limits how long a stop takes."""

from collections.abc import Awaitable, Callable
from dataclasses import replace

from ._call import Body
from .cancellation import Cancellation, sleep
from .errors import MatchNotFoundError
from .results import Match, to_match

POLL = 0.25


async def wait_for_stop(
    get: Callable[[Match | None], Awaitable[Match]], request: Body, cancel: Cancellation | None
) -> Match:
    """`get` takes the last result, which names the match from then on, because its ID can start another."""
    last: Match | None = None
    while True:
        try:
            match = await get(last)
        except MatchNotFoundError:
            names = {key: value for key, value in request.items() if value}
            if last:
                names.update(gameServerName=last.name, matchUid=last.match_uid)
            if not (names.get("gameServerName") and names.get("matchUid")):
                raise
            end = {**names, "state": "Ended", "outcome": "Unknown", "endReason": "Unknown", "stopResult": "Unknown"}
            match = to_match(end, request["namespace"], last.endpoint if last else "")
        if match.stop_result not in ("", "Stopping"):
            # A replica that has restarted may no longer know the outcome.
            if last and last.outcome and match.outcome == "Unknown":
                return replace(last, stop_result="Unknown")
            return match
        last = match
        await sleep(POLL, cancel)
