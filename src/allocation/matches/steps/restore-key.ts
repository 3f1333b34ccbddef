/** Makes a match ID's key last as long as its match, by restoring an expired record from the running server. */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import { labelSelectorMatcher } from "#api/meta/label-selector.ts";
import { quoted } from "#api/meta/quote.ts";
import { statusError } from "#api/meta/status.ts";
import { wasStartedWith } from "#rules/allocation/parameters.ts";
import { fleetsNamedBy } from "#rules/allocation/selectors.ts";
import type { RunningMatch } from "#rules/match/decide-match.ts";
import { markOf } from "#rules/match/marks.ts";
import { matchIdIn } from "#rules/match/names.ts";
import { isSameMatch } from "#rules/match/read.ts";
import { requesterOf } from "../../admit/admission.ts";
import { RETRY_MS } from "../../admit/job.ts";
import { type KeyContext, KeyRecord, retrying } from "../../keys/key-record.ts";
import type { Step } from "../../outcome.ts";
import type { MatchIndex } from "../local/match-index.ts";

export const restoreKey =
  (index: Pick<MatchIndex, "running">, keys: KeyContext): Step =>
  async (request, call, next) => {
    const {
      spec = {},
      metadata: { namespace = "" },
    } = request;
    const matchId = call.followsMatch && !spec.confirm && matchIdIn(spec.metadata);
    if (!matchId) return next(request, call);
    const counts = (server: GameServer): boolean => !markOf(server, matchId).replaced;
    const cached = index
      .running({ namespace, matchId, fleet: "", gameServerName: "", matchUid: "", world: "" })
      .find((match) => counts(match.server) && isSelected(match, spec));
    if (!cached) return next(request, call);
    const record = new KeyRecord(keys, "server", requesterOf(request, call));
    await retrying(keys.clock, call.deadline.atMost(RETRY_MS), call.signal, async () => {
      if (await record.read("lookup")) return;
      const server = await record.readServer(cached.names.gameServerName);
      if (!isSameMatch(cached.server, server) || !counts(server)) return;
      if (!wasStartedWith(server, spec.parameters))
        throw statusError("Conflict", `spec.parameters: the match ${quoted(matchId)} is running with other values`);
      await record.restore(server);
    });
    return next(request, call);
  };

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
