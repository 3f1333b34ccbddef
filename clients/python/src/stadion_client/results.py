"""What calls return. `pickle` and `dataclasses.asdict()` work on all of it."""

from collections.abc import Callable, Coroutine, Mapping, Sequence
from copy import deepcopy
from dataclasses import InitVar, dataclass
from typing import Any, Literal

from ._request import FLEET_LABEL
from .cancellation import Cancellation, run_blocking
from .errors import InvalidRequestError
from .model import Address, Counter, List

# Not `type` statements, which would hide the values from `typing.get_args()`.
EndResult = Literal["Ended", "AlreadyEnded", "NotFound"]
Outcome = Literal["Completed", "Failed", "Disrupted", "Cancelled", "Unknown"]
StopResult = Literal["Stopping", "Clean", "Failed", "Unknown", "None"]
type Confirm = Callable[[float | None, Cancellation | None], Coroutine[Any, Any, None]]


@dataclass(frozen=True, kw_only=True)
class Server:
    """Text that does not apply is empty."""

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
    namespace: str = ""
    fleet: str = ""
    match_id: str = ""
    world: str = ""
    match_uid: str = ""
    """Never the same for two matches."""


@dataclass(frozen=True, kw_only=True)
class Allocation(Server):
    lists: Mapping[str, List]
    replayed: bool
    """True if an earlier request made the allocation."""
    loaded: bool = False
    """With `load_seconds`: true if the game has loaded."""
    source: str = ""
    """`local`, or the address of the other cluster that has the server."""
    _confirm: InitVar[Confirm | None] = None

    def __post_init__(self, _confirm: Confirm | None) -> None:
        object.__setattr__(self, "_confirm", _confirm)

    def __getstate__(self) -> dict[str, Any]:
        return {**vars(self), "_confirm": None}

    def __copy__(self) -> Allocation:
        return self

    def __deepcopy__(self, memo: dict[int, Any]) -> Allocation:
        return Allocation(**deepcopy(vars(self), memo))

    def confirm(self, *, timeout: float | None = None, cancel: Cancellation | None = None) -> None:
        """Confirms the claim, if the request had one. For a stored result, use the client's `confirm()`."""
        run_blocking(self._confirmation(timeout, cancel or Cancellation()))

    async def confirm_async(self, *, timeout: float | None = None) -> None:
        await self._confirmation(timeout, None)

    async def _confirmation(self, timeout: float | None, cancel: Cancellation | None) -> None:
        if not (confirm := vars(self)["_confirm"]):
            raise InvalidRequestError("a stored result has no client: pass it to the client's confirm()")
        await confirm(timeout, cancel)


@dataclass(frozen=True)
class MatchList:
    values: Sequence[str]
    count: int
    capacity: int


@dataclass(frozen=True, kw_only=True)
class MatchTimes:
    """How long a match took to start. A field that is None is not known."""

    wait_ms: int | None = None
    """From the start of the call to the allocation, which is `started_at`."""
    wait_inexact: bool = False
    """If true, the call may have begun earlier."""
    load_ms: int | None = None
    """From the allocation until the game had loaded."""
    confirm_ms: int | None = None
    """From the allocation to the confirmation."""
    trace_id: str | None = None
    """The W3C trace ID of the call."""


@dataclass(frozen=True, kw_only=True)
class Match(Server):
    """Only a running match has an address and ports."""

    state: Literal["Loading", "Running", "Ended"]
    lists: Mapping[str, MatchList]
    shared: bool
    """The server hosts several matches."""
    draining: bool
    """The game has been asked to finish."""
    started_at: str
    ended_at: str
    end_reason: str
    ended_by: str
    outcome: Outcome | Literal[""] = ""
    """Empty unless the match has ended."""
    end_cause: str = ""
    """Like `end_reason`, but finer, such as "Crashed"."""
    match_id_labels: Sequence[str] = ()
    """The value of the label "match" for each ID that the server remembers."""
    stop_result: StopResult | Literal[""] = ""
    """How the game stopped after the match, and so whether it had time to save. Empty until there is an outcome."""
    stop_failure: str = ""
    """With the result "Failed": "Crashed" or "Killed"."""
    stop_exit_code: int = 0
    """The run's exit code, with "Failed" or "Unknown", if it was seen."""
    ended_at_exact: bool = False
    """If false, `ended_at` is only when the end was noticed."""
    times: MatchTimes = MatchTimes()
    stopped_at: str = ""
    """When the game exited. Empty if that is not known."""


