/** The part of `stadion status` about running servers that allocation avoids. */

import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { type EligibilityOf, type Restriction, restrictionOf } from "#operations/eligibility.ts";
import { fleetOf } from "#rules/fleet/children.ts";

export type AvoidedServers = {
  readonly namespace: string;
  /** Empty for servers without a fleet. */
  readonly fleet: string;
  readonly rank: Restriction["rank"];
  readonly reason: string;
  readonly count: number;
};

/** One entry for each fleet and reason. */
export function countAvoided(servers: readonly GameServer[], eligibilityOf: EligibilityOf): AvoidedServers[] {
  const groups = new Map<string, AvoidedServers>();
  for (const server of servers) {
    const restriction = restrictionOf(server, eligibilityOf);
    if (!restriction) continue;
    const [namespace, fleet] = [server.metadata.namespace ?? "", fleetOf(server)];
    const key = `${namespace}/${fleet}/${restriction.reason}`;
    groups.set(key, { namespace, fleet, ...restriction, count: (groups.get(key)?.count ?? 0) + 1 });
  }
  return [...groups.values()];
}

export function describeAvoided({ namespace, fleet, rank, reason, count }: AvoidedServers): string {
  const owner = fleet ? `Fleet ${namespace}/${fleet}` : `Namespace ${namespace}`;
  const subject = count === 1 ? "1 server takes" : `${count} servers take`;
  return `${owner}: ${subject} ${rank === "Never" ? "no new players" : "new players only as a last resort"} (${reason})`;
}
