"""One allocation."""

import asyncio
import json
import math
import secrets
import time
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass
from typing import Any

from ._call_key import CallKey
from ._endpoint import LONG_OUTAGE, Endpoint
from ._home import REPLACEMENT, Home
from ._request import Plan, digest
from ._retry_budget import MIN_RETRY, RetryBudget
from ._transport import PATH, TransportError
from .cancellation import Cancellation
from .errors import (
    AllocatorError,
    CancelledError,
    InvalidRequestError,
    NoServerError,
    NotAuthorizedError,
    OutcomeUnknownError,
    OverloadedError,
    ServerEndedError,
    UnavailableError,
)

# Times are in seconds.
FIRST_ATTEMPT = 2.0
# A first request to a distant cluster can take this long, because it needs a new connection.
DISTANT = 1.5
# The allocator tries this many servers for a request with `load_seconds`.
MAX_LOADS = 3
# With less time, another cluster's server would only be left loading.
MIN_LOAD = 1.0
# A call with less time may fail at a healthy endpoint, so it does not make other calls avoid one.
FAIR_TIMEOUT = 0.5
# Left for the allocation after a wait.
AFTER_WAIT = 0.5
MAX_WAIT = 50
MAX_TURN = 8
# When endpoints fail in different ways, the caller gets the first of these.
PRECEDENCE = (NoServerError, OverloadedError, UnavailableError, InvalidRequestError, NotAuthorizedError)

type Body = dict[str, Any]


def unsupported(endpoint: Endpoint, feature: str, effect: str) -> AllocatorError:
    message = f'the allocator lacks the feature "{feature}", and {effect}'
    return InvalidRequestError(message, endpoint.url, reason="UNSUPPORTED")


@dataclass(frozen=True)
class Context:
    endpoints: Sequence[Endpoint]
    same_cluster: bool
    budget: RetryBudget
    timeout: float
    cancel: Cancellation | None
    """None for a call on asyncio."""


@dataclass(frozen=True)
class KnownServer:
    """A server that may have a match's players."""

    name: str
    endpoint: Endpoint
    region: str = ""
    follows_failover: bool = False
    """The call that took it may have leaked another."""


@dataclass(frozen=True)
class Trail:
    """Where a match has a server, or may have one, and under which key."""

    endpoints: Sequence[Endpoint]
    key: str
    is_unknown: bool
    server: KnownServer | None = None


