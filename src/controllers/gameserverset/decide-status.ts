import type { AggregatedStatus } from "#api/agones/common.ts";
import type { FeatureGates } from "#api/agones/feature-gates.ts";
import type { GameServerSet, GameServerSetStatus } from "#api/agones/fleet/fleet.ts";
import { addAggregates, counterLimit, listLimit, saturatingAdd } from "#api/agones/gameserver/counters-and-lists.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isActive } from "#api/agones/gameserver/predicates.ts";
import { isReplica } from "./decide-replacements.ts";

/** For each counter or list, how many servers have it, and their sums. */
type Sums = Map<string, Record<"servers" | keyof AggregatedStatus, bigint>>;

/** Sums over replicas. They do not saturate, so that a server can be subtracted again. */
export interface Totals {
  replicas: number;
  ready: number;
  reserved: number;
  allocated: number;
  readonly players: { count: bigint; capacity: bigint };
  readonly counters: Sums;
  readonly lists: Sums;
}

const ZERO = { allocatedCount: 0n, allocatedCapacity: 0n, count: 0n, capacity: 0n };

export const emptyTotals = (): Totals => ({
  replicas: 0,
  ready: 0,
  reserved: 0,
  allocated: 0,
  players: { count: 0n, capacity: 0n },
  counters: new Map(),
  lists: new Map(),
});

/** Adds or subtracts one replica. */
export function addToTotals(totals: Totals, server: GameServer, sign: 1 | -1): void {
  const { state, players, counters, lists } = server.status ?? {};
  const factor = BigInt(sign);
  const addTo = (sums: Sums, name: string, count: bigint, capacity: bigint): void => {
    const sum = sums.getOrInsert(name, { servers: 0n, ...ZERO });
    sum.servers += factor;
    sum.count += factor * count;
    sum.capacity += factor * capacity;
    if (state === "Allocated") {
      sum.allocatedCount += factor * count;
      sum.allocatedCapacity += factor * capacity;
    }
    if (sum.servers === 0n) sums.delete(name);
  };
  totals.replicas += sign;
  if (state === "Ready") totals.ready += sign;
  if (state === "Reserved") totals.reserved += sign;
  if (state === "Allocated") totals.allocated += sign;
  if (players && isActive(server)) {
    totals.players.count += factor * (players.count ?? 0n);
    totals.players.capacity += factor * (players.capacity ?? 0n);
  }
  for (const [name, counter] of Object.entries(counters ?? {}))
    addTo(totals.counters, name, counter.count ?? 0n, counterLimit(counter));
  for (const [name, list] of Object.entries(lists ?? {}))
    addTo(totals.lists, name, BigInt(list.values?.length ?? 0), listLimit(list));
}

/** The status of a set from its servers, and from the totals of any others. Sums of counters, lists and players saturate. */
export function decideStatus(
  set: GameServerSet,
  servers: readonly GameServer[],
  gates: FeatureGates,
  others: Readonly<Totals> = emptyTotals(),
): GameServerSetStatus {
  const living = servers.filter(isReplica);
  const totals = structuredClone(others);
  for (const server of living) addToTotals(totals, server, 1);
  const { count, capacity } = totals.players;
  const counters = aggregates(set.spec.template.spec.counters, totals.counters);
  const lists = aggregates(set.spec.template.spec.lists, totals.lists);
  return {
    replicas: totals.replicas,
    readyReplicas: totals.ready,
    reservedReplicas: totals.reserved,
    allocatedReplicas: totals.allocated,
    shutdownReplicas: servers.length - living.length,
    ...(gates.PlayerTracking && {
      players: { count: saturatingAdd(0n, count), capacity: saturatingAdd(0n, capacity) },
    }),
    ...(gates.CountsAndLists && counters && { counters }),
    ...(gates.CountsAndLists && lists && { lists }),
  };
}

/** Reports every key in the template as zero before the first server exists. */
function aggregates(template: object | null | undefined, sums: Sums): Record<string, AggregatedStatus> | undefined {
  const names = [...Object.keys(template ?? {}), ...sums.keys()];
  if (names.length === 0) return undefined;
  return Object.fromEntries(names.map((name) => [name, addAggregates(ZERO, sums.get(name) ?? ZERO)]));
}
