"""One call of the match service. Every request is safe to repeat, so it only combines what its clusters say."""

import json
import math
import time
from contextlib import closing, suppress
from dataclasses import dataclass, replace

from ._call import DISTANT, FAIR_TIMEOUT, FIRST_ATTEMPT, Body, Context, KnownServer, unsupported
from ._early_confirmation import EarlyConfirmation
from ._endpoint import Endpoint
from ._home import REPLACEMENT
from ._transport import TransportError
from .cancellation import Cancellation, at_once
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
PROOF = {
    "get": "state",
    "list": "matches",
    "confirm": "gameServerName",
    "resolve": "state",
    "join": "gameServerName",
    "check": "ended",
}
# The feature that a call needs beyond "matches", and what an allocator without it cannot do.
NEEDS = {"join": ("match-join", "cannot join matches"), "check": ("match-check", "cannot report ended matches")}
WRITES = ("confirm", "end", "join")
UNKNOWN, ENDED, RUNNING = range(3)
OUTAGES = (UnavailableError, OutcomeUnknownError, OverloadedError)

type Answer = tuple[Body, Endpoint]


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
    early: EarlyConfirmation | None = None
    """For the lookup before a confirmation. It gets each response as it arrives."""


def _rank(body: Body) -> int:
    if body.get("result") == "NotFound":
        return UNKNOWN
    return ENDED if body.get("state") == "Ended" or body.get("result") == "AlreadyEnded" else RUNNING


def _precedence(answer: Answer) -> tuple[int, int, str]:
    """A replacement may run beside a lost server in another cluster, so the highest generation wins."""
    body, _ = answer
    return _rank(body), body.get("generation", 0), body.get("startedAt", "").removesuffix("Z")


def _is_found(body: Body) -> bool:
    """Whether it stands without the unreachable clusters. After a crash, the match may go on in one of them."""
    is_over = body.get("result") == "AlreadyEnded" and body.get("endReason") in ("MatchEnded", "Completed")
    return _rank(body) == RUNNING or is_over


def _is_answer(method: str, body: Body) -> bool:
    """Tells the allocator's response from a gateway's own, which may also have the status 200."""
    if method == "end":
        return body.get("result") in ("Ended", "AlreadyEnded", "NotFound")
    return body.get(PROOF[method]) not in (None, "")


def is_unreachable(outcome: object) -> bool:
    """With a reason, the allocator has responded, and the failure is behind it."""
    return isinstance(outcome, UnavailableError | OutcomeUnknownError) and not outcome.reason


def doubts_among(errors: list[AllocatorError]) -> list[AllocatorError]:
    """The errors that keep a match from being called unknown, in order of precedence."""
    return [it for kind in PRECEDENCE for it in errors if isinstance(it, kind) and it.reason != "UNKNOWN_REGION"]


def asks_all(question: Question, context: Context) -> bool:
    return not question.is_exact and not context.same_cluster and len(context.endpoints) > 1


async def ask_for_match(question: Question, context: Context, own: KnownServer | None) -> Answer:
    """Except for an end, it succeeds without an unreachable cluster, unless that is known to have the match.

    `own` is the server that this client got for the ID.
    """
    deadline = time.monotonic() + context.timeout

    def rest() -> Context:
        return replace(context, timeout=deadline - time.monotonic())

    resolves = question.method == "confirm" and asks_all(question, context)
    current = await _current_servers(question, context) if resolves else []
    question = replace(question, current=current[0][0] if current else None)
    try:
        answers = await ask_clusters(question, rest() if resolves else context)
    except InvalidRequestError as error:
        # The refusal may be that of a leaked server.
        if own and error.reason == "SERVER_SHARED":
            await _ask_at_home(own, question, rest())
        raise
    known = [KnownServer(body.get("gameServerName", ""), endpoint) for body, endpoint in current]
    is_replaced = (current or answers)[0][0].get("generation", 0) >= REPLACEMENT
    if own and not is_replaced and (question.method != "get" or own.follows_failover):
        known.append(own)
    for server in known:
        if not any(body.get("gameServerName") == server.name for body, _ in answers):
            answers += await _ask_at_home(server, question, rest())
    if question.method in ("get", "resolve") and asks_all(question, context):
        _refuse_tie(answers)
    return max(answers, key=_precedence)


def _refuse_tie(answers: list[Answer]) -> None:
    """Nothing shows which of two servers with the highest generation has the players."""
    servers: list[Body] = [*(body.get("servers") or [body]) for body, _ in answers]
    running = [each for each in servers if each.get("state") in ("Running", "Loading")]
    highest = max((each.get("generation", 0) for each in running), default=0)
    # Several URLs may lead to one server.
    names = {each.get("matchUid"): each["gameServerName"] for each in running if each.get("generation", 0) == highest}
    if len(names) > 1:
        message = f"the match runs on game servers {' and '.join(sorted(names.values()))}: name one, or end the other"
        raise InvalidRequestError(message, reason="INVALID_REQUEST")


