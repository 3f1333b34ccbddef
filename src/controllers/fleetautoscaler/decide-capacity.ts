import type { AggregatedStatus, Priority } from "#api/agones/common.ts";
import { deletionOrder, type NodeServerCounts } from "#api/agones/fleet/deletion-order.ts";
import type { Fleet, GameServerSet } from "#api/agones/fleet/fleet.ts";
import { isRetired } from "#api/agones/gameserver/drain.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isBeingDeleted, isDeletable } from "#api/agones/gameserver/predicates.ts";
import type { CapacityPolicy } from "#api/autoscaling/policy.ts";
import { controllerOf } from "#api/meta/object.ts";
import { hasTemplateOf } from "../fleet/decide-revision.ts";
import { replicaCounts } from "../fleet/decide-shrink.ts";
import { isMarked } from "../gameserverset/decide-overflow.ts";
import { type BufferBounds, bufferOf, ceilDiv, PolicyError, replicasOf, type Size, withBuffer } from "./decide-size.ts";

/** A fleet as a policy sees it. */
export interface FleetView {
  readonly fleet: Fleet;
  /** The fleet's sets. Default: none is outdated. */
  readonly sets?: readonly GameServerSet[];
  /** The fleet's servers. Called only when a policy scales down, during a rollout, or while a node is out of service. */
  readonly servers: () => readonly GameServer[];
  /** By node name. */
  readonly nodes: ReadonlyMap<string, NodeServerCounts>;
}

export type CapacityKind = "counter" | "list";

/** How full one server is: a counter's count, or the number of a list's values. */
export interface Fill {
  readonly count: bigint;
  readonly capacity: bigint;
}

/** The inputs for scaling up and down. */
interface Situation {
  readonly replicas: bigint;
  /** Totals across all servers. */
  readonly count: bigint;
  readonly capacity: bigint;
  /** The initial values of a new server. */
  readonly fresh: Fill;
  /** The available capacity to maintain. */
  readonly buffer: bigint;
  readonly min: bigint;
  readonly max: bigint;
  /** The servers that may be deleted, in deletion order. */
  readonly leaving: () => readonly Fill[];
}

/**
 * The replicas needed to keep the buffer available in a counter or list across the fleet, with the total capacity
 * within the policy's limits. Scale-down considers only deletable servers, in the order in which the sets will delete
 * them.
 *
 * If no replica count satisfies both limits, the maximum wins, with at least one server. Throws `PolicyError`.
 */
export function decideCapacity(
  kind: CapacityKind,
  policy: CapacityPolicy,
  view: FleetView,
  bounds: BufferBounds = {},
): Size {
  const { fleet } = view;
  const { key, minCapacity: min = 0n, maxCapacity: max, bufferSize } = policy;
  const outdated = outdatedSets(view);
  const fresh = freshFill(fleet, outdated, kind, key);
  const totals = totalsOf(fleet, kind, key);
  const { count = 0n, capacity = 0n, allocatedCount = 0n } = totals;
  const buffer = bufferOf(bufferSize, allocatedCount > 0n ? allocatedCount : 0n, bounds);
  if (typeof bufferSize === "string" && buffer === 0n && fresh.capacity >= min)
    return withBuffer({ replicas: 1, limit: "minimum" }, buffer, bounds);

  const replicas = BigInt(fleet.status?.replicas ?? 0);
  const leaving = () => leavingFills(kind, key, view);
  const size =
    outdated.length > 0 || hasMatchOnAvoidedNode(view)
      ? duringRollout({ ...inUse(kind, key, view, outdated, fresh), fresh, buffer, min, max })
      : resized({ replicas, count, capacity, fresh, buffer, min, max, leaving });
  return withBuffer(size, buffer, bounds);
}

function resized(situation: Situation): Size {
  const { replicas, count, capacity, buffer, min, max } = situation;
  const free = capacity - count;
  if (capacity < min) return upToMinimum(situation);
  if (free > buffer) return shrunk(situation);
  if (capacity > max) return downToMaximum(situation);
  return free === buffer ? { replicas: replicasOf(replicas) } : grown(situation, buffer - free);
}

