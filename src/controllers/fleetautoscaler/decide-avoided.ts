/** A fleet as a policy sees it, and which of its servers are no buffer. */
import type { AggregatedStatus } from "#api/agones/common.ts";
import { REPLACE_ANNOTATION } from "#api/agones/constants.ts";
import type { Fleet, GameServerSet } from "#api/agones/fleet/fleet.ts";
import { counterLimit, listLimit } from "#api/agones/gameserver/counters-and-lists.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isBeingDeleted, isDeletable } from "#api/agones/gameserver/predicates.ts";
import { memberOf } from "#api/meta/json.ts";
import type { NodeServerCounts } from "#rules/fleet/deletion-order.ts";
import { allowsMoves } from "#rules/fleet/moving-servers.ts";
import { safeguardsOf } from "#rules/fleet/safeguards.ts";
import { ELIGIBILITY, type Eligibility, LEAVING } from "#rules/gameserver/eligibility.ts";
import { isClosedToBackfills } from "#rules/match/marks.ts";

/**
 * Servers of one set that no policy tells apart. They differ only in their names and nodes and, if they are in use, in their
 * counts. `signatureOf` in `server-groups.ts` lists what they share.
 */
export interface ServerGroup {
  /** Stands for all of them. */
  readonly server: GameServer;
  readonly size: number;
  /** The sum of their counts in a counter or list. */
  countOf(kind: CapacityKind, key: string): bigint;
  has(name: string | undefined): boolean;
  /** Unlike the rest, this costs time for each of them. */
  members(): readonly GameServer[];
}

/** A group of `size` servers that are exactly like this one. */
export const copiesOf = (server: GameServer, size: number = 1): ServerGroup => ({
  server,
  size,
  countOf: (kind, key) => (fillOf(kind, server.status, key)?.count ?? 0n) * BigInt(size),
  has: (name) => name === server.metadata.name,
  members: () => Array(size).fill(server),
});

export const sizeOf = (groups: readonly Pick<ServerGroup, "size">[]): number =>
  groups.reduce((sum, { size }) => sum + size, 0);

/** The first `count` of these idle servers. */
export function firstOf(groups: readonly ServerGroup[], count: number): readonly ServerGroup[] {
  let left = count;
  return groups.flatMap(({ server, size }) => {
    const taken = Math.min(size, left);
    left -= taken;
    return taken > 0 ? copiesOf(server, taken) : [];
  });
}

export interface FleetServers {
  readonly fleet: Fleet;
  /** The fleet's sets. Default: none is outdated. */
  readonly sets?: readonly GameServerSet[];
  readonly groups: () => readonly ServerGroup[];
  /** Each set's most recent starts, oldest first. */
  readonly starts?: readonly Start[];
}

export type Slots = Pick<NonNullable<GameServer["status"]>, "counters" | "lists">;

/** A server that became Ready for its game's first match. */
export interface Start {
  readonly metadata: Pick<GameServer["metadata"], "name" | "namespace" | "ownerReferences">;
  readonly declared: Slots;
  /** As it became Ready. */
  readonly first: Slots;
  /** As it was last seen before its first match. */
  readonly last: Slots;
}

export interface FleetView extends FleetServers {
  /** By node name. */
  readonly nodes: ReadonlyMap<string, NodeServerCounts>;
  /** Default: every server is normal. */
  readonly eligibilityOf?: (server: GameServer) => Eligibility;
}

export type CapacityKind = "counter" | "list";

/** How full one server is: a counter's count, or the number of a list's values. */
export interface Fill {
  readonly count: bigint;
  readonly capacity: bigint;
}

/** The servers that take new players only as a last resort, only if a request names their world or replaced match, or never. */
export const avoidedServers = ({ groups, eligibilityOf }: FleetView): readonly ServerGroup[] =>
  groups().filter(
    ({ server }) =>
      ((eligibilityOf && eligibilityOf(server).rank !== "Normal") || isClosedToBackfills(server)) &&
      !isBeingDeleted(server),
  );

/** Idle servers of these kinds are replaced, unless their fleet has opted out. */
const MOVABLE: readonly Eligibility[] = [
  ...LEAVING,
  ELIGIBILITY.evicting,
  ELIGIBILITY.openUntilTermination,
  ELIGIBILITY.nodeUnavailable,
];

/**
 * The avoided Ready servers that nothing is going to replace, so that the fleet must grow to have its buffer elsewhere.
 * Growing for the others would replace them twice.
 */
