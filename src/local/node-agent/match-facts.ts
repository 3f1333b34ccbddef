/** Tells the node agent when matches begin and end, so that it can keep the log of each. */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { MatchEnd } from "#api/core/logged-match.ts";
import type { Informer } from "#kube/runtime/informer.ts";
import type { WatchMatches } from "#local-kube/node/logs/match-logs.ts";
import { hasEnded } from "#rules/endings/classify.ts";
import { describeMatch, matchEnd } from "#rules/match/describe.ts";
import { isBetweenMatches, isInMatch, readMatch } from "#rules/match/read.ts";
import { allocationIdOf } from "#rules/match/write-ids.ts";
import type { Clock } from "#runtime/clock.ts";

export const matchFacts =
  (gameServers: Pick<Informer<GameServer>, "addHandler">, clock: Clock): WatchMatches =>
  (listener) => {
    const endIn = (server: GameServer, old: GameServer | undefined): MatchEnd | undefined => {
      if (old && isInMatch(old)) return matchEnd(old, server, clock.now());
      return hasEnded(server) ? matchEnd(server, server, clock.now()) : undefined;
    };
    const report = (server: GameServer, old?: GameServer): void => {
      const { idLabels, isFirstOfRun } = readMatch(server);
      listener({
        serverUid: server.metadata.uid ?? "",
        allocation: allocationIdOf(server.metadata.annotations),
        isIdle: isBetweenMatches(server),
        match: isInMatch(server) && idLabels.length > 0 ? describeMatch(server) : undefined,
        begins: isFirstOfRun ? "withRun" : old && !isInMatch(old) ? "now" : "earlier",
        end: endIn(server, old),
      });
    };
    return gameServers.addHandler({ add: (server) => report(server), update: report });
  };
