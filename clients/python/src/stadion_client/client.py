"""The client."""

import ipaddress
import threading
import warnings
from collections.abc import (
    AsyncGenerator,
    AsyncIterator,
    Awaitable,
    Callable,
    Generator,
    Iterable,
    Iterator,
    Mapping,
    Sequence,
)
from contextlib import aclosing, suppress
from dataclasses import replace
from typing import Any, Self, Unpack, cast
from urllib.parse import urlsplit

from ._call import MAX_LOADS, Body, Call, Context, KnownServer, Trail
from ._credentials import Credentials, File
from ._end_watch import EndWatch
from ._endpoint import Endpoint
from ._join_call import join
from ._match_call import Question, ask_clusters, ask_for_match
from ._match_page import ask_for_page
from ._open_matches import Report
from ._request import Plan, identity_of, to_list_request, to_match_request, to_plan, to_seats
from ._retry_budget import RetryBudget
from ._stop_wait import wait_for_stop
from ._transport import AddHeaders
from .cancellation import Cancellation, run_blocking
from .errors import AllocatorError, CancelledError, UnavailableError, check
from .model import MatchFilter, MatchName, Request, Seats
from .results import Allocation, EndResult, Match, MatchPage, Server, to_allocation, to_match

MAX_TIMEOUT = 86_400
MAX_MATCHES = 10_000

type Named = Server | Mapping[str, Any] | None
"""A result, also as the dictionary from `dataclasses.asdict()`, or the fields of MatchName."""