const isOnAvoidedNode = ({ status }: GameServer, nodes: FleetView["nodes"]): boolean =>
  !!nodes.get(status?.nodeName ?? "")?.avoided;

const hasMatchOnAvoidedNode = ({ servers, nodes }: FleetView): boolean =>
  nodes.values().some(({ avoided }) => avoided) &&
  servers().some((server) => !isDeletable(server) && isOnAvoidedNode(server, nodes));

/** The sets that have or want servers of another template than the fleet's, or of an aborted one. */
function outdatedSets({ fleet, sets = [] }: FleetView): readonly GameServerSet[] {
  const { abort, gameServerSet } = fleet.status?.rollout ?? {};
  const isAborted = ({ metadata }: GameServerSet): boolean => !!abort && metadata.name === gameServerSet;
  return sets.filter(
    (set) => set.spec.replicas + replicaCounts(set).replicas > 0 && (isAborted(set) || !hasTemplateOf(fleet, set)),
  );
}

/**
 * The totals of the servers in use, including Ready ones that have less room than a new one. A server that is draining,
 * because it is outdated, retired or on a node that is out of service, counts as full: it should get no more players.
 */
function inUse(
  kind: CapacityKind,
  key: string,
  { servers, nodes }: FleetView,
  outdated: readonly GameServerSet[],
  fresh: Fill,
): Pick<Situation, "replicas" | "count" | "capacity"> {
  const totals = { replicas: 0n, count: 0n, capacity: 0n };
  for (const server of servers()) {
    const { count, capacity } = fillOf(kind, server.status, key) ?? NOTHING;
    const isReady = server.status?.state === "Ready" && !isBeingDeleted(server);
    const isOccupied = isReady && count > 0n && capacity - count < fresh.capacity - fresh.count;
    if (isDeletable(server) && !isOccupied) continue;
    const set = outdated.find(({ metadata }) => metadata.uid === controllerOf(server)?.uid);
    const isSurplus = set && (set.spec.replicas < replicaCounts(set).busy || isMarked(server, set));
    const isDraining = isSurplus || isOnAvoidedNode(server, nodes) || isRetired(server);
    totals.replicas++;
    totals.count += isDraining ? capacity : count;
    totals.capacity += capacity;
  }
  return totals;
}

/**
 * During a rollout or a drain, the fleet's totals include capacity that cannot be used. The size is therefore the servers in
 * use, plus the new ones that the buffer needs beside them.
 */
function duringRollout(situation: Omit<Situation, "leaving">): Size {
  const { replicas, count, capacity, buffer, min, max } = situation;
  const missing = buffer - (capacity - count);
  if (capacity > max) return { replicas: atLeastOne(replicas), limit: "maximum" };
  const size = missing > 0n ? grown(situation, missing) : { replicas: atLeastOne(replicas) };
  const atMinimum = capacity < min ? upToMinimum(situation) : size;
  return atMinimum.replicas > size.replicas ? atMinimum : size;
}

function upToMinimum({ replicas, capacity, fresh, min, max }: Omit<Situation, "leaving">): Size {
  if (fresh.capacity <= 0n) throw new PolicyError("cannot reach the minimum capacity: a new server has no capacity");
  const needed = ceilDiv(min - capacity, fresh.capacity);
  const maxAdded = capacity > max ? 0n : (max - capacity) / fresh.capacity;
  return needed <= maxAdded
    ? { replicas: atLeastOne(replicas + needed), limit: "minimum" }
    : { replicas: atLeastOne(replicas + maxAdded), limit: "maximum" };
}

function downToMaximum({ replicas, capacity, max, leaving }: Situation): Size {
  let [left, held] = [replicas, capacity];
  for (const server of leaving()) {
    if (held <= max) break;
    held -= server.capacity;
    left--;
  }
  return { replicas: atLeastOne(left), limit: "maximum" };
}

