/** Which server a request for a running world joins, and why a request for a world gets none. */

import type { FeatureGates } from "#api/agones/feature-gates.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { ErrorInfo, Reason } from "#api/allocation/error-info.ts";
import type { GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import { byName } from "#api/meta/object-order.ts";
import { quoted, shown } from "#api/meta/quote.ts";
import { fleetOf } from "../fleet/children.ts";
import type { Eligibility } from "../gameserver/eligibility.ts";
import { isInMatch } from "../match/read.ts";
import { roomMatcher, whyNeverRoom } from "./decide-world.ts";
import { fleetsNamedBy } from "./selectors.ts";

/** What a request asks of its world's server. */
export interface WorldRequest {
  readonly key: string;
  /** The fleets that the request is limited to, if it is. */
  readonly fleets: readonly string[] | undefined;
  /** Whether the world's server can take the request. */
  readonly hasRoom: (server: GameServer) => boolean;
}

export const worldRequest = (
  key: string,
  spec: GameServerAllocationSpec,
  gates: FeatureGates,
  maxListItems?: number,
): WorldRequest => ({
  key,
  fleets: fleetsNamedBy(spec.selectors ?? []),
  hasRoom: roomMatcher(spec, gates, maxListItems),
});

/** Of several servers that claim one world, everyone chooses the first in this order, so that new players meet. */
export const byWorldClaim = (a: GameServer, b: GameServer): number =>
  Number(isInMatch(b)) - Number(isInMatch(a)) || byName(a, b);

export interface Host {
  readonly server: GameServer;
  readonly eligibility: Eligibility;
  /** Its process is running. */
  readonly isLiving: boolean;
}

/** Undefined if the server takes the request. A last resort does, because no other server can. */
export function joinRefusal(spec: GameServerAllocationSpec, world: WorldRequest, host: Host): ErrorInfo | undefined {
  const { server, eligibility } = host;
  const { name = "" } = server.metadata;
  const refuse = (reason: Reason, why: string): ErrorInfo => ({
    reason,
    metadata: { message: `world ${quoted(world.key)} is on game server ${name}, which ${why}`, gameServerName: name },
  });
  if (!isInMatch(server)) return refuse("WORLD_UNAVAILABLE", "is ending");
  const fleet = fleetOf(server);
  if (world.fleets && !world.fleets.includes(fleet)) {
    const where = fleet ? `is in fleet ${shown(fleet)}` : "is in no fleet";
    const wanted = world.fleets.slice(0, 5).map(shown).join(" or ");
    return refuse("WORLD_IN_OTHER_FLEET", `${where}, not ${wanted}: the fleets of a namespace share world names`);
  }
  if (spec.excludeServers?.includes(name)) return refuse("WORLD_UNAVAILABLE", "the request excludes");
  if (eligibility.rank === "Never") return refuse("WORLD_UNAVAILABLE", `takes no new players: ${eligibility.reason}`);
  if (!host.isLiving) return refuse("WORLD_UNAVAILABLE", "is not running");
  if (world.hasRoom(server)) return undefined;
  const mistake = whyNeverRoom(spec, server);
  return mistake ? refuse("NO_SERVER", mistake) : refuse("WORLD_FULL", "has no room for this request");
}

/** For a world without a server. Undefined if the request could have opened it on a Ready one. */
export function worldNotFound({ selectors = [] }: GameServerAllocationSpec, key: string): ErrorInfo | undefined {
  if (selectors.some(({ gameServerState }) => gameServerState !== "Allocated")) return undefined;
  const message = `world ${quoted(key)} does not exist, and the request selects no Ready server to open it on`;
  return { reason: "WORLD_NOT_FOUND", metadata: { message } };
}
