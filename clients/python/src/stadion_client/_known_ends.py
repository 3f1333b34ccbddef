from collections.abc import Iterator, Mapping
from dataclasses import replace

from ._call import Body
from ._open_matches import Group, Place
from .results import Match, to_match


class KnownEnds:
    """Owns the ends of the matches that the backend names. A match's first end wins, so an outcome never changes.

    An end is forgotten with the first round that does not name its match.
    """

    def __init__(self) -> None:
        self._groups: Mapping[Place, Group] = {}
        self._ends: dict[tuple[Place, str], Body] = {}

    def prune(self, groups: Mapping[Place, Group]) -> None:
        """Starts a round with these results."""
        self._groups = groups
        self._ends = {key: end for key, end in self._ends.items() if self._is_named(*key)}

    def unknown_in(self, group: Group) -> list[str]:
        """The matches that still need a check."""
        return [each for each in group.results if (group.place, each) not in self._ends]

    def add(self, place: Place, match_uid: str, end: Body) -> list[Match]:
        """Returns the end of each of the match's results. Returns none if the match has an end, or is not named."""
        if not self._is_named(place, match_uid) or (place, match_uid) in self._ends:
            return []
        self._ends[place, match_uid] = end
        return _to_ends(self._groups[place], match_uid, end)

    def all(self) -> Iterator[Match]:
        for (place, match_uid), end in self._ends.items():
            yield from _to_ends(self._groups[place], match_uid, end)

    def _is_named(self, place: Place, match_uid: str) -> bool:
        return place in self._groups and match_uid in self._groups[place].results


def _to_ends(group: Group, match_uid: str, end: Body) -> list[Match]:
    ended = to_match(end, group.place.namespace, group.place.endpoint)
    return [
        replace(
            ended,
            outcome=ended.outcome or "Unknown",
            name=result["name"],
            match_uid=match_uid,
            match_id=result.get("match_id", ""),
            fleet=result.get("fleet", ended.fleet),
            world=result.get("world", ended.world),
            region=group.place.region or ended.region,
        )
        for result in group.results[match_uid]
    ]