class AllocatorClient:
    """Create one and share it among threads, because it holds the connections and remembers which endpoints work."""

    def __init__(
        self,
        url: str | Sequence[str],
        *,
        same_cluster: bool = False,
        namespace: str = "default",
        timeout: float = 10,
        token: str | None = None,
        token_file: File = None,
        ca: str | None = None,
        ca_file: File = None,
        cert_file: File = None,
        key_file: File = None,
        add_headers: AddHeaders | None = None,
    ) -> None:
        """Raises InvalidRequestError for bad options. It does not connect yet.

        Args:
            url: The allocator's URL, or several in order of preference.
            same_cluster: Set it if all URLs are replicas of one cluster. Otherwise, a world without a region uses
                only the first.
            timeout: The seconds for a call, not counting its `wait_seconds`.
            token: From `stadion token create`. It needs an https URL, except on loopback.
            ca: The PEM certificates that sign the allocator's certificate. Default: the system's authorities.
            cert_file: The client certificate for mTLS.
            add_headers: Gets an empty dictionary before each request, in the context of its call, and can add
                headers to it. To pass a trace on, give `opentelemetry.propagate.inject`.
        """
        urls = [url] if isinstance(url, str) else list(url or ())
        check(urls, "url is required")
        for each in urls:
            _check_url(each, has_token=bool(token or token_file), has_certificates=bool(ca or ca_file or cert_file))
        _check_timeout(timeout)
        credentials = Credentials(token, token_file, ca, ca_file, cert_file, key_file)
        self._endpoints = [Endpoint(each, credentials, add_headers) for each in urls]
        self._same_cluster, self._namespace, self._timeout = same_cluster, namespace, timeout
        self._budget = RetryBudget()
        # Calls for the matches of a dead cluster must not use up the retries of allocations.
        self._match_budget = RetryBudget()
        # Where recent matches got their servers, oldest first. Starting elsewhere, a repeat could take a second one.
        self._matches: dict[str, Trail] = {}
        self._watches: set[EndWatch] = set()
        self._has_warned = self._is_closed = False
        self._lock = threading.Lock()

    def allocate(
        self, *, timeout: float | None = None, cancel: Cancellation | None = None, **request: Unpack[Request]
    ) -> Allocation:
        """Gets a game server, or raises an AllocatorError.

        `timeout` is the seconds for the whole call. Default: the client's, plus `wait_seconds` and three loads.
        """
        return run_blocking(self._allocate(request, timeout, cancel or Cancellation()))

    async def allocate_async(self, *, timeout: float | None = None, **request: Unpack[Request]) -> Allocation:
        """`allocate()` for asyncio. Like every call whose name ends in `_async`, it ends when its task is cancelled."""
        return await self._allocate(request, timeout, None)

    def confirm(
        self,
        match: Named = None,
        *,
        timeout: float | None = None,
        cancel: Cancellation | None = None,
        **name: Unpack[MatchName],
    ) -> None:
        """Stops a match's claim timeout. Raises ServerEndedError or MatchNotFoundError if it is too late."""
        run_blocking(self._ask("confirm", match, name, timeout, cancel or Cancellation()))

    async def confirm_async(
        self, match: Named = None, *, timeout: float | None = None, **name: Unpack[MatchName]
    ) -> None:
        await self._ask("confirm", match, name, timeout, None)

    def get_match(
        self,
        match: Named = None,
        *,
        timeout: float | None = None,
        cancel: Cancellation | None = None,
        **name: Unpack[MatchName],
    ) -> Match:
        """Where a match runs, or how it ended. Raises MatchNotFoundError. Needs the permission `read`."""
        return to_match(*(run_blocking(self._ask("get", match, name, timeout, cancel or Cancellation()))))

    async def get_match_async(
        self, match: Named = None, *, timeout: float | None = None, **name: Unpack[MatchName]
    ) -> Match:
        return to_match(*(await self._ask("get", match, name, timeout, None)))

    def join_match(
        self,
        match: Named = None,
        *,
        seats: Seats,
        timeout: float | None = None,
        cancel: Cancellation | None = None,
        **name: Unpack[MatchName],
    ) -> Match:
        """Holds seats in one running match, for all the players or none.

        Raises NoServerError if the match cannot take them, and otherwise like `confirm()`.
        """
        return to_match(
            *run_blocking(self._ask("join", match, name, timeout, cancel or Cancellation(), to_seats(seats)))
        )

    async def join_match_async(
        self, match: Named = None, *, seats: Seats, timeout: float | None = None, **name: Unpack[MatchName]
    ) -> Match:
        return to_match(*(await self._ask("join", match, name, timeout, None, to_seats(seats))))

    def end_match(
        self,
        match: Named = None,
        *,
        timeout: float | None = None,
        cancel: Cancellation | None = None,
        **name: Unpack[MatchName],
    ) -> EndResult:
        """Shuts a match's server down, unless it hosts other matches too. Needs the permission `end`."""
        body, _, _ = run_blocking(self._ask("end", match, name, timeout, cancel or Cancellation()))
        return cast(EndResult, body["result"])

    async def end_match_async(
        self, match: Named = None, *, timeout: float | None = None, **name: Unpack[MatchName]
    ) -> EndResult:
        body, _, _ = await self._ask("end", match, name, timeout, None)
        return cast(EndResult, body["result"])

    def wait_for_stop(
        self,
        match: Named = None,
        *,
        timeout: float | None = None,
        cancel: Cancellation | None = None,
        **name: Unpack[MatchName],
    ) -> Match:
        """Waits until a match has ended and its `stop_result` is no longer "Stopping". `timeout` is for each lookup.

        Raises like `get_match()`, but a forgotten match that is named by a result gets "Unknown".
        """
        return run_blocking(self._stop(match, name, timeout, cancel or Cancellation()))

    async def wait_for_stop_async(
        self, match: Named = None, *, timeout: float | None = None, **name: Unpack[MatchName]
    ) -> Match:
        return await self._stop(match, name, timeout, None)

    def list_matches(
        self, *, timeout: float | None = None, cancel: Cancellation | None = None, **where: Unpack[MatchFilter]
    ) -> Iterator[Match]:
        """The matches that have not ended. If a cluster fails, it raises after the matches of the others."""
        matches = self._list(where, timeout, cancel or Cancellation())
        with suppress(StopAsyncIteration):
            while True:
                yield run_blocking(anext(matches))

    def list_matches_async(self, *, timeout: float | None = None, **where: Unpack[MatchFilter]) -> AsyncIterator[Match]:
        return self._list(where, timeout, None)

    def list_matches_page(
        self,
        *,
        page_token: str = "",
        timeout: float | None = None,
        cancel: Cancellation | None = None,
        **where: Unpack[MatchFilter],
    ) -> MatchPage:
        """One page of `list_matches()`. It raises only if no cluster responds."""
        return run_blocking(self._page(where, page_token, timeout, cancel or Cancellation()))

    async def list_matches_page_async(
        self, *, page_token: str = "", timeout: float | None = None, **where: Unpack[MatchFilter]
    ) -> MatchPage:
        return await self._page(where, page_token, timeout, None)

    def ended_matches(
        self,
        open_matches: Callable[[], Iterable[Named]],
        *,
        on_error: Callable[[Exception, MatchName], None] | None = None,
        timeout: float | None = None,
        cancel: Cancellation | None = None,
    ) -> Generator[Match]:
        """The ends of the stored results that `open_matches` returns. Needs the permission `read`.

        It calls `open_matches` twice a second, and repeats an end until its match is left out. It raises only if every
        URL refuses the credentials, or has lacked this call for five minutes.

        Args:
            on_error: Gets each problem that keeps results open, about once a minute while it lasts. Its second argument
                names one result, or the endpoint, namespace and region of several. It is empty if `open_matches`
                failed. The default logs a warning.
            timeout: The seconds for each request.
        """
        ends = self._ended(open_matches, on_error, timeout, cancel or Cancellation())
        try:
            with suppress(StopAsyncIteration):
                while True:
                    yield run_blocking(anext(ends))
        finally:
            run_blocking(ends.aclose())

    def ended_matches_async(
        self,
        open_matches: Callable[[], Iterable[Named] | Awaitable[Iterable[Named]]],
        *,
        on_error: Callable[[Exception, MatchName], None] | None = None,
        timeout: float | None = None,
    ) -> AsyncGenerator[Match]:
        """`open_matches` can be a coroutine function, which is cancelled after `timeout`."""
        return self._ended(open_matches, on_error, timeout, None)

    def close(self) -> None:
        """Closes the connections, and ends the loops of `ended_matches()`. Other calls in progress finish first."""
        self._is_closed = True
        for watch in self._watches.copy():
            watch.stop()
        for endpoint in self._endpoints:
            endpoint.transport.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        self.close()

    def _first_endpoint(self) -> list[Endpoint]:
        """For a world without a region, to which another cluster would give a second server."""
        with self._lock:
            has_warned, self._has_warned = self._has_warned, True
        if len(self._endpoints) > 1 and not has_warned:
            warnings.warn(
                f"a world without a region uses only the first URL, {self._endpoints[0].url}, so a client with another "
                "order would split it: set region in the request, or same_cluster if the URLs are replicas of one "
                "cluster",
                stacklevel=5,
            )
        return self._endpoints[:1]

    async def _allocate(self, request: Request, timeout: float | None, cancel: Cancellation | None) -> Allocation:
        plan = to_plan(request, self._namespace)
        # Every URL forwards a world to the one cluster of its region.
        same_cluster = self._same_cluster or bool(plan.is_world and request.get("region"))
        endpoints = self._first_endpoint() if plan.is_world and not same_cluster else self._endpoints
        context = self._context(
            endpoints, same_cluster, timeout, cancel, plan.wait_seconds + MAX_LOADS * plan.load_seconds
        )
        call = Call(plan, replace(context, budget=self._budget), self._matches.get(plan.identity))
        try:
            body, source = await call.run()
        except BaseException:
            self._remember(plan, call.trail)
            raise
        server = KnownServer(body["gameServerName"], source, body.get("region", ""), call.trail is not None)
        self._remember(plan, Trail([source], call.key.value, False, server))

        async def confirm(timeout: float | None, cancel: Cancellation | None) -> None:
            if "claim" not in plan.needs or plan.is_dry_run:
                return
            # The key may by now belong to a rematch on the same server.
            if result.match_uid and "matches" in source.features:
                await self._ask("confirm", result, {}, timeout, cancel)
                return
            confirmation = replace(
                plan,
                key=call.key.value,
                confirms=body["gameServerName"],
                needs=["confirm"],
                replaces=(),
                wait_seconds=0,
                load_seconds=0,
            )
            allowed = endpoints if self._same_cluster else [source]
            await Call(confirmation, self._context(allowed, same_cluster, timeout, cancel)).run()

        match_id, world = request.get("match_id") or "", request.get("world") or ""
        result = to_allocation(
            body, source.url, confirm, namespace=plan.body["namespace"], match_id=match_id, world=world
        )
        return result

    def _remember(self, plan: Plan, trail: Trail | None) -> None:
        if plan.is_match and not plan.is_dry_run and trail:
            with self._lock:
                self._matches[plan.identity] = trail
                if len(self._matches) > MAX_MATCHES:
                    del self._matches[next(iter(self._matches))]

    async def _ask(
        self,
        method: str,
        match: Named,
        name: MatchName,
        timeout: float | None,
        cancel: Cancellation | None,
        seats: Body | None = None,
    ) -> tuple[Body, str, str]:
        fields = _fields_of(match)
        body = to_match_request(fields, name, self._namespace)
        is_exact, same_cluster = bool(body["matchUid"]), self._same_cluster or bool(body["world"] and body["region"])
        asks_all = not same_cluster and not is_exact
        allowed = self._first_endpoint() if body["world"] and asks_all else self._endpoints
        is_ambiguous = asks_all and len(allowed) > 1 and body["matchId"] and not body["fleet"]
        check(method != "end" or not is_ambiguous, "with several clusters, ending a match by its ID needs its fleet")
        endpoints = sorted(allowed, key=lambda each: each.url != name.get("endpoint", fields.get("endpoint")))
        context = self._context(endpoints, same_cluster, timeout, cancel)
        question = Question(method, body, is_exact or bool(body["gameServerName"]))
        trail = self._matches.get(identity_of(body["namespace"], body["fleet"], body["matchId"]))
        own = trail.server if trail and not (question.is_exact or body["world"] or body["region"]) else None
        answer, source = await (join(question, seats, context, own) if seats else ask_for_match(question, context, own))
        return answer, body["namespace"], source.url

    async def _stop(self, match: Named, name: MatchName, timeout: float | None, cancel: Cancellation | None) -> Match:
        async def get(last: Match | None) -> Match:
            return to_match(*(await self._ask("get", last or match, {} if last else name, timeout, cancel)))

        return await wait_for_stop(get, to_match_request(_fields_of(match), name, self._namespace), cancel)

    async def _list(
        self, where: MatchFilter, timeout: float | None, cancel: Cancellation | None
    ) -> AsyncGenerator[Match]:
        request = to_list_request(where, self._namespace)
        clusters = self._clusters()
        # Clusters with policies also list each other's matches.
        seen: set[str] = set()
        failures: list[AllocatorError] = []
        for endpoints in clusters:
            context, token = self._context(endpoints, True, timeout, cancel), ""
            while True:
                question = Question("list", {**request, "pageToken": token}, retries_unavailable=len(clusters) == 1)
                try:
                    page, source = (await ask_clusters(question, context))[0]
                except CancelledError:
                    raise
                except AllocatorError as error:
                    failures.append(error)
                    break
                for cluster in page.get("unreachable", ()):
                    message = f"the list lacks the matches of cluster {cluster}"
                    failures.append(UnavailableError(message, source.url, reason="UNAVAILABLE", cluster=cluster))
                for each in page["matches"]:
                    if each["matchUid"] not in seen:
                        seen.add(each["matchUid"])
                        yield to_match(each, request["namespace"], source.url)
                if not (token := page.get("nextPageToken", "")):
                    break
        if failures:
            raise failures[0]

    async def _page(
        self, where: MatchFilter, token: str, timeout: float | None, cancel: Cancellation | None
    ) -> MatchPage:
        request = {**to_list_request(where, self._namespace), "pageToken": token}
        return await ask_for_page(request, [self._context(each, True, timeout, cancel) for each in self._clusters()])

    async def _ended(
        self, read: Callable[[], Any], on_error: Report | None, timeout: float | None, cancel: Cancellation | None
    ) -> AsyncGenerator[Match]:
        check(callable(read), "ended_matches needs a function that returns the open matches")
        context = self._context(self._endpoints, self._same_cluster, timeout, cancel)
        watch = EndWatch(read, self._namespace, context, on_error)
        self._watches.add(watch)
        try:
            if not self._is_closed:
                async with aclosing(watch.run()) as ends:
                    async for end in ends:
                        yield end
        finally:
            self._watches.remove(watch)

    def _clusters(self) -> list[list[Endpoint]]:
        """The endpoints of each cluster."""
        return [self._endpoints] if self._same_cluster else [[each] for each in self._endpoints]

    def _context(
        self,
        endpoints: Sequence[Endpoint],
        same_cluster: bool,
        timeout: float | None,
        cancel: Cancellation | None,
        extra: float = 0,
    ) -> Context:
        timeout = self._timeout + extra if timeout is None else timeout
        _check_timeout(timeout)
        return Context(endpoints, same_cluster, self._match_budget, timeout, cancel)


