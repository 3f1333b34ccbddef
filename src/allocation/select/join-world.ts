/** Why a world's server does not take a request. */
import type { Eligibility } from "#api/agones/gameserver/eligibility.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { ErrorInfo, Reason } from "#api/allocation/error-info.ts";
import { isInMatch } from "#api/allocation/match-marks.ts";
import { quoted } from "#api/meta/quote.ts";
import type { World } from "../write/ticket.ts";
import type { Entry } from "./allocation-cache.ts";
import type { Matcher } from "./ranking.ts";

export interface HostContext {
  readonly cache: { readonly eligibilityOf: (server: GameServer) => Eligibility };
  readonly isLiving: Matcher;
}

/** Undefined if the server takes the request once its pending write is committed. A last resort does, because no other server can. */
export function refusalOf(world: World, host: Entry, { cache, isLiving }: HostContext): ErrorInfo | undefined {
  const server = host.projected ?? host.server;
  const { name = "" } = server.metadata;
  const refuse = (reason: Reason, why: string): ErrorInfo => ({
    reason,
    metadata: { message: `world ${quoted(world.key)} is on game server ${name}, which ${why}`, gameServerName: name },
  });
  const { rank, reason } = cache.eligibilityOf(host.server);
  if (!isInMatch(server)) return refuse("WORLD_UNAVAILABLE", "is ending");
  if (rank === "Never") return refuse("WORLD_UNAVAILABLE", `takes no new players: ${reason}`);
  if (!isLiving(server)) return refuse("WORLD_UNAVAILABLE", "is not running");
  return world.hasRoom(server) ? undefined : refuse("WORLD_FULL", "has no room for this request");
}
