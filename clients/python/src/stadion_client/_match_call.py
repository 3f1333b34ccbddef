"""One call of the match service. Every request is safe to repeat, so it only combines what its clusters say."""

import json
import math
import time
from contextlib import suppress
from dataclasses import dataclass, replace

from ._call import FAIR_TIMEOUT, FIRST_ATTEMPT, Body, Context, unsupported
from ._endpoint import Endpoint
from ._transport import TransportError
from .cancellation import Cancellation
from .errors import (
    AllocatorError,
    InvalidRequestError,
    MatchNotFoundError,
    NotAuthorizedError,
    OutcomeUnknownError,
    OverloadedError,
    ServerEndedError,
    UnavailableError,
)

# A match is not called ended or unknown while a cluster that may have it has not said so.
PRECEDENCE = (
    OutcomeUnknownError,
    OverloadedError,
    UnavailableError,
    NotAuthorizedError,
    ServerEndedError,
    InvalidRequestError,
)
# Without this field, a response with the status 200 is not the allocator's.
PROOF = {"get": "state", "list": "matches", "confirm": "gameServerName", "end": "result", "resolve": "state"}
UNKNOWN, ENDED, RUNNING = range(3)


@dataclass(frozen=True)
class Question:
    method: str
    body: Body
    is_exact: bool = False
    """Only one cluster can have the match."""
    retries_unavailable: bool = True
    """False if the caller has other clusters to go on with."""
    current: Body | None = None
    """For a confirmation: the server with the highest generation in any cluster."""


def _rank(body: Body) -> int:
    if body.get("result") == "NotFound":
        return UNKNOWN
    return ENDED if body.get("state") == "Ended" or body.get("result") == "AlreadyEnded" else RUNNING


def _precedence(body: Body) -> tuple[int, int, str]:
    """A replacement may run beside a lost server in another cluster, so the highest generation wins."""
    return _rank(body), body.get("generation", 0), body.get("startedAt", "").removesuffix("Z")


async def ask_clusters(question: Question, context: Context) -> tuple[Body, Endpoint]:
    deadline, pending, number = time.monotonic() + context.timeout, list(context.endpoints), 0
    errors: dict[Endpoint, AllocatorError] = {}
    answers: list[tuple[Body, Endpoint]] = []
    if question.method == "confirm" and not context.same_cluster and not question.is_exact and len(pending) > 1:
        # Separate clusters do not know each other's servers. Without the highest generation, each confirms its own.
        with suppress(*PRECEDENCE, MatchNotFoundError):
            brief = replace(context, timeout=min(context.timeout / 3, FIRST_ATTEMPT))
            found, _ = await ask_clusters(replace(question, method="resolve", retries_unavailable=False), brief)
            question = replace(question, current=found)
    is_found = is_done = False
    is_read = question.method not in ("confirm", "end")
    # One failure must not let another cluster's leaked server pass for the current one.
    may_miss_current = is_read and not question.is_exact and not context.same_cluster and len(pending) > 1
    asks_twice = may_miss_current or not question.retries_unavailable
    while pending and not is_done:
        if number and not await context.budget.pause(number, map(errors.get, pending), deadline, context.cancel):
            break
        for endpoint in context.endpoints:
            endpoint.recheck(context.cancel)
        queue = sorted(pending, key=lambda each: each.is_down)
        for endpoint in queue:
            if is_done and endpoint.is_down:
                continue
            started = time.monotonic()
            limit = max(0.001, deadline - started)
            if not (number and endpoint is queue[-1]):
                limit = min(limit / 2, math.ldexp(FIRST_ATTEMPT, min(number, 16)))
            outcome = await _ask(endpoint, question, limit, context.cancel)
            is_brief = not endpoint.is_down and time.monotonic() - started < limit / 2
            if asks_twice and is_brief and isinstance(outcome, UnavailableError | OverloadedError):
                outcome = await _ask(endpoint, question, limit / 2, context.cancel)
            if isinstance(outcome, dict):
                context.budget.earn()
                if context.same_cluster or (question.is_exact and _rank(outcome) > UNKNOWN):
                    return outcome, endpoint
                answers.append((outcome, endpoint))
                is_found |= _rank(outcome) == RUNNING
                is_done = is_found and is_read
                errors.pop(endpoint, None)
                pending.remove(endpoint)
                continue
            if isinstance(outcome, ServerEndedError) and (context.same_cluster or question.is_exact):
                raise outcome
            if isinstance(outcome, MatchNotFoundError) and context.same_cluster:
                raise outcome
            has_failed = isinstance(outcome, UnavailableError | OutcomeUnknownError)
            # With a reason, the allocator has responded, and the failure is behind it.
            if has_failed and not outcome.reason and context.timeout >= FAIR_TIMEOUT:
                endpoint.mark_down(started)
            if not (question.retries_unavailable if has_failed else isinstance(outcome, OverloadedError)):
                pending.remove(endpoint)
            if endpoint not in pending or not isinstance(errors.get(endpoint), OutcomeUnknownError):
                errors[endpoint] = outcome
        number += 1
    failures = list(errors.values())
    if is_found:
        failures = [it for it in failures if not isinstance(it, ServerEndedError) and it.reason != "UNSUPPORTED"]
    doubts = [it for kind in PRECEDENCE for it in failures if isinstance(it, kind) and it.reason != "UNKNOWN_REGION"]
    if answers and (is_done or not doubts):
        return max(answers, key=lambda each: _precedence(each[0]))
    raise [*doubts, *(it for it in failures if isinstance(it, MatchNotFoundError)), *failures][0]


async def _ask(
    endpoint: Endpoint, question: Question, limit: float, cancel: Cancellation | None
) -> Body | AllocatorError:
    end, refusal = time.monotonic() + limit, unsupported(endpoint, "matches", "cannot find matches")
    if (endpoint.is_down or "matches" not in endpoint.features) and (error := await endpoint.probe(limit, cancel)):
        return error
    if "matches" not in endpoint.features:
        return refusal
    fields = dict(question.body)
    if question.current and question.current.get("generation") and "current-server" in endpoint.features:
        fields.update(generation=question.current["generation"], nonce=question.current.get("nonce", ""))
    body, path = json.dumps(fields).encode(), f"/matches/{question.method}"
    kind: type[AllocatorError] = OutcomeUnknownError if question.method in ("confirm", "end") else UnavailableError
    for is_repeat in (False, True):
        try:
            response = await endpoint.send(body, path, max(0.001, end - time.monotonic()), cancel)
            break
        except TransportError as failure:
            # A connection that was cut may have been stale.
            if is_repeat or failure.is_timeout or not failure.was_connected:
                return (kind if is_repeat or failure.was_connected else UnavailableError)(str(failure), endpoint.url)
    unexpected = kind(f"unexpected response: HTTP {response.status}", endpoint.url)
    if response.status == 200:
        return (
            response.body
            if response.body and response.body.get(PROOF[question.method]) not in (None, "")
            else unexpected
        )
    if "matches" not in endpoint.features:
        return refusal
    error = response.to_error(endpoint.url)
    return unexpected if isinstance(error, OutcomeUnknownError) and kind is UnavailableError else error
