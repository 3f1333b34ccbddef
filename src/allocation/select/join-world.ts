/** Why a request for a world gets no server. */

import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { ErrorInfo, Reason } from "#api/allocation/error-info.ts";
import { quoted } from "#api/meta/quote.ts";
import { whyNeverRoom } from "#rules/allocation/decide-world.ts";
import { isInMatch } from "#rules/allocation/match-marks.ts";
import { fleetOf } from "#rules/fleet/children.ts";
import type { Eligibility } from "#rules/gameserver/eligibility.ts";
import { shown } from "../protocol/mistakes.ts";
import type { Ticket, World } from "../write/ticket.ts";
import type { Entry } from "./allocation-cache.ts";
import type { Matcher } from "./ranking.ts";

export interface HostContext {
  readonly cache: { readonly eligibilityOf: (server: GameServer) => Eligibility };
  readonly isLiving: Matcher;
}

/** Undefined if the server takes the request once its pending write is committed. A last resort does, because no other server can. */
export function refusalOf(
  { spec }: Ticket,
  world: World,
  host: Entry,
  { cache, isLiving }: HostContext,
): ErrorInfo | undefined {
  const server = host.projected ?? host.server;
  const { name = "" } = server.metadata;
  const refuse = (reason: Reason, why: string): ErrorInfo => ({
    reason,
    metadata: { message: `world ${quoted(world.key)} is on game server ${name}, which ${why}`, gameServerName: name },
  });
  const { rank, reason } = cache.eligibilityOf(host.server);
  if (!isInMatch(server)) return refuse("WORLD_UNAVAILABLE", "is ending");
  const fleet = fleetOf(server);
  if (world.fleets && !world.fleets.includes(fleet)) {
    const where = fleet ? `is in fleet ${shown(fleet)}` : "is in no fleet";
    const wanted = world.fleets.slice(0, 5).map(shown).join(" or ");
    return refuse("WORLD_IN_OTHER_FLEET", `${where}, not ${wanted}: the fleets of a namespace share world names`);
  }
  if (spec.excludeServers?.includes(name)) return refuse("WORLD_UNAVAILABLE", "the request excludes");
  if (rank === "Never") return refuse("WORLD_UNAVAILABLE", `takes no new players: ${reason}`);
  if (!isLiving(server)) return refuse("WORLD_UNAVAILABLE", "is not running");
  if (world.hasRoom(server)) return undefined;
  const mistake = whyNeverRoom(spec, server);
  return mistake ? refuse("NO_SERVER", mistake) : refuse("WORLD_FULL", "has no room for this request");
}

/** For a world without a server. Undefined if the request could have opened it on a Ready one. */
export function notFound({ selectors }: Ticket, { key }: World): ErrorInfo | undefined {
  if (selectors.some(({ state }) => state === "Ready")) return undefined;
  const message = `world ${quoted(key)} does not exist, and the request selects no Ready server to open it on`;
  return { reason: "WORLD_NOT_FOUND", metadata: { message } };
}