@dataclass(frozen=True, kw_only=True)
class MatchPage:
    matches: Sequence[Match]
    """Any page can be shorter than `page_size`."""
    next_page_token: str
    """Empty on the last page."""
    unreachable: Sequence[str]
    """The clusters and URLs whose matches are missing from this page."""


def _server(body: Mapping[str, Any], metadata: Mapping[str, Any], endpoint: str) -> dict[str, Any]:
    address, ports, counters = body.get("address", ""), body.get("ports") or [], (body.get("counters") or {}).items()
    port = ports[0].get("port", 0) if ports else 0
    return dict(
        name=body.get("gameServerName", ""),
        address=address,
        port=port,
        host_port=f"[{address}]:{port}" if ":" in address else address and f"{address}:{port}",
        ports={each.get("name", ""): each.get("port", 0) for each in ports},
        addresses=[Address(each.get("type", ""), each.get("address", "")) for each in body.get("addresses") or ()],
        node_name=body.get("nodeName", ""),
        region=body.get("region", ""),
        endpoint=endpoint,
        labels=metadata.get("labels") or {},
        annotations=metadata.get("annotations") or {},
        counters={name: Counter(int(it.get("count") or 0), int(it.get("capacity") or 0)) for name, it in counters},
    )


def to_allocation(body: Mapping[str, Any], endpoint: str, confirm: Confirm, **names: Any) -> Allocation:
    server, lists = _server(body, body.get("metadata") or {}, endpoint), (body.get("lists") or {}).items()
    return Allocation(
        **server,
        **names,
        fleet=server["labels"].get(FLEET_LABEL, ""),
        match_uid=server["annotations"].get("stadion.dev/match-id", ""),
        lists={name: List(it.get("values") or [], int(it.get("capacity") or 0)) for name, it in lists},
        replayed=body.get("replayed", False),
        loaded=body.get("loaded", False),
        source=body.get("source", ""),
        _confirm=confirm,
    )


def to_match(body: Mapping[str, Any], namespace: str, endpoint: str) -> Match:
    lists, times = (body.get("lists") or {}).items(), body.get("times") or {}
    return Match(
        **_server(body, body, endpoint),
        state=body["state"],
        namespace=namespace,
        lists={name: MatchList(it.get("values", []), it.get("count", 0), it.get("capacity", 0)) for name, it in lists},
        shared=body.get("shared", False),
        draining=body.get("draining", False),
        fleet=body.get("fleet", ""),
        match_id=body.get("matchId", ""),
        world=body.get("world", ""),
        match_uid=body.get("matchUid", ""),
        started_at=body.get("startedAt", ""),
        ended_at=body.get("endedAt", ""),
        end_reason=body.get("endReason", ""),
        ended_by=body.get("endedBy", ""),
        outcome=body.get("outcome", ""),
        end_cause=body.get("endCause") or body.get("endReason", ""),
        match_id_labels=body.get("matchIdLabels", []),
        stop_result=body.get("stopResult", ""),
        stop_failure=body.get("stopFailure", ""),
        stop_exit_code=body.get("stopExitCode", 0),
        ended_at_exact=body.get("endedAtExact", False),
        times=MatchTimes(
            wait_ms=times.get("waitMs"),
            wait_inexact=times.get("waitInexact", False),
            load_ms=times.get("loadMs"),
            confirm_ms=times.get("confirmMs"),
            trace_id=times.get("traceId"),
        ),
        stopped_at=body.get("stoppedAt", ""),
    )