function grown({ replicas, capacity, fresh, max }: Omit<Situation, "leaving">, missing: bigint): Size {
  const gain = fresh.capacity - fresh.count;
  if (gain <= 0n) {
    throw new PolicyError("cannot scale up as adding additional replicas does not increase available Capacity");
  }
  const wanted = ceilDiv(missing, gain);
  if (capacity + wanted * fresh.capacity <= max) return { replicas: atLeastOne(replicas + wanted) };
  return { replicas: atLeastOne(replicas + (max - capacity) / fresh.capacity), limit: "maximum" };
}

/** The maximum needs no check, because every step reduces the capacity. */
function shrunk(situation: Situation): Size {
  const { buffer, min, leaving } = situation;
  let { replicas, count, capacity } = situation;
  if (capacity === min) return { replicas: atLeastOne(replicas), limit: "minimum" };
  for (const server of leaving()) {
    replicas--;
    if (server === NOTHING) continue;
    count -= server.count;
    capacity -= server.capacity;
    const free = capacity - count;
    if (free < buffer) return { replicas: atLeastOne(replicas + 1n) };
    if (capacity < min) return { replicas: atLeastOne(replicas + 1n), limit: "minimum" };
    if (free === buffer) return { replicas: atLeastOne(replicas) };
    if (capacity === min) return { replicas: atLeastOne(replicas), limit: "minimum" };
  }
  return { replicas: atLeastOne(replicas) };
}

const atLeastOne = (replicas: bigint): number => replicasOf(replicas < 1n ? 1n : replicas);

/** A server without the key. */
const NOTHING: Fill = { count: 0n, capacity: 0n };

function leavingFills(kind: CapacityKind, key: string, { fleet, servers, nodes }: FleetView): readonly Fill[] {
  const { scheduling, priorities } = fleet.spec;
  const candidates = servers().filter((server) => isDeletable(server) && !isBeingDeleted(server));
  const ordered = deletionOrder(scheduling, (priorities ?? []) as readonly Priority[], candidates, nodes);
  return ordered.map(({ status }) => fillOf(kind, status, key) ?? NOTHING);
}

/** The initial values of a new server. If several versions are creating servers, those of the smallest. */
function freshFill(fleet: Fleet, outdated: readonly GameServerSet[], kind: CapacityKind, key: string): Fill {
  const [fill] = [fleet, ...outdated.filter(({ spec }) => spec.replicas > 0)]
    .flatMap(({ spec }) => fillOf(kind, spec.template.spec, key) ?? [])
    .toSorted((a, b) => Number(a.capacity - a.count - (b.capacity - b.count)));
  if (!fill) throw new PolicyError(`the fleet's template has no ${kind} ${JSON.stringify(key)}`);
  return fill;
}

/** Missing totals are expected in an empty fleet, but are an error once it has servers. */
function totalsOf({ status }: Fleet, kind: CapacityKind, key: string): AggregatedStatus {
  const totals = entryOf(kind === "counter" ? status?.counters : status?.lists, key);
  if (totals) return totals;
  if ((status?.replicas ?? 0) === 0) return {};
  throw new PolicyError(`the fleet's status has no ${kind} ${JSON.stringify(key)}`);
}

export function fillOf(
  kind: CapacityKind,
  from: Pick<NonNullable<GameServer["status"]>, "counters" | "lists"> | undefined,
  key: string,
): Fill | undefined {
  if (kind === "counter") {
    const counter = entryOf(from?.counters, key);
    return counter && { count: counter.count ?? 0n, capacity: counter.capacity ?? 0n };
  }
  const list = entryOf(from?.lists, key);
  return list && { count: BigInt(list.values?.length ?? 0), capacity: list.capacity ?? 0n };
}

export function entryOf<T>(map: Readonly<Record<string, T>> | null | undefined, key: string): T | undefined {
  return map && Object.hasOwn(map, key) ? map[key] : undefined;
}
