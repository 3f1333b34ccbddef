"""Turns the caller's request into the allocator's, and chooses its idempotency key."""

import hashlib
import math
import re
import uuid
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, is_dataclass, replace
from typing import Any

from .errors import check
from .model import Latency, MatchFilter, MatchName, Request, Seats, Selector

FLEET_LABEL = "agones.dev/fleet"
REGION_LABEL = "topology.kubernetes.io/region"
# The allocator reads this as a failed ping.
UNREACHABLE_MS = 60_000
MATCH = "match"
WORLD_LABEL = "stadion.dev/exclusive-key"
NAME_LABEL = "agones.dev/sdk-name"
LABEL_VALUE = re.compile(r"[A-Za-z0-9]([\w.-]{0,61}[A-Za-z0-9])?", re.ASCII)


@dataclass(frozen=True, kw_only=True)
class Plan:
    """What a call sends, apart from its key and its wait."""

    body: Mapping[str, Any]
    identity: str
    """Every key of the call is derived from this."""
    key: str
    """The key to start with."""
    replaces: Sequence[str]
    """Sorted, and without repeats."""
    ready_selectors: Sequence[Mapping[str, Any]]
    """The selectors that cannot match a running server. A world has none, because a join ignores them."""
    needs: Sequence[str]
    """Features that an endpoint must have, because it would otherwise ignore a part of the request."""
    wait_seconds: float
    load_seconds: int
    is_match: bool
    """Later calls have the same identity."""
    names_match: bool
    """A selector names a running match by its ID, its server or one of its players."""
    is_world: bool
    is_multi_cluster: bool
    is_dry_run: bool
    confirms: str | None = None
    """Set for a confirmation: the name of the server."""


def digest(text: str) -> str:
    return hashlib.sha256(text.encode(errors="surrogatepass")).hexdigest()[:32]


def identity_of(namespace: str, fleet: str, match_id: str | None) -> str:
    return f"{namespace}\n{fleet}\n{match_id}"


def to_plan(request: Request, default_namespace: str) -> Plan:
    _validate(request)
    match_id, replaces, world = request.get("match_id"), sorted(set(_lost(request))), request.get("world")
    seats, latencies, is_dry_run = request.get("seats"), request.get("latencies"), bool(request.get("dry_run"))
    label = match_id if match_id is None or LABEL_VALUE.fullmatch(match_id) else digest(match_id)
    namespace, fleet = request.get("namespace") or default_namespace, request.get("fleet") or ""

    lists = _to_json(request.get("lists") or {})
    if seats:
        held = {"addValues": seats.players, "holdSeconds": seats.hold_seconds}
        lists[seats.list] = {**lists.get(seats.list, {}), **held}
    body = _to_json(
        {
            "namespace": namespace,
            "gameServerSelectors": [
                {
                    **_to_json(selector),
                    "matchLabels": _with(selector.match_labels, FLEET_LABEL, fleet),
                    "gameServerState": selector.game_server_state.upper(),
                }
                for selector in _selectors(request)
            ],
            "metadata": {
                "labels": _with(request.get("labels"), MATCH, label),
                "annotations": _with(request.get("annotations"), MATCH, match_id),
            },
            "counters": request.get("counters"),
            "lists": lists or None,
            "scheduling": request.get("scheduling"),
            "priorities": request.get("priorities"),
            "claimTimeoutSeconds": request.get("claim_timeout_seconds"),
            "loadSeconds": request.get("load_seconds") or None,
            "parameters": request.get("parameters") or None,
            "exclusiveKey": world,
        }
    )
    # Players may come back to a world, and a replay would not admit them again.
    is_match = bool(match_id and not world)
    identity = identity_of(namespace, fleet, match_id) if is_match else uuid.uuid4().hex
    policies = _to_json(request.get("policy_selector"))
    if region := request.get("region"):
        policies = policies or {}
        policies["matchLabels"] = _with(policies.get("matchLabels"), REGION_LABEL, region)
    is_multi_cluster = bool(request.get("multi_cluster") or request.get("policy_selector") or region or latencies)
    if is_multi_cluster:
        setting = {
            "enabled": True,
            "policySelector": policies,
            "latencies": [{**_to_json(each), "ms": _whole_ms(each.ms)} for each in latencies or ()],
            "maxLatencyMs": request.get("max_latency_ms"),
        }
        body["multiClusterSetting"] = _to_json(setting)
    uses = {
        "holds": seats,
        "exclusive-key": world,
        "world-region": world and is_multi_cluster,
        "exclude": world and replaces,
        "load": request.get("load_seconds"),
        "parameters": request.get("parameters"),
        "claim": request.get("claim_timeout_seconds"),
        "latencies": latencies,
        "dry-run": is_dry_run,
    }
    ready_selectors = [each for each in body["gameServerSelectors"] if each["gameServerState"] != "ALLOCATED"]
    return Plan(
        body=body,
        identity=identity,
        key=digest(identity),
        replaces=replaces,
        ready_selectors=[] if world else ready_selectors,
        needs=[feature for feature, is_used in uses.items() if is_used],
        wait_seconds=0 if is_dry_run else request.get("wait_seconds") or 0,
        load_seconds=0 if is_dry_run else request.get("load_seconds") or 0,
        is_match=is_match,
        names_match=any(_names_match(each, seats) for each in body["gameServerSelectors"]),
        is_world=bool(world),
        is_multi_cluster=is_multi_cluster,
        is_dry_run=is_dry_run,
    )


