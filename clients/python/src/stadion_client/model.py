"""The parts of a request and of its result."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Literal, TypedDict


@dataclass(frozen=True)
class Expression:
    """A condition on a label."""

    key: str
    operator: Literal["In", "NotIn", "Exists", "DoesNotExist"]
    values: Sequence[str] | None = None


@dataclass(frozen=True, kw_only=True)
class LabelSelector:
    match_labels: Mapping[str, str] | None = None
    match_expressions: Sequence[Expression] | None = None


@dataclass(frozen=True, kw_only=True)
class CounterSelector:
    """A maximum of 0 means no limit."""

    min_count: int = 0
    max_count: int = 0
    min_available: int = 0
    max_available: int = 0


@dataclass(frozen=True, kw_only=True)
class ListSelector:
    """A maximum of 0 means no limit."""

    contains_value: str | None = None
    min_available: int = 0
    max_available: int = 0


@dataclass(frozen=True, kw_only=True)
class Selector(LabelSelector):
    game_server_state: Literal["Ready", "Allocated"] = "Ready"
    counters: Mapping[str, CounterSelector] | None = None
    lists: Mapping[str, ListSelector] | None = None


@dataclass(frozen=True)
class Seats:
    """Places in a list, for the whole party or not at all. A seat is freed unless the game confirms it in time."""

    players: Sequence[str]
    list: str = "players"
    hold_seconds: int = 30


@dataclass(frozen=True)
class Latency:
    """A player's round-trip time to a region. None, or anything outside 0 to 60,000, is a failed ping."""

    player: str
    region: str
    ms: float | None


@dataclass(frozen=True)
class CounterAction:
    action: Literal["Increment", "Decrement"] | None = None
    amount: int | None = None
    capacity: int | None = None


@dataclass(frozen=True, kw_only=True)
class ListAction:
    add_values: Sequence[str] | None = None
    delete_values: Sequence[str] | None = None
    capacity: int | None = None


@dataclass(frozen=True)
class Priority:
    type: Literal["Counter", "List"]
    key: str
    order: Literal["Ascending", "Descending"] = "Ascending"


class Request(TypedDict, total=False):
    """The keyword arguments of `allocate()`. It needs `fleet`, `selectors` or both."""

    fleet: str
    """Limits every selector to this fleet."""
    selectors: Sequence[Selector]
    """The first one that matches is used. Default: any Ready server of the fleet."""
    namespace: str
    match_id: str
    """Any text, unique to the match. While it runs, a repeat gets the same server, and a different request fails."""
    replaces: str | Sequence[str] | None
    """The names of all servers that the players have lost. None is the result, even if it still looks healthy."""
    world: str
    """Every request with this name goes to the same server, for as long as it runs."""
    region: str
    """Uses only this region's multi-cluster policies. With it, a world has the same server through any URL."""
    seats: Seats
    backfill: bool
    """Prefers a running server that has room for the seats."""
    load_seconds: int
    """Returns once the game has set the annotation `loaded`. A slower server is ended, and another is tried."""
    parameters: Mapping[str, str]
    """Values for the launch parameters that the fleet's template declares."""
    wait_seconds: float
    """How long to wait if no server is available. It is shortened to fit the deadline."""
    claim_timeout_seconds: int
    """Shuts the server down unless the game or `confirm()` confirms the match within this time."""
    multi_cluster: bool
    """Uses the namespace's multi-cluster policies. `region`, `latencies` and `policy_selector` imply it."""
    policy_selector: LabelSelector
    latencies: Sequence[Latency]
    max_latency_ms: int
    labels: Mapping[str, str]
    annotations: Mapping[str, str]
    counters: Mapping[str, CounterAction]
    lists: Mapping[str, ListAction]
    scheduling: Literal["Packed", "Distributed"]
    priorities: Sequence[Priority]
    dry_run: bool
    """Returns the server that the call would get, and allocates nothing."""


class MatchName(TypedDict, total=False):
    """Needs `match_id`, `world`, or `name` with `match_uid`. `fleet` is required if several fleets use the ID."""

    match_id: str
    fleet: str
    world: str
    region: str
    namespace: str
    name: str
    match_uid: str
    endpoint: str
    source: str


class MatchFilter(TypedDict, total=False):
    """The keyword arguments of `list_matches()`."""

    fleet: str
    region: str
    namespace: str
    labels: Mapping[str, str]
    include_values: bool
    """The values of lists are left out by default, because seats are join tickets."""
    free_seats: int
    """Only the matches that can take this many more players in `list`."""
    list: str
    """For `free_seats`. Default: "players"."""
    page_size: int


@dataclass(frozen=True)
class Address:
    type: str
    address: str


@dataclass(frozen=True)
class Counter:
    count: int
    capacity: int


@dataclass(frozen=True)
class List:
    values: Sequence[str]
    capacity: int