def _fields_of(match: Named) -> Mapping[str, Any]:
    fields = vars(match) if isinstance(match, Server) else match or {}
    check(isinstance(fields, Mapping), "the match must be a result or a dictionary, or be named by keywords")
    return fields


def _check_timeout(seconds: float) -> None:
    check(0 < seconds <= MAX_TIMEOUT, f"timeout must be above 0, up to a day: {seconds}")


def _check_url(text: str, *, has_token: bool, has_certificates: bool) -> None:
    """The errors quote no more of a URL than its host, because the rest may hold a secret."""
    try:
        url = urlsplit(text)
        is_valid = text.startswith(("http://", "https://")) and url.hostname and url.port != 0 and " " not in text
    except ValueError:
        is_valid = False
    check(is_valid, "url must be a valid URL that starts with http:// or https://")
    host = url.hostname or ""
    check(
        not ("@" in url.netloc or url.query or url.fragment), f"the URL of {host} must have no user, query or fragment"
    )
    if url.scheme == "http":
        check(not has_certificates, f"certificates need an https URL for {host}")
        check(not has_token or _is_loopback(host), f"a token needs an https URL for {host}, which is not loopback")


def _is_loopback(host: str) -> bool:
    try:
        return host == "localhost" or ipaddress.ip_address(host).is_loopback
    except ValueError:
        return False