def to_match_request(match: Mapping[str, Any], given: MatchName, namespace: str) -> dict[str, Any]:
    """`match` may be a result, which has other fields and empty ones. Elsewhere they would widen the request."""
    checked = given if match.get("name") and match.get("endpoint") else {**match, **given}
    # A result's region is empty unless its request had several clusters.
    _check_fields({name: value for name, value in checked.items() if (name, value) != ("region", "")}, MatchName)
    named = {**match, **given}
    # Without it, the request would also name the world's next session on that server.
    check(
        named.get("match_uid") or not all(named.get(each) for each in ("name", "endpoint", "world")),
        "the result has no match_uid: a client in another language may have stored it",
    )
    fields = {
        "fleet": "fleet",
        "matchId": "match_id",
        "world": "world",
        "region": "region",
        "gameServerName": "name",
        "matchUid": "match_uid",
    }
    return {"namespace": named.get("namespace") or namespace, **{k: named.get(v) or "" for k, v in fields.items()}}


def to_seats(seats: Seats) -> dict[str, Any]:
    check(isinstance(seats, Seats), "seats must be a Seats object")
    check(isinstance(seats.players, Sequence), "seats.players must be a list")
    check(seats.players and not isinstance(seats.players, str), "seats.players must list at least one player")
    check(seats.hold_seconds > 0, f"seats.hold_seconds must be positive: {seats.hold_seconds}")
    return {"players": list(seats.players), "list": seats.list, "holdSeconds": seats.hold_seconds}


def to_list_request(given: MatchFilter, namespace: str) -> dict[str, Any]:
    _check_fields(given, MatchFilter)
    fields = _to_json({**given, "labels": _keeping_names(given.get("labels"))})
    # Without free seats, there is no filter to send.
    if not given.get("free_seats"):
        fields = {name: value for name, value in fields.items() if name not in ("free_seats", "list")}
    return {"namespace": namespace, **{_camel(name): value for name, value in fields.items()}}


def _check_fields(given: Mapping[str, object], kind: type) -> None:
    for name, value in given.items():
        if name not in kind.__annotations__:
            raise TypeError(f"unexpected keyword argument {name!r}")
        if value is not None and name in ("fleet", "namespace", "match_id", "world", "region", "name", "match_uid"):
            check(isinstance(value, str) and value, f"{name} must be a non-empty string: {value!r}")


def _lost(request: Request) -> Sequence[str]:
    lost = request.get("replaces")
    return [] if lost is None else [lost] if isinstance(lost, str) or not isinstance(lost, Sequence) else lost


def _selectors(request: Request) -> list[Selector]:
    selectors = []
    for each in request.get("selectors") or [Selector()]:
        if request.get("backfill") and each.game_server_state != "Allocated":
            selectors.append(replace(each, game_server_state="Allocated"))
        selectors.append(each)
    return [
        replace(each, match_labels=_keeping_names(each.match_labels))
        if each.game_server_state.upper() == "ALLOCATED"
        else each
        for each in selectors
    ]


def _names_match(selector: Mapping[str, Any], seats: Seats | None) -> bool:
    player = selector.get("lists", {}).get(seats.list if seats else "players", {}).get("containsValue")
    labels = selector["matchLabels"]
    return selector["gameServerState"] == "ALLOCATED" and bool(MATCH in labels or NAME_LABEL in labels or player)


def _keeping_names(labels: Mapping[str, str] | None) -> Mapping[str, str]:
    """A label that is None is left out. One that names a match or world becomes empty instead, and selects none."""
    return {key: (value or "") if key in (MATCH, WORLD_LABEL) else value for key, value in (labels or {}).items()}


def _whole_ms(ms: float | None) -> int:
    return round(ms) if ms is not None and 0 <= ms < UNREACHABLE_MS else UNREACHABLE_MS


def _camel(name: str) -> str:
    return re.sub(r"_(.)", lambda found: found[1].upper(), name)


def _validate(request: Request) -> None:
    _check_fields(request, Request)
    for name in _lost(request):
        check(isinstance(name, str) and name, f"replaces must be a non-empty string: {name!r}")
    load, has_seats = request.get("load_seconds") or 0, request.get("seats") and not request.get("world")
    check(isinstance(load, int) and load >= 0, f"load_seconds must be a whole number: {load}")
    check(has_seats or not request.get("backfill"), "backfill needs seats, and cannot be used with a world")
    check(all(isinstance(it, Latency) for it in request.get("latencies") or ()), "latencies must be Latency objects")
    match_id, seats, wait = request.get("match_id"), request.get("seats"), request.get("wait_seconds") or 0
    check(request.get("fleet") or request.get("selectors"), "the request needs a fleet or selectors")
    check(
        all(isinstance(each, Selector) for each in request.get("selectors") or ()), "selectors must be Selector objects"
    )
    check(0 <= wait < math.inf, f"wait_seconds must be 0 or more: {wait}")
    if match_id:
        check(MATCH not in (request.get("labels") or {}), f'match_id sets the label "{MATCH}", so labels must not')
    if seats is not None:
        action = (request.get("lists") or {}).get(to_seats(seats)["list"])
        check(not (action and action.add_values), f'seats adds to the list "{seats.list}", so lists must not')


def _with(labels: Mapping[str, str] | None, key: str, value: str | None) -> Mapping[str, str | None]:
    return {**(labels or {}), **({key: value} if value else {})}


def _to_json(value: object) -> Any:
    """A deep copy in the allocator's spelling, without the fields that are None."""
    if is_dataclass(value):
        value = {_camel(name): field for name, field in vars(value).items()}
    if isinstance(value, Mapping):
        return {name: _to_json(field) for name, field in value.items() if field is not None}
    return [_to_json(each) for each in value] if isinstance(value, Sequence) and not isinstance(value, str) else value