async def _ask_at_home(server: KnownServer, question: Question, context: Context) -> list[Answer]:
    """Asks only the cluster of a known server. Raises if that is unreachable, and ignores its refusals."""
    endpoints = context.endpoints if server.region or context.same_cluster else [server.endpoint]
    at_home = replace(question, body={**question.body, "region": server.region}) if server.region else question
    with suppress(NotAuthorizedError, ServerEndedError, InvalidRequestError, MatchNotFoundError):
        return await ask_clusters(at_home, replace(context, endpoints=endpoints, same_cluster=True))
    return []


async def _current_servers(question: Question, context: Context) -> list[Answer]:
    """Separate clusters do not know each other's servers. Without the highest generation, each confirms its own."""

    async def confirm(server: Body, endpoint: Endpoint) -> None:
        # A request that names its server marks no other as replaced.
        body = {**question.body, "gameServerName": server.get("gameServerName"), "matchUid": server.get("matchUid")}
        await ask(endpoint, replace(question, body=body), FIRST_ATTEMPT, context.cancel)

    brief = replace(context, timeout=min(context.timeout / 2, 2 * FIRST_ATTEMPT))
    with closing(EarlyConfirmation(context, confirm)) as early, suppress(*PRECEDENCE, MatchNotFoundError):
        found = await ask_clusters(replace(question, method="resolve", retries_unavailable=False, early=early), brief)
        highest = found[0][0].get("generation")
        current = [each for each in found if _is_found(each[0]) and each[0].get("generation") == highest]
        # An ended match has a nonce if its call returned it after a failover.
        # It outranks the servers that the call has leaked.
        servers: list[Body] = [*(body.get("servers") or []) for body, _ in found]
        over = {each["nonce"] for each in servers if each.get("state") == "Ended" and each.get("nonce")}
        if any(body.get("nonce") not in over for body, _ in current):
            return current
        return [({**body, "generation": (highest or 0) + 1}, endpoint) for body, endpoint in current]
    return []


async def ask_clusters(question: Question, context: Context) -> list[Answer]:
    """Returns the best answer first."""
    return await _MatchCall(question, context).run()


