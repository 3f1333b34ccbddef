"""One call of `join_match()`."""

import math
import time
from dataclasses import replace

from ._call import FAIR_TIMEOUT, FIRST_ATTEMPT, Body, Context, KnownServer
from ._endpoint import Endpoint
from ._join_state import GONE, JoinState
from ._match_call import Answer, Question, ask, ask_for_match, asks_all, is_unreachable
from .cancellation import sleep
from .errors import AllocatorError, NoServerError, OutcomeUnknownError

# In seconds. The allocator holds a request for a loading match. This paces the repeats if it does not.
MIN_LOAD_REPEAT = 0.1


async def join(name: Question, seats: Body, context: Context, own: KnownServer | None) -> Answer:
    """`name` is the question without its seats. `own` is the server that this client got for the ID."""
    deadline, question = time.monotonic() + context.timeout, replace(name, body={**name.body, **seats})
    if not asks_all(name, context):
        return await _JoinCall(question, context, deadline).run()
    # Separate clusters do not know each other's servers, and each would seat the players on its own.
    gone: dict[str, AllocatorError] = {}
    while True:
        rest = replace(context, timeout=deadline - time.monotonic())
        found, endpoint = await ask_for_match(replace(name, method="resolve"), rest, own)
        running = (each for each in found.get("servers", ()) if each["state"] == "Running")
        server = next((each for each in running if each["gameServerName"] == found.get("gameServerName")), None)
        # Only a join tells an ended match from an unknown one, and from one in a silent cluster behind a URL.
        if not server:
            return await _JoinCall(question, context, deadline).run()
        if server["matchUid"] in gone:
            raise gone[server["matchUid"]]
        body = {**question.body, "gameServerName": server["gameServerName"], "matchUid": server["matchUid"]}
        exact = replace(question, body=body, is_exact=True)
        try:
            return await _JoinCall(exact, replace(context, endpoints=[endpoint]), deadline).run()
        except GONE as error:
            # The server may just have been replaced.
            gone[server["matchUid"]] = error


class _JoinCall:
    """Owns the requests and the waits of one join. It asks one endpoint at a time, and only one that its state allows.

    It records every lost request there, so that no two clusters hold the seats. It fails with that state's error.
    """

    def __init__(self, question: Question, context: Context, deadline: float) -> None:
        self._question, self._context, self._deadline = question, context, deadline
        self._state = JoinState(question, context)

    async def run(self) -> Answer:
        context, state, number = self._context, self._state, 0
        while state.candidates():
            if number and not await context.budget.pause(number, state.last_errors(), self._deadline, context.cancel):
                break
            for endpoint in context.endpoints:
                endpoint.recheck(context.cancel)
            for endpoint in state.candidates():
                # An earlier reply in this round may have ruled it out.
                if not state.may_ask(endpoint):
                    continue
                outcome = await self._attempt(endpoint, number)
                if isinstance(outcome, dict):
                    context.budget.earn()
                    return outcome, endpoint
                state.record(endpoint, outcome)
            number += 1
        raise state.failure()

    @property
    def _remaining(self) -> float:
        return max(0.001, self._deadline - time.monotonic())

    async def _attempt(self, endpoint: Endpoint, number: int) -> Body | AllocatorError:
        """Repeats the request while the match loads, and once if its connection may have been stale."""
        limit, has_repeated = self._remaining, False
        if not (number and len(self._state.candidates()) == 1):
            limit = min(limit / 2, math.ldexp(FIRST_ATTEMPT, min(number, 16)))
        while True:
            started = time.monotonic()
            outcome = await ask(endpoint, self._question, limit, self._context.cancel)
            elapsed = time.monotonic() - started
            if isinstance(outcome, NoServerError) and outcome._is_loading and self._remaining >= FAIR_TIMEOUT:
                await sleep(max(0, MIN_LOAD_REPEAT - elapsed), self._context.cancel)
                limit = min(self._remaining, FIRST_ATTEMPT)
            elif isinstance(outcome, OutcomeUnknownError) and not has_repeated and elapsed < limit / 2:
                self._state.record(endpoint, outcome)
                limit, has_repeated = min(self._remaining, limit), True
            else:
                if is_unreachable(outcome) and self._context.timeout >= FAIR_TIMEOUT:
                    endpoint.mark_down(started)
                return outcome
