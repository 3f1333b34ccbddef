"""One page of the matches of all clusters."""

from collections.abc import Sequence

from ._call import Body, Context
from ._match_call import Answer, Question, ask_clusters
from .cancellation import at_once
from .errors import AllocatorError, CancelledError
from .results import Match, MatchPage, to_match

DEFAULT_PAGE_SIZE = 100


def _position(match: Match) -> str:
    """Every cluster lists its matches in this order, and takes any position as a page token."""
    return f"{match.name}/{match.match_uid.partition('/')[0]}"


async def ask_for_page(request: Body, clusters: Sequence[Context]) -> MatchPage:
    """Asks all clusters for the page, and merges their responses. Raises only if none responds."""
    question = Question("list", request, retries_unavailable=len(clusters) == 1)

    async def ask(context: Context) -> Answer | AllocatorError:
        try:
            return (await ask_clusters(question, context))[0]
        except CancelledError:
            raise
        except AllocatorError as error:
            return error

    outcomes = await at_once([ask(each) for each in clusters], clusters[0].cancel)
    pages = [each for each in outcomes if not isinstance(each, AllocatorError)]
    failures = [each for each in outcomes if isinstance(each, AllocatorError)]
    if not pages:
        raise failures[0]
    # Beyond the lowest token, a cluster has matches that it has not listed yet.
    end = min((page["nextPageToken"] for page, _ in pages if page.get("nextPageToken")), default="")
    # Clusters with policies also list each other's matches.
    by_position: dict[str, Match] = {}
    for page, source in pages:
        for match in (to_match(each, request["namespace"], source.url) for each in page["matches"]):
            if not end or _position(match) <= end:
                by_position.setdefault(_position(match), match)
    positions = sorted(by_position)[: request.get("pageSize") or DEFAULT_PAGE_SIZE]
    unreachable = [*page.get("unreachable", ()) for page, _ in pages] + [it.endpoint for it in failures]
    return MatchPage(
        matches=[by_position[each] for each in positions],
        next_page_token=positions[-1] if len(positions) < len(by_position) else end,
        unreachable=list(dict.fromkeys(unreachable)),
    )
