import { FLEET_LABEL } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { EndedMatch } from "#rules/match/decide-match.ts";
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
    const { ends, undecided } = shownEnds(server, since);
    return (undecided !== undefined && !isListed(undecided)) || ends.some(isUnlisted);
  });
}
