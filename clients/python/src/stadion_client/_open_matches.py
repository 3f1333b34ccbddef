"""Sorts the results that a backend believes open by where they are checked."""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, NamedTuple, cast

from ._endpoint import Endpoint
from ._transport import PATH
from .errors import InvalidRequestError
from .model import MatchName
from .results import Server

# Longer than any name that an allocator gives. A much longer one could make it refuse the whole request.
MAX_NAME_LENGTH = 255
NAMES = tuple(MatchName.__annotations__)

type Report = Callable[[Exception, MatchName], None]


class Place(NamedTuple):
    endpoint: str
    namespace: str
    region: str = ""
    source: str = ""

    @property
    def names(self) -> MatchName:
        return _names_of(self._asdict())


@dataclass(frozen=True)
class Group:
    """The results that share a place."""

    place: Place
    home: Endpoint | None = None
    """The endpoint that returned them, if they say so."""
    results: dict[str, list[MatchName]] = field(default_factory=dict)
    """By `match_uid`. Rooms on a shared server have the same one."""


def _names_of(result: object) -> MatchName:
    """Only what identifies a result, because the rest has its players' tickets."""
    fields = vars(result) if isinstance(result, Server) else result if isinstance(result, Mapping) else {}
    return cast(MatchName, {key: value for key in NAMES if (value := fields.get(key)) and isinstance(value, str)})


def _base(url: str) -> str:
    return url.removesuffix("/").removesuffix(PATH)


def to_groups(
    results: Iterable[Any], namespace: str, endpoints: Sequence[Endpoint], report: Report
) -> dict[Place, Group]:
    """Reports the results that cannot be checked, and leaves them out."""
    groups: dict[Place, Group] = {}
    for result in map(_names_of, results):
        name, match_uid = result.get("name", ""), result.get("match_uid", "")
        if not (0 < len(name) <= MAX_NAME_LENGTH and 0 < len(match_uid) <= MAX_NAME_LENGTH):
            message = "the result has no valid name or match_uid: a client in another language may have stored it"
            report(InvalidRequestError(message), result)
            continue
        region, source = result.get("region", ""), result.get("source", "")
        place = Place(result.get("endpoint", ""), result.get("namespace", namespace), region, source)
        if place not in groups:
            groups[place] = Group(place, next((it for it in endpoints if _base(it.url) == _base(place.endpoint)), None))
        same = groups[place].results.setdefault(match_uid, [])
        if same and same[0]["name"] != name:
            report(InvalidRequestError(f"another result has this match_uid, and the name {same[0]['name']}"), result)
        elif all(each.get("match_id") != result.get("match_id") for each in same):
            same.append(result)
    for place in [place for place, group in groups.items() if place.endpoint and not group.home]:
        # Any other cluster would say that it does not have these matches, although they may be running.
        message = "the results' endpoint is not a URL of this client: add it, or change it in the results"
        report(InvalidRequestError(message, place.endpoint, reason="UNKNOWN_ENDPOINT"), place.names)
        del groups[place]
    return groups
