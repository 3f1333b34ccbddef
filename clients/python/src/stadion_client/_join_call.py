"""One call of `join_match()`. It asks one endpoint at a time, so that no two clusters hold the seats."""

import math
import time
from dataclasses import replace

from ._call import FAIR_TIMEOUT, FIRST_ATTEMPT, Body, Context, KnownServer
from ._endpoint import Endpoint
from ._match_call import OUTAGES, Answer, Question, ask, ask_for_match, asks_all, doubts_among, is_unreachable
from .cancellation import sleep
from .errors import AllocatorError, MatchNotFoundError, NoServerError, OutcomeUnknownError, ServerEndedError

# In seconds. The allocator holds a request for a loading match. This paces the repeats if it does not.
MIN_LOAD_REPEAT = 0.1
GONE = (ServerEndedError, MatchNotFoundError)


async def join(name: Question, seats: Body, context: Context, own: KnownServer | None) -> Answer:
    """`name` is the question without its seats. `own` is the server that this client got for the ID."""
    deadline, question = time.monotonic() + context.timeout, replace(name, body={**name.body, **seats})
    if not asks_all(name, context):
        return await _JoinCall(question, context, deadline).run()
    # Separate clusters do not know each other's servers, and each would seat the players on its own.
    refusals: dict[str, AllocatorError] = {}
    while True:
        rest = replace(context, timeout=deadline - time.monotonic())
        found, endpoint = await ask_for_match(replace(name, method="resolve"), rest, own)
        running = (each for each in found.get("servers", ()) if each["state"] == "Running")
        server = next((each for each in running if each["gameServerName"] == found.get("gameServerName")), None)
        # Only a join tells an ended match from an unknown one, and from one in a silent cluster behind a URL.
        if not server:
            return await _JoinCall(question, context, deadline).run()
        if server["matchUid"] in refusals:
            raise refusals[server["matchUid"]]
        body = {**question.body, "gameServerName": server["gameServerName"], "matchUid": server["matchUid"]}
        exact = replace(question, body=body, is_exact=True)
        try:
            return await _JoinCall(exact, replace(context, endpoints=[endpoint]), deadline).run()
        except GONE as error:
            # The server may just have been replaced.
            refusals[server["matchUid"]] = error


class _JoinCall:
    def __init__(self, question: Question, context: Context, deadline: float) -> None:
        self._question, self._context, self._deadline = question, context, deadline
        # The endpoints that are worth another attempt.
        self._open = list(context.endpoints)
        self._errors: dict[Endpoint, AllocatorError] = {}
        # Where the seats may be held.
        self._unknown: dict[Endpoint, OutcomeUnknownError] = {}

    async def run(self) -> Answer:
        context, number = self._context, 0
        while queue := self._queue():
            last_errors = map(self._errors.get, queue)
            if number and not await context.budget.pause(number, last_errors, self._deadline, context.cancel):
                break
            for endpoint in context.endpoints:
                endpoint.recheck(context.cancel)
            for endpoint in (each for each in self._queue() if each in self._queue()):
                outcome = await self._attempt(endpoint, number)
                if isinstance(outcome, dict):
                    context.budget.earn()
                    return outcome, endpoint
                self._note(endpoint, outcome)
            number += 1
        errors = list(self._errors.values())
        raise self._unless_unknown([*doubts_among(errors), *(it for it in errors if isinstance(it, GONE)), *errors][0])

    @property
    def _remaining(self) -> float:
        return max(0.001, self._deadline - time.monotonic())

    def _queue(self) -> list[Endpoint]:
        """Once a cluster may hold the seats, the call stays there if another could have a second server for the ID."""
        stays = self._unknown and asks_all(self._question, self._context)
        return sorted((it for it in self._open if not stays or it in self._unknown), key=lambda it: it.is_down)

    async def _attempt(self, endpoint: Endpoint, number: int) -> Body | AllocatorError:
        """Repeats the request while the match loads, and once if its connection may have been stale."""
        limit, has_repeated = self._remaining, False
        if not (number and len(self._queue()) == 1):
            limit = min(limit / 2, math.ldexp(FIRST_ATTEMPT, min(number, 16)))
        while True:
            started = time.monotonic()
            outcome = await ask(endpoint, self._question, limit, self._context.cancel)
            elapsed = time.monotonic() - started
            if isinstance(outcome, OutcomeUnknownError):
                self._unknown[endpoint] = outcome
            if isinstance(outcome, NoServerError) and outcome._is_loading and self._remaining >= FAIR_TIMEOUT:
                await sleep(max(0, MIN_LOAD_REPEAT - elapsed), self._context.cancel)
                limit = min(self._remaining, FIRST_ATTEMPT)
            elif isinstance(outcome, OutcomeUnknownError) and not has_repeated and elapsed < limit / 2:
                limit, has_repeated = min(self._remaining, limit), True
            else:
                if is_unreachable(outcome) and self._context.timeout >= FAIR_TIMEOUT:
                    endpoint.mark_down(started)
                return outcome

    def _note(self, endpoint: Endpoint, error: AllocatorError) -> None:
        """Raises an error that no other endpoint can change."""
        # Players who hold seats are never refused as too many.
        if error.reason == "MATCH_FULL":
            raise error
        if isinstance(error, NoServerError) or error.reason == "INVALID_REQUEST":
            raise self._unless_unknown(error)
        if isinstance(error, GONE):
            if self._context.same_cluster or (self._question.is_exact and isinstance(error, ServerEndedError)):
                raise error
            self._unknown.pop(endpoint, None)
        if not isinstance(error, OUTAGES):
            self._open.remove(endpoint)
        self._errors[endpoint] = error

    def _unless_unknown(self, refusal: AllocatorError) -> AllocatorError:
        """A refusal would tell the caller that nothing is held."""
        return next(iter(self._unknown.values()), refusal)
