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

export interface FleetServers {
  readonly fleet: Fleet;
  /** The fleet's sets. Default: none is outdated. */
  readonly sets?: readonly GameServerSet[];
  readonly servers: () => readonly GameServer[];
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
export const avoidedServers = ({ servers, eligibilityOf }: FleetView): readonly GameServer[] =>
  servers().filter(
    (server) =>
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
export function strandedServers(view: FleetView): readonly GameServer[] {
  const { fleet, nodes, eligibilityOf } = view;
  if (!nodes.values().some(({ avoided }) => avoided)) return [];
  return avoidedServers(view).filter((server) => {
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
  const lost = strandedServers(view)
    .filter((server) => eligibilityOf?.(server).rank === "Never")
    .slice(0, readyReplicas);
  const status = {
    ...withTotals(fleet, lost, withAllSlotsTaken).status,
    readyReplicas: readyReplicas - lost.length,
    allocatedReplicas: allocatedReplicas + lost.length,
  };
  return { ...view, fleet: { ...fleet, status } };
}

/** For policies that see only totals: the fleet without the free slots of its avoided servers in use. */
export function withoutAvoidedSlots(view: FleetView): Fleet {
  const { counters, lists } = view.fleet.status ?? {};
  const inUse = counters || lists ? avoidedServers(view).filter((server) => !isDeletable(server)) : [];
  return withTotals(view.fleet, inUse, withoutFreeSlots);
}

/** Adjusts the total of each counter and list, once for each of these servers that has it. */
function withTotals(
  fleet: Fleet,
  servers: readonly GameServer[],
  adjust: (total: AggregatedStatus, fill: Fill, server: GameServer) => AggregatedStatus,
): Fleet {
  if (servers.length === 0) return fleet;
  const adjusted = (kind: CapacityKind): Record<string, AggregatedStatus> =>
    Object.fromEntries(
      Object.entries(fleet.status?.[`${kind}s`] ?? {}).map(([key, total]) => [
        key,
        servers.reduce((sum, server) => {
          const fill = fillOf(kind, server.status, key);
          return fill ? adjust(sum, fill, server) : sum;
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
