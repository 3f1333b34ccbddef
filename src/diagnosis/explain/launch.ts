/** Whether a server that starts its game on allocation has a game now, which its state does not show. */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { hasEnded } from "#rules/endings/classify.ts";
import { isLaunching, isTestServer, launchesOnAllocation } from "#rules/gameserver/launch.ts";

/** Undefined for any other server, and for one that has ended. It leaves out the parameters, which may hold a password. */
export function describeLaunch(server: GameServer): string | undefined {
  if (!launchesOnAllocation(server.spec) || hasEnded(server)) return undefined;
  if (server.status?.state === "Allocated")
    return `the allocation has started its game, which ${isLaunching(server) ? "is still loading" : "has loaded"}`;
  if (isTestServer(server)) return "it tests a new revision with the default parameters, and will host no match";
  return "no game runs until it is allocated";
}
