"""Asks the allocators which matches of one group have ended."""

import random
from collections.abc import Callable, Sequence
from dataclasses import replace
from itertools import batched
from typing import NamedTuple

from ._call import Body, Context
from ._endpoint import Endpoint
from ._match_call import Question, ask_clusters
from ._open_matches import Group, Report
from ._response import BY_REASON
from .cancellation import at_once
from .errors import AllocatorError, CancelledError, InvalidRequestError, MatchNotFoundError, UnavailableError

MAX_MATCHES_PER_REQUEST = 500
CONCURRENT_REQUESTS = 8
# For each round. A lookup can cost a request to the API server.
MAX_LOOKUPS = 10


class CheckResult(NamedTuple):
    missing: list[str]
    """The matches that no cache has. They have not necessarily ended."""
    failures: list[AllocatorError]
    """The error of each endpoint, if none has responded."""


class MatchCheck:
    def __init__(self, group: Group, context: Context, on_end: Callable[[str, Body], None], report: Report) -> None:
        self._group, self._context, self._on_end, self._report = group, context, on_end, report
        # The endpoints whose clusters may have the matches. Only they can say that one is missing.
        self._homes = [group.home] if group.home and not context.same_cluster else context.endpoints

    async def run(self, match_uids: Sequence[str]) -> CheckResult:
        """Without matches, it still finds out whether the endpoints accept the call."""
        batches = list(batched(match_uids, MAX_MATCHES_PER_REQUEST, strict=False)) or [()]
        checked: list[CheckResult] = []
        for wave in batched(batches, CONCURRENT_REQUESTS, strict=False):
            checked += await at_once([self._check_batch(each) for each in wave], self._context.cancel)
        failures = checked[0].failures if all(each.failures for each in checked) else []
        return CheckResult([*each.missing for each in checked], failures)

    async def look_up(self, missing: Sequence[str]) -> None:
        """Only a call for one match may conclude from absence. A random choice starves none."""
        chosen = random.sample(missing, min(len(missing), MAX_LOOKUPS))
        await at_once([self._get(each) for each in chosen], self._context.cancel)

    async def _check_batch(self, match_uids: Sequence[str]) -> CheckResult:
        """While the home fails, another URL may still lead to the matches, and an end is true whoever reports it."""
        endpoints, same_cluster, home = self._context.endpoints, self._context.same_cluster, self._group.home
        failures: dict[Endpoint, AllocatorError] = {}
        missing, has_response = set(match_uids), False
        for endpoint in sorted(endpoints, key=lambda each: (each.is_down, each is not home)):
            outcome = await self._ask(endpoint, match_uids)
            if isinstance(outcome, AllocatorError):
                failures[endpoint] = outcome
            elif endpoint in self._homes:
                missing, has_response = missing.intersection(outcome.get("missing", ())), True
                if same_cluster or home:
                    break
        # A replica stands in for the others, and a region need not be known at every URL.
        problems = [
            error
            for endpoint, error in failures.items()
            if endpoint in self._homes and not (has_response and (same_cluster or error.reason == "UNKNOWN_REGION"))
        ]
        for error in problems:
            self._report(error, self._group.place.names)
        has_failed = len(failures) == len(endpoints)
        return CheckResult([] if problems else list(missing), list(failures.values()) if has_failed else [])

    async def _ask(self, endpoint: Endpoint, match_uids: Sequence[str]) -> Body | AllocatorError:
        """Passes on the ends and the problems that the response names."""
        matches = {each: self._group.results[each][0]["name"] for each in match_uids}
        outcome = await self._call("check", {"matches": matches, "source": self._group.place.source}, [endpoint])
        if isinstance(outcome, AllocatorError):
            return outcome
        for end in outcome["ended"]:
            self._on_end(end["matchUid"], end)
        for each in outcome.get("errors", ()) if endpoint in self._homes else ():
            reason = each.get("reason", "")
            kind = BY_REASON.get(reason, UnavailableError)
            error = kind(each.get("message", ""), endpoint.url, reason=reason, cluster=each.get("cluster", ""))
            if reason == "UNKNOWN_REGION":
                return error
            if each.get("matchUid"):
                self._report_match(error, each["matchUid"])
            else:
                self._report(error, self._group.place.names)
        return outcome

    async def _get(self, match_uid: str) -> None:
        """The request has no match ID, because that would follow a replacement."""
        name = self._group.results[match_uid][0]["name"]
        outcome = await self._call("get", {"gameServerName": name, "matchUid": match_uid}, self._homes)
        if isinstance(outcome, MatchNotFoundError):
            end = {"state": "Ended", "outcome": "Unknown", "endReason": "Unknown", "stopResult": "Unknown"}
            self._on_end(match_uid, end)
        elif isinstance(outcome, InvalidRequestError):
            self._report_match(outcome, match_uid)
        elif isinstance(outcome, AllocatorError):
            self._report(outcome, self._group.place.names)
        # Without an outcome, the end is not final yet.
        elif outcome["state"] == "Ended" and outcome.get("outcome"):
            self._on_end(match_uid, outcome)

    def _report_match(self, error: AllocatorError, match_uid: str) -> None:
        for result in self._group.results.get(match_uid, ()):
            self._report(error, result)

    async def _call(self, method: str, fields: Body, endpoints: Sequence[Endpoint]) -> Body | AllocatorError:
        """An outage is not retried, because the next round asks again."""
        body = {"namespace": self._group.place.namespace, "region": self._group.place.region, **fields}
        question = Question(method, body, is_exact=True, retries_unavailable=False)
        try:
            return (await ask_clusters(question, replace(self._context, endpoints=endpoints)))[0][0]
        except CancelledError:
            raise
        except AllocatorError as error:
            return error
