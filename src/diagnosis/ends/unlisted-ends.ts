import { FLEET_LABEL } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { hasEnded } from "#rules/endings/classify.ts";
import type { EndedMatch } from "#rules/match/decide-match.ts";
import { storedEnd } from "#rules/match/end-time.ts";
import { isKeptInHistory, shownEnds } from "#rules/match/shown-ends.ts";
import type { HistoryFilter } from "./match-history.ts";

/**
 * Whether a server shows an end that is not listed yet, as while its game is saving. The controller cannot say so itself,
 * because its writes may be what fails. `isListed` takes a match UID.
 */
export function hasUnlistedEnd(
  servers: readonly GameServer[],
  isListed: (matchUid: string) => boolean,
  { since, fleet }: Pick<HistoryFilter, "since" | "fleet">,
): boolean {
  const isUnlisted = ({ names, endedAt = since }: EndedMatch): boolean =>
    endedAt >= since && !names.matchUids.some(isListed);
  return servers.some((server) => {
    if (!isKeptInHistory(server) || (fleet && server.metadata.labels?.[FLEET_LABEL] !== fleet)) return false;
    // The dashboard asks for each frame, and most servers need no closer look.
    const stored = storedEnd(server);
    if (!hasEnded(server) && (!stored || stored.time < since || isListed(stored.matchUid))) return false;
    const { ends, undecided } = shownEnds(server, since);
    return undecided !== undefined || ends.some(isUnlisted);
  });
}
