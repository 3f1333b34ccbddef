"""The client, and the result of an allocation."""

from __future__ import annotations

import ipaddress
import threading
import warnings
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING
from urllib.parse import urlsplit

from ._budget import RetryBudget
from ._call import Body, Call
from ._credentials import Credentials, File
from ._endpoint import Endpoint
from ._request import Plan, to_plan
from .cancellation import Cancellation, in_thread
from .errors import check
from .model import Address, Counter, List, Request

if TYPE_CHECKING:
    from typing_extensions import Self, Unpack

MAX_TIMEOUT = 86_400
MAX_MATCHES = 10_000

_Confirm = Callable[[float | None, Cancellation | None], None]


@dataclass(frozen=True, kw_only=True)
class Allocation:
    name: str
    """The GameServer's name."""
    address: str
    port: int
    """The first port, or 0 if the server has none."""
    host_port: str
    """`address:port`, with brackets around an IPv6 address."""
    ports: Mapping[str, int]
    addresses: Sequence[Address]
    node_name: str
    region: str
    """The region that a multi-cluster request chose. Otherwise empty."""
    endpoint: str
    """The URL that returned this result."""
    labels: Mapping[str, str]
    annotations: Mapping[str, str]
    counters: Mapping[str, Counter]
    lists: Mapping[str, List]
    replayed: bool
    """True if an earlier request made the allocation."""
    _confirm: _Confirm = field(repr=False, compare=False)

    def confirm(self, *, timeout: float | None = None, cancel: Cancellation | None = None) -> None:
        """Confirms the claim, or raises ServerEndedError. Does nothing without `claim_timeout_seconds`."""
        self._confirm(timeout, cancel)

    async def confirm_async(self, *, timeout: float | None = None) -> None:
        await in_thread(lambda cancel: self._confirm(timeout, cancel))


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
        """
        urls = [url] if isinstance(url, str) else list(url or ())
        check(urls, "url is required")
        for each in urls:
            _check_url(each, has_token=bool(token or token_file), has_certificates=bool(ca or ca_file or cert_file))
        _check_timeout(timeout)
        credentials = Credentials(token, token_file, ca, ca_file, cert_file, key_file)
        self._endpoints = [Endpoint(each, credentials) for each in urls]
        self._same_cluster, self._namespace, self._timeout = same_cluster, namespace, timeout
        self._budget = RetryBudget()
        # Where recent matches got their servers, oldest first. Starting elsewhere, a repeat could take a second one.
        self._matches: dict[str, tuple[Endpoint, str]] = {}
        self._has_warned = False
        self._lock = threading.Lock()

    def allocate(
        self, *, timeout: float | None = None, cancel: Cancellation | None = None, **request: Unpack[Request]
    ) -> Allocation:
        """Gets a game server, or raises an AllocatorError.

        `timeout` is the seconds for the whole call. Default: the client's, plus `wait_seconds`.
        """
        plan = to_plan(request, self._namespace)
        # Every URL forwards a world to the one cluster of its region.
        same_cluster = self._same_cluster or bool(plan.is_world and request.get("region"))
        endpoints = self._first_endpoint() if plan.is_world and not same_cluster else self._endpoints
        first, key = self._matches.get(plan.identity, (None, plan.key))
        endpoints = sorted(endpoints, key=lambda each: each is not first)
        call = self._call(replace(plan, key=key), endpoints, same_cluster, timeout, cancel)
        body, source = call.run()
        if plan.is_match:
            with self._lock:
                self._matches[plan.identity] = source, call.key
                if len(self._matches) > MAX_MATCHES:
                    del self._matches[next(iter(self._matches))]

        def confirm(timeout: float | None, cancel: Cancellation | None) -> None:
            if "claim" in plan.needs and not plan.is_dry_run:
                confirmation = replace(
                    plan,
                    key=call.key,
                    confirms=body["gameServerName"],
                    needs=["confirm"],
                    replaces=None,
                    wait_seconds=0,
                )
                allowed = endpoints if self._same_cluster else [source]
                self._call(confirmation, allowed, same_cluster, timeout, cancel).run()

        return _to_allocation(body, source.url, confirm)

    async def allocate_async(self, *, timeout: float | None = None, **request: Unpack[Request]) -> Allocation:
        """`allocate()` for asyncio. It runs in a thread of its own, and ends when its task is cancelled."""
        return await in_thread(lambda cancel: self.allocate(timeout=timeout, cancel=cancel, **request))

    def close(self) -> None:
        """Closes the connections. Calls in progress finish first."""
        for endpoint in self._endpoints:
            endpoint.transport.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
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
                stacklevel=3,
            )
        return self._endpoints[:1]

    def _call(
        self,
        plan: Plan,
        endpoints: Sequence[Endpoint],
        same_cluster: bool,
        timeout: float | None,
        cancel: Cancellation | None,
    ) -> Call:
        timeout = self._timeout + plan.wait_seconds if timeout is None else timeout
        _check_timeout(timeout)
        return Call(plan, endpoints, same_cluster, self._budget, timeout, cancel or Cancellation())


def _to_allocation(body: Body, endpoint: str, confirm: _Confirm) -> Allocation:
    address, ports, metadata = body.get("address", ""), body.get("ports") or [], body.get("metadata") or {}
    port = ports[0].get("port", 0) if ports else 0
    counters, lists = (body.get("counters") or {}).items(), (body.get("lists") or {}).items()
    return Allocation(
        name=body["gameServerName"],
        address=address,
        port=port,
        host_port=f"[{address}]:{port}" if ":" in address else f"{address}:{port}",
        ports={each.get("name", ""): each.get("port", 0) for each in ports},
        addresses=[Address(each.get("type", ""), each.get("address", "")) for each in body.get("addresses") or ()],
        node_name=body.get("nodeName", ""),
        region=body.get("region", ""),
        endpoint=endpoint,
        labels=metadata.get("labels") or {},
        annotations=metadata.get("annotations") or {},
        counters={name: Counter(int(it.get("count") or 0), int(it.get("capacity") or 0)) for name, it in counters},
        lists={name: List(it.get("values") or [], int(it.get("capacity") or 0)) for name, it in lists},
        replayed=body.get("replayed", False),
        _confirm=confirm,
    )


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
