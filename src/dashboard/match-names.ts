/** The names by which a matchmaker knows a server: its world and its match ID. */
import { WORLD_LABEL } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { MATCH_LABEL, matchIdIn } from "#rules/match/names.ts";
import { isBetweenMatches, readMatch } from "#rules/match/read.ts";
import type { ServerRow } from "./protocol.ts";
import { shorten } from "./summaries.ts";

type Labels = Readonly<Record<string, string>>;
type Names = Pick<ServerRow, "world" | "matchId">;

/** Of its current or last match. An idle server can still have the label of an earlier one. */
export function namesOf(server: GameServer): Names {
  if (isBetweenMatches(server)) return {};
  return {
    world: readMatch(server).world,
    matchId: matchIdIn(server.metadata) ?? server.metadata.labels?.[MATCH_LABEL],
  };
}

/** A record has only labels, which hold a digest in place of a name that is no label value. */
export const namesInLabels = (labels: Labels): Names => ({ world: labels[WORLD_LABEL], matchId: labels[MATCH_LABEL] });

export const shortNames = ({ world, matchId }: Names): Names => ({
  world: world && shorten(world),
  matchId: matchId && shorten(matchId),
});
