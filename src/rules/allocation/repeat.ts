/** Which running match a request with a match ID repeats. */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { GameServerAllocation, GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import { labelSelectorMatcher } from "#api/meta/label-selector.ts";
import { quoted } from "#api/meta/quote.ts";
import { statusError } from "#api/meta/status.ts";
import type { Query, RunningMatch } from "../match/decide-match.ts";
import { markOf } from "../match/marks.ts";
import { matchIdIn } from "../match/names.ts";
import { wasStartedWith } from "./parameters.ts";
import { fleetsNamedBy } from "./selectors.ts";

type FindRunning = (query: Query) => readonly RunningMatch[];

/** The current server of the request's match ID, among those that the request could have started. */
export function repeatedServer(
  { metadata: { namespace = "" }, spec = {} }: GameServerAllocation,
  find: FindRunning,
): GameServer | undefined {
  const matchId = matchIdIn(spec.metadata);
  if (!matchId) return undefined;
  return find({ namespace, matchId, fleet: "", gameServerName: "", matchUid: "", world: "" })
    .filter((match) => !markOf(match.server, matchId).replaced && isSelected(match, spec))
    .map(({ server }) => server)
    .sort((a, b) => markOf(b, matchId).generation - markOf(a, matchId).generation)[0];
}

/** Throws Conflict if the server's match was started with other launch parameters. */
export function requireSameParameters(server: GameServer, { metadata, parameters }: GameServerAllocationSpec): void {
  if (wasStartedWith(server, parameters)) return;
  const match = quoted(matchIdIn(metadata) ?? "");
  throw statusError("Conflict", `the match ${match} is running with other launch parameters`);
}

/** Whether the request could have started this match. IDs are separate for each fleet. */
function isSelected(
  { names, server }: RunningMatch,
  { selectors = [], excludeServers }: GameServerAllocationSpec,
): boolean {
  if (names.world || excludeServers?.includes(names.gameServerName)) return false;
  return (
    fleetsNamedBy(selectors)?.includes(names.fleet) ??
    selectors.some((selector) => labelSelectorMatcher(selector)(server.metadata.labels))
  );
}