class _MatchCall:
    def __init__(self, question: Question, context: Context) -> None:
        self._question, self._context, self._asks_all = question, context, asks_all(question, context)
        # An end by ID excuses no outage, because the server that it has ended may be a second one, without the players.
        self._needs_every = self._asks_all and question.method == "end" and not question.body.get("region")
        # The endpoints that are worth another attempt.
        self._open = list(context.endpoints)
        self._errors: dict[Endpoint, AllocatorError] = {}
        self._answers: list[Answer] = []
        self._is_done = False

    async def run(self) -> list[Answer]:
        context = self._context
        deadline, number = time.monotonic() + context.timeout, 0
        # An end starts no further round once it has found its match, because a rematch may take the ID meanwhile.
        while self._open and not self._is_done:
            last_errors = map(self._errors.get, self._open)
            if number and not await context.budget.pause(number, last_errors, deadline, context.cancel):
                break
            for endpoint in context.endpoints:
                endpoint.recheck(context.cancel)
            groups = self._groups()
            for group in groups:
                limit = max(0.001, deadline - time.monotonic())
                if not (number and group is groups[-1] and len(group) == 1):
                    limit = min(limit / 2, math.ldexp(FIRST_ATTEMPT, min(number, 16)))
                outcomes = await at_once([self._attempt(each, limit, number) for each in group], context.cancel)
                for endpoint, outcome in zip(group, outcomes, strict=True):
                    self._note(endpoint, outcome)
                if self._is_done and not self._needs_every:
                    break
            number += 1
        return self._result()

    def _groups(self) -> list[list[Endpoint]]:
        """The endpoints of a group are asked at once."""
        if not self._asks_all:
            return [[each] for each in sorted(self._open, key=lambda each: each.is_down)]
        silent = [each for each in self._open if each.is_skipped]
        return [group for group in ([each for each in self._open if each not in silent], silent) if group]

    async def _attempt(self, endpoint: Endpoint, limit: float, number: int) -> Body | AllocatorError:
        question, context = self._question, self._context
        started, was_down = time.monotonic(), endpoint.is_down
        outcome = await ask(endpoint, question, limit, context.cancel)
        is_quick = time.monotonic() - started < limit / 2
        is_brief = is_quick and not was_down
        # A player may be waiting for a get, so it is not repeated after a timeout.
        waits_again = not is_quick and not endpoint.is_silent and question.method != "get"
        # One failure must not let another cluster's leaked server pass for the current one.
        asks_twice = (is_quick or waits_again) if self._asks_all else is_brief and not question.retries_unavailable
        if asks_twice and number == 0 and isinstance(outcome, OUTAGES):
            second = await ask(endpoint, question, limit / 2, context.cancel)
            if not (isinstance(outcome, OutcomeUnknownError) and isinstance(second, OUTAGES)):
                outcome = second
        if is_unreachable(outcome) and context.timeout >= FAIR_TIMEOUT:
            endpoint.mark_down(started)
            if self._asks_all and (was_down or (waits_again and limit >= DISTANT)):
                endpoint.is_silent = endpoint.is_down
        if question.early and isinstance(outcome, dict):
            question.early.add(outcome, endpoint)
        return outcome

    def _note(self, endpoint: Endpoint, outcome: Body | AllocatorError) -> None:
        """Raises an error that no other endpoint can change."""
        same_cluster = self._context.same_cluster
        if isinstance(outcome, dict):
            self._context.budget.earn()
            self._answers = sorted([*self._answers, (outcome, endpoint)], key=_precedence, reverse=True)
            best, _ = self._answers[0]
            self._is_done = _is_found(best) if self._asks_all else same_cluster or _rank(outcome) > UNKNOWN
            self._errors.pop(endpoint, None)
            self._open.remove(endpoint)
            return
        if outcome.reason == "SERVER_SHARED" and not self._needs_every:
            raise outcome
        if isinstance(outcome, ServerEndedError) and (same_cluster or self._question.is_exact):
            raise outcome
        if isinstance(outcome, MatchNotFoundError) and same_cluster:
            raise outcome
        if not isinstance(outcome, OUTAGES if self._question.retries_unavailable else OverloadedError):
            self._open.remove(endpoint)
        if endpoint not in self._open or not isinstance(self._errors.get(endpoint), OutcomeUnknownError):
            self._errors[endpoint] = outcome

    def _result(self) -> list[Answer]:
        silent = [each.url for each, error in self._errors.items() if isinstance(error, OUTAGES)]
        if self._needs_every and silent and self._answers and _rank(best := self._answers[0][0]) > UNKNOWN:
            raise UnavailableError(
                f"the match has ended on game server {best.get('gameServerName')}, but may still run at "
                f"{' or '.join(silent)}, which could not be asked: repeat the call, or pass the allocation's result",
                reason="UNAVAILABLE",
            )
        errors = list(self._errors.values())
        if self._is_done:
            # A cluster that refuses a write would refuse every later one too, so the caller must learn of it.
            needs_all = self._asks_all and self._question.method in ("confirm", "end")
            excused = (*OUTAGES, ServerEndedError)
            errors = [it for it in errors if needs_all and not isinstance(it, excused) and it.reason != "UNSUPPORTED"]
        doubts = doubts_among(errors)
        if self._answers and not doubts:
            return self._answers
        raise [*doubts, *(it for it in errors if isinstance(it, MatchNotFoundError)), *errors][0]


async def ask(
    endpoint: Endpoint, question: Question, limit: float, cancel: Cancellation | None
) -> Body | AllocatorError:
    """One attempt at one endpoint."""
    feature, effect = NEEDS.get(question.method, ("matches", "cannot find matches"))
    end, refusal = time.monotonic() + limit, unsupported(endpoint, feature, effect)
    if (endpoint.is_down or feature not in endpoint.features) and (error := await endpoint.probe(limit, cancel)):
        return error
    if feature not in endpoint.features:
        return refusal
    fields = dict(question.body)
    if question.current and question.current.get("generation"):
        fields.update(generation=question.current["generation"], nonce=question.current.get("nonce", ""))
    body, path = json.dumps(fields).encode(), f"/matches/{question.method}"
    kind: type[AllocatorError] = OutcomeUnknownError if question.method in WRITES else UnavailableError
    for is_repeat in (False, True):
        try:
            response = await endpoint.send(body, path, max(0.001, end - time.monotonic()), cancel)
            break
        except TransportError as failure:
            # A connection that was cut may have been stale. A join repeats by itself, to know of every lost request.
            if is_repeat or failure.is_timeout or not failure.was_connected or question.method == "join":
                return (kind if is_repeat or failure.was_connected else UnavailableError)(str(failure), endpoint.url)
    unexpected = kind(f"unexpected response: HTTP {response.status}", endpoint.url)
    if response.status == 200:
        return response.body if response.body and _is_answer(question.method, response.body) else unexpected
    if feature not in endpoint.features:
        return refusal
    error = response.to_error(endpoint.url)
    return unexpected if isinstance(error, OutcomeUnknownError) and kind is UnavailableError else error