export function strandedServers(view: FleetView): readonly ServerGroup[] {
  const { fleet, nodes, eligibilityOf } = view;
  if (!nodes.values().some(({ avoided }) => avoided)) return [];
  return avoidedServers(view).filter(({ server }) => {
    if (server.status?.state !== "Ready" || server.metadata.annotations?.[REPLACE_ANNOTATION]) return false;
    const eligibility = eligibilityOf?.(server);
    const wouldMove = MOVABLE.some((each) => each === eligibility);
    return wouldMove ? !allowsMoves(fleet) : eligibility === ELIGIBILITY.nodeNotReady;
  });
}

/**
 * Without safeguards, the Ready servers on a lost node are neither replaced nor allocated. A policy that sees only totals would take
 * them for a buffer, so they count as Allocated and full, which they would become on Agones.
 */
export function withLostServersInUse(view: FleetView): FleetView {
  const { fleet, eligibilityOf } = view;
  if (safeguardsOf(fleet).movesIdleServers) return view;
  const { readyReplicas = 0, allocatedReplicas = 0 } = fleet.status ?? {};
  const unusable = strandedServers(view).filter(({ server }) => eligibilityOf?.(server).rank === "Never");
  const lost = firstOf(unusable, readyReplicas);
  const status = {
    ...withTotals(fleet, lost, withAllSlotsTaken).status,
    readyReplicas: readyReplicas - sizeOf(lost),
    allocatedReplicas: allocatedReplicas + sizeOf(lost),
  };
  return { ...view, fleet: { ...fleet, status } };
}

/** For policies that see only totals: the fleet without the free slots of its avoided servers in use. */
export function withoutAvoidedSlots(view: FleetView): Fleet {
  const { counters, lists } = view.fleet.status ?? {};
  const inUse = counters || lists ? avoidedServers(view).filter(({ server }) => !isDeletable(server)) : [];
  return withTotals(view.fleet, inUse, withoutFreeSlots);
}

/** Adjusts the total of each counter and list, once for each of these groups that has it. */
function withTotals(
  fleet: Fleet,
  groups: readonly ServerGroup[],
  adjust: (total: AggregatedStatus, fill: Fill, server: GameServer) => AggregatedStatus,
): Fleet {
  if (groups.length === 0) return fleet;
  const adjusted = (kind: CapacityKind): Record<string, AggregatedStatus> =>
    Object.fromEntries(
      Object.entries(fleet.status?.[`${kind}s`] ?? {}).map(([key, total]) => [
        key,
        groups.reduce((sum, { server, size, countOf }) => {
          const fill = fillOf(kind, server.status, key);
          return fill
            ? adjust(sum, { count: countOf(kind, key), capacity: fill.capacity * BigInt(size) }, server)
            : sum;
        }, total),
      ]),
    );
  return { ...fleet, status: { ...fleet.status, counters: adjusted("counter"), lists: adjusted("list") } };
}

/** The totals may be older than the server, so none rises above the total capacity. */
function withAllSlotsTaken(total: AggregatedStatus, fill: Fill): AggregatedStatus {
  const { count = 0n, capacity = 0n, allocatedCount = 0n, allocatedCapacity = 0n } = total;
  const limited = (slots: bigint): bigint => (slots < capacity ? slots : capacity);
  return {
    capacity,
    count: limited(count + fill.capacity - fill.count),
    allocatedCount: limited(allocatedCount + fill.capacity),
    allocatedCapacity: limited(allocatedCapacity + fill.capacity),
  };
}

/** The totals may be older than the server, so no capacity falls below its count. */
function withoutFreeSlots(total: AggregatedStatus, fill: Fill, { status }: GameServer): AggregatedStatus {
  const free = fill.capacity - fill.count;
  const less = (capacity = 0n, count = 0n): bigint => (capacity - free > count ? capacity - free : count);
  return {
    ...total,
    capacity: less(total.capacity, total.count),
    ...(status?.state === "Allocated" && { allocatedCapacity: less(total.allocatedCapacity, total.allocatedCount) }),
  };
}

export function fillOf(kind: CapacityKind, from: Slots | undefined, key: string): Fill | undefined {
  if (kind === "counter") {
    const counter = memberOf(from?.counters, key);
    return counter && { count: counter.count ?? 0n, capacity: counterLimit(counter) };
  }
  const list = memberOf(from?.lists, key);
  return list && { count: BigInt(list.values?.length ?? 0), capacity: listLimit(list) };
}

/** Names a counter or a list. */
export const slotId = (kind: CapacityKind, key: string): string => `${kind} ${key}`;

/** Each counter and list, by `slotId`. */
export function fillsOf(slots: Slots | undefined): (readonly [id: string, fill: Fill])[] {
  const fills: (readonly [string, Fill])[] = [];
  for (const kind of ["counter", "list"] as const)
    for (const key of Object.keys((kind === "counter" ? slots?.counters : slots?.lists) ?? {})) {
      const fill = fillOf(kind, slots, key);
      if (fill) fills.push([slotId(kind, key), fill]);
    }
  return fills;
}