class Call:
    """Owns one allocation's attempts: which endpoint gets the next, for how long, and when to give up.

    It remembers each attempt that may have taken a server, until that cluster gives a definite response for the key.
    If it runs out of endpoints or time meanwhile, it raises OutcomeUnknownError, and leaves a `trail` for a repeat.
    """

    def __init__(self, plan: Plan, context: Context, trail: Trail | None = None) -> None:
        endpoints, timeout = context.endpoints, context.timeout
        self._plan, self._endpoints, self._same_cluster = plan, endpoints, context.same_cluster
        self._budget, self._timeout, self._cancel = context.budget, timeout, context.cancel
        trail = trail or Trail((), plan.key, False)
        # These come first even while they are down, unless the players have lost the server that they returned.
        self._earlier = () if self._same_cluster or (plan.replaces and not trail.is_unknown) else trail.endpoints
        self._after_wait = AFTER_WAIT + plan.load_seconds
        self._deadline = time.monotonic() + timeout
        self._wait_end = time.monotonic() + plan.wait_seconds
        # The endpoints that are worth another attempt.
        self._open = list(dict.fromkeys([*trail.endpoints, *endpoints]))
        self._errors: dict[Endpoint, AllocatorError] = {}
        # Where a server may have been allocated: at an endpoint, or in a cluster behind one.
        self._unknown: dict[Endpoint | str, tuple[AllocatorError, Endpoint, str]] = {}
        # Gave this process the server that the call should return.
        self._last = self._earlier[0] if self._earlier and not trail.is_unknown else None
        self._home = Home(self._cancel)
        # Tells a server that this call has leaked from one that an earlier call gave to players.
        self._nonce = secrets.token_hex(6)
        # The call names a match that any of several clusters may have.
        self._is_search = plan.names_match and not self._same_cluster and len(endpoints) > 1
        self._round = 0
        self._has_next_cluster = self._was_overloaded = False
        self.key = CallKey(plan, trail.key)

    @property
    def trail(self) -> Trail | None:
        """After a failure or a cancellation: where a repeat must look first."""
        attempts = list(self._unknown.values())
        return Trail([endpoint for _, endpoint, _ in attempts], attempts[-1][2], True) if attempts else None

    async def run(self) -> tuple[Body, Endpoint]:
        if not self._same_cluster:
            await self._home.find(self._open, self._last, self._plan, self._timeout)
            self._open = [each for each in self._open if each not in self._home.superseded]
            self._open.sort(key=lambda each: each is not self._home.endpoint)
        while self._open and (self._round == 0 or await self._pause()):
            if result := await self._try_endpoints():
                self._budget.earn()
                await self._report_delivery(*result)
                return result
            self._round += 1
        ranked = [error for kind in PRECEDENCE for error in self._errors.values() if isinstance(error, kind)]
        errors = [
            *(error for error, _, _ in self._unknown.values()),
            # That the game does not load says more than another cluster's shortage.
            *sorted(ranked, key=lambda error: error.reason != "LOAD_TIMEOUT"),
            UnavailableError("the deadline passed before any attempt"),
        ]
        raise self._silent_home(errors[0]) or errors[0]

    def _silent_home(self, error: AllocatorError) -> AllocatorError | None:
        """Replaces a "no server" for a returning player, if a cluster that may have the match has not responded."""
        if not isinstance(error, NoServerError) or error.reason == "LOAD_TIMEOUT":
            return None
        message = "the match may be in a cluster that is unavailable"
        if error.reason == "UNAVAILABLE":
            return UnavailableError(
                message, error.endpoint, reason=error.reason, cluster=error.cluster, retry_after=error.retry_after
            )
        plan, home = self._plan, self._home.endpoint
        only_rejoins = self._is_search and not plan.is_multi_cluster and not plan.ready_selectors
        for each in self._endpoints:
            may_be_home = each is home and not plan.replaces if home else only_rejoins
            if may_be_home and isinstance(self._errors.get(each), UnavailableError | OverloadedError | None):
                return UnavailableError(message, each.url, reason="UNAVAILABLE")
        return None

    def _stays_at(self, endpoint: Endpoint) -> bool:
        is_home = endpoint is self._home.endpoint and time.monotonic() < self._home.stays_until
        return is_home and endpoint in self._open and not isinstance(self._errors.get(endpoint), NoServerError)

    def _may_have_match(self, endpoint: Endpoint) -> bool:
        """Another cluster's "no server" says nothing about a match that runs in this one."""
        has_time = self._timeout - self._remaining < min(LONG_OUTAGE, self._timeout / 3)
        has_refused = isinstance(self._errors.get(endpoint), NoServerError)
        return self._is_search and has_time and not has_refused and not endpoint.is_in_long_outage

    async def _report_delivery(self, body: Body, endpoint: Endpoint) -> None:
        """After a failover, tells the allocator which of the match's servers the players get."""
        plan = self._plan
        self._resolve(endpoint)
        if not plan.is_match or plan.is_dry_run or plan.confirms or not self._unknown or not endpoint.has_keys:
            return
        mark = {
            "namespace": plan.body["namespace"],
            "matchId": plan.body["metadata"]["annotations"]["match"],
            "gameServerName": body["gameServerName"],
            "matchUid": body.get("metadata", {}).get("annotations", {}).get("stadion.dev/match-id"),
            "generation": REPLACEMENT * len(plan.replaces) + 1,
        }
        limit = max(0.001, min(FIRST_ATTEMPT / 2, self._remaining))
        # If that fails, a confirmation keeps them all.
        with suppress(TransportError):
            await endpoint.send(json.dumps(mark).encode(), "/matches/mark", limit, self._cancel)

    @property
    def _remaining(self) -> float:
        return self._deadline - time.monotonic()

    def _give_up_on(self, endpoint: Endpoint) -> None:
        self._open = [each for each in self._open if each is not endpoint]

    async def _try_endpoints(self) -> tuple[Body, Endpoint] | None:
        if len(self._endpoints) > 1:
            for endpoint in self._endpoints:
                endpoint.recheck(self._cancel)

        def is_avoided(each: Endpoint) -> bool:
            return each.is_down and not self._stays_at(each) and not (self._round == 0 and each in self._earlier)

        queue = sorted(self._open, key=is_avoided)
        has_response = False
        for endpoint in queue:
            is_failing = is_avoided(endpoint) and endpoint.failed_recently
            if self._remaining <= 0 or (has_response and is_failing and not self._may_have_match(endpoint)):
                continue
            is_last = endpoint is queue[-1]
            stays = self._same_cluster or self._stays_at(endpoint)
            self._has_next_cluster = not (stays or is_last or queue[queue.index(endpoint) + 1].is_down)
            started = time.monotonic()
            outcome = await self._prepare(endpoint, is_last) or await self._attempt(endpoint, is_last)
            if isinstance(outcome, dict | NoServerError):
                endpoint.mark_up()
            elif isinstance(outcome, UnavailableError | OutcomeUnknownError) and not outcome.cluster:
                self._mark_down(endpoint, started)
            if isinstance(outcome, dict):
                return outcome, endpoint
            self._record(endpoint, outcome)
            has_response |= isinstance(outcome, NoServerError | OverloadedError)
            # The allocator has asked the other clusters, and asking them again would only delay the wait.
            waits_here = self._round == 0 and self._plan.is_multi_cluster and self._can_wait_at(endpoint)
            if waits_here or self._stays_at(endpoint) or (isinstance(outcome, NoServerError) and self._same_cluster):
                break
        self._prune(queue)
        return None

    def _record(self, endpoint: Endpoint, error: AllocatorError) -> None:
        """Raises an error that no other endpoint can change."""
        # A match that has a server must not get another from the next cluster.
        if isinstance(error, ServerEndedError) or error.reason == "KEY_REUSED":
            raise error
        self._errors[endpoint] = error
        if not self._has_next_cluster:
            self._was_overloaded = isinstance(error, OverloadedError)
        if isinstance(error, InvalidRequestError | NotAuthorizedError):
            self._give_up_on(endpoint)
        # Waiting would only use up more servers of a build that does not load.
        if error.reason == "LOAD_TIMEOUT":
            self._end_wait(endpoint)

    def _prune(self, queue: Sequence[Endpoint]) -> None:
        """After a "no server" and the wait, only the other clusters that may still give a server stay open."""
        is_refused = any(isinstance(error, NoServerError) for error in self._errors.values())
        if not is_refused or time.monotonic() < self._wait_end:
            return
        for endpoint in queue:
            is_undecided = endpoint in self._unknown or isinstance(self._errors.get(endpoint), OverloadedError)
            if not (is_undecided or self._may_have_match(endpoint)) or self._same_cluster:
                self._give_up_on(endpoint)

    async def _prepare(self, endpoint: Endpoint, is_last: bool) -> AllocatorError | None:
        """Makes sure that the endpoint responds, if that is in doubt, and that it supports the request."""

        def missing() -> str | None:
            return next((feature for feature in self._plan.needs if feature not in endpoint.features), None)

        # During a load, a silent endpoint looks like one that works.
        is_in_doubt = endpoint.is_down or not endpoint.has_keys or missing() or self._plan.load_seconds
        # A repeated probe leaves time for the other endpoints, which may have recovered.
        leaves_time = self._round > 0 and len(self._open) > 1 and self._remaining >= 2 * DISTANT
        is_last_chance = is_last and not self._is_search and not leaves_time
        limit = self._limit(self._remaining, is_last_chance)
        if is_in_doubt and (error := await endpoint.probe(limit, self._cancel)):
            return error
        if feature := missing():
            return unsupported(endpoint, feature, "would ignore that part of the request")
        return None

    async def _attempt(self, endpoint: Endpoint, is_last: bool) -> Body | AllocatorError:
        plan, has_repeated = self._plan, False
        while True:
            has_keys, wait = endpoint.has_keys, self._wait_at(endpoint)
            held = min(wait + MAX_LOADS * plan.load_seconds, self._remaining)
            limit = held + self._limit(self._remaining - held, is_last) if has_keys else self._remaining
            started, excludes = time.monotonic(), bool(plan.replaces) and endpoint.can_exclude
            outcome = await self._post(endpoint, has_keys, excludes, wait, max(0, limit))
            elapsed = time.monotonic() - started
            if isinstance(outcome, dict):
                # After a claim has timed out, its key can get another server.
                if plan.confirms not in (None, outcome["gameServerName"]):
                    return ServerEndedError("the server has ended", endpoint.url)
                if not outcome.get("ended") and outcome["gameServerName"] not in plan.replaces:
                    return outcome
                self._resolve(endpoint)
                if not self.key.pass_server(outcome["gameServerName"]):
                    return unsupported(endpoint, "exclude", "chose the server that the request replaces")
                if self._remaining <= 0:
                    return NoServerError("the match's server has ended", endpoint.url)
            elif isinstance(outcome, NoServerError):
                # A lost attempt leaves the key stuck in an empty cluster. Otherwise, another call holds it there.
                is_stuck = self._resolve(endpoint) and outcome.cluster and outcome.reason != "LOAD_TIMEOUT"
                if is_stuck and self._remaining >= MIN_RETRY:
                    self.key.avoid(outcome.cluster)
                    continue
                # The allocator ends a wait early only if waiting cannot help.
                if endpoint.can_wait and elapsed < wait / 2:
                    self._end_wait(endpoint)
                return outcome
            elif not isinstance(outcome, OutcomeUnknownError):
                return outcome
            elif not has_keys:
                self._mark_down(endpoint, started)
                raise outcome
            elif plan.load_seconds and self._remaining < MIN_LOAD:
                self._unknown[endpoint] = outcome, endpoint, self.key.value
                raise outcome
            elif outcome.cluster and not plan.is_world:
                # The key is stuck in a cluster that does not respond. Another key can go elsewhere, except for a world.
                self._unknown[outcome.cluster] = outcome, endpoint, self.key.value
                if not self.key.avoid(outcome.cluster) or self._remaining < MIN_RETRY:
                    return outcome
            else:
                if not plan.is_dry_run:
                    self._unknown[endpoint] = outcome, endpoint, self.key.value
                # Only this cluster knows the key, so it gets a second chance unless it was slow.
                if has_repeated or elapsed > wait + (limit - wait) / 2 or self._remaining <= 0:
                    return UnavailableError(str(outcome)) if plan.is_dry_run else outcome
                has_repeated = True

    async def _post(
        self, endpoint: Endpoint, has_keys: bool, excludes: bool, wait: int, limit: float
    ) -> Body | AllocatorError:
        body, path = dict(self._plan.body), f"{PATH}?fieldValidation=Strict"
        if self._plan.is_dry_run:
            path += "&dryRun=All"
        if has_keys:
            body["idempotencyKey"] = self.key.value
        if excludes:
            body["excludeServers"] = self._plan.replaces
        if self.key.is_ready_only:
            body["gameServerSelectors"] = self._plan.ready_selectors
        if wait:
            body["waitSeconds"] = wait
        if self._plan.confirms:
            body["confirm"] = True
        try:
            response = await endpoint.send(json.dumps(body).encode(), path, limit, self._cancel, self._header(wait))
        except CancelledError, asyncio.CancelledError:
            self._unknown[endpoint] = OutcomeUnknownError("the call was cancelled"), endpoint, self.key.value
            raise
        except TransportError as failure:
            return (OutcomeUnknownError if failure.was_connected else UnavailableError)(str(failure), endpoint.url)
        if response.status == 200 and response.body and response.body.get("gameServerName"):
            return response.body
        return response.to_error(endpoint.url)

    def _header(self, wait: int) -> str:
        """Lets the allocator time the whole call, and count it once, when it has ended."""
        age_ms = max(0, (self._timeout - self._remaining) * 1000)
        call = f"{digest(self._plan.identity)};age={math.floor(age_ms)}"
        if self._plan.is_match:
            call += f";server={self._plan.confirms}" if self._plan.confirms else f";nonce={self._nonce}"
        if self._plan.is_match and self._unknown:
            call += f";retry={math.ceil(age_ms)}"
        if self._has_next_cluster:
            return f"{call};next=url"
        waits_later = time.monotonic() + wait < min(self._wait_end, self._deadline - self._after_wait - 1)
        return call + (";next=wait" if waits_later else "") + (";after=overload" if self._was_overloaded else "")

    def _limit(self, available: float, is_last: bool) -> float:
        """How long an endpoint may stay silent. It leaves time for the next, or for a repeat on a new connection."""
        share = min(available / 2, math.ldexp(FIRST_ATTEMPT, min(self._round, 16)))
        if not is_last:
            return share
        # A multi-cluster request always keeps time for a new key.
        if self._round > 0 and not self._plan.is_multi_cluster:
            return available
        return min(available, max(share, FIRST_ATTEMPT / 2))

    def _wait_at(self, endpoint: Endpoint) -> int:
        """With a choice of places, the call first asks each of them, and then waits in them in turn."""
        has_others = len(self._open) > 1
        if not self._is_empty(endpoint) and (has_others or self._plan.is_multi_cluster):
            return 0
        wanted, fits = math.ceil(self._wait_end - time.monotonic()), math.floor(self._remaining - self._after_wait)
        # The allocator divides a multi-cluster wait into turns of its own.
        longest = MAX_TURN if self._plan.is_multi_cluster else min(1 << self._round, MAX_TURN)
        turn = min(longest, math.ceil(fits / 2)) if has_others else MAX_WAIT
        return max(0, min(wanted, fits, turn))

    def _is_empty(self, endpoint: Endpoint) -> bool:
        return not endpoint.is_down and isinstance(self._errors.get(endpoint), NoServerError)

    def _mark_down(self, endpoint: Endpoint, attempt_started: float) -> None:
        if self._timeout >= FAIR_TIMEOUT:
            endpoint.mark_down(attempt_started)

    def _can_wait_at(self, endpoint: Endpoint) -> bool:
        return endpoint.can_wait and self._is_empty(endpoint) and self._wait_at(endpoint) > 0

    def _end_wait(self, endpoint: Endpoint) -> None:
        if self._same_cluster:
            self._wait_end = time.monotonic()
        self._give_up_on(endpoint)

    def _resolve(self, endpoint: Endpoint) -> bool:
        """A definite response shows that earlier attempts in that cluster hold no server. True if there were any."""
        replicas = self._endpoints if self._same_cluster else [endpoint]
        resolved = [self._unknown.pop(each) for each in replicas if each in self._unknown]
        return bool(resolved)

    async def _pause(self) -> bool:
        """Waits before the next round. Returns False if there is no time for one."""
        if any(self._can_wait_at(each) for each in self._open):
            return True
        return await self._budget.pause(self._round, map(self._errors.get, self._open), self._deadline, self._cancel)
