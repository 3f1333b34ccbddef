/** The refused calls that a search finds. */
import { FLEET_LABEL } from "#api/agones/constants.ts";
import { decideRefusals } from "#diagnosis/allocations/decide-refusals.ts";
import { matchLabelOf } from "#rules/match/names.ts";
import type { RefusalsFound } from "./match-protocol.ts";
import { indexOf } from "./search.ts";
import { paginate, shorten } from "./summaries.ts";
import type { ViewContext } from "./view-query.ts";

const MAX_REFUSALS = 20;
/** Times are rounded to a minute. A time that changed with every frame would have to be sent again. */
const MINUTE_MS = 60_000;

export function findRefusals({ cache, query, now }: ViewContext): RefusalsFound | undefined {
  if (query.search.isEmpty || !cache.demands.informer.synced) return undefined;
  const { refusals, since } = decideRefusals(cache.demands.in(query.namespace), now);
  const found = query.search.filter(
    refusals.filter(({ fleet }) => !query.fleet || fleet === query.fleet),
    ({ matchId, fleet, cause, traceId }) =>
      indexOf({
        name: undefined,
        matchIds: [matchId, matchLabelOf(matchId)],
        labels: fleet ? { [FLEET_LABEL]: fleet } : {},
        texts: [cause, traceId],
      }),
  );
  const rows = found.map((each, at) => ({
    ...each,
    uid: String(at),
    matchId: shorten(each.matchId),
    time: Date.parse(each.time),
  }));
  return { refusals: paginate(rows, 1, MAX_REFUSALS), since: Math.ceil(since / MINUTE_MS) * MINUTE_MS };
}
