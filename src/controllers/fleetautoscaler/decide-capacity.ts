import type { AggregatedStatus, Priority } from "#api/agones/common.ts";
import type { Fleet, GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isActive, isBeingDeleted, isDeletable } from "#api/agones/gameserver/predicates.ts";
import type { CapacityPolicy } from "#api/autoscaling/policy.ts";
import { memberOf } from "#api/meta/json.ts";
import { controllerOf, isControlledBy } from "#api/meta/object.ts";
import { deletionOrder } from "#rules/fleet/deletion-order.ts";
import { replicaCounts } from "../fleet/decide-shrink.ts";
import { isMarked } from "../gameserverset/decide-overflow.ts";
import {
  avoidedServers,
  type CapacityKind,
  type Fill,
  type FleetView,
  fillOf,
  firstOf,
  type ServerGroup,
  sizeOf,
  strandedServers,
} from "./decide-avoided.ts";
import { amountOf, type FleetDemand } from "./decide-demand.ts";
import { decideFit } from "./decide-fit.ts";
import { decideNewServer, isUnused, type NewServer, outdatedSets } from "./decide-new-server.ts";
import { type BufferBounds, bufferOf, ceilDiv, PolicyError, replicasOf, type Size, withBuffer } from "./decide-size.ts";

/** The inputs for scaling up and down. */
interface Situation {
  readonly replicas: bigint;
  /** Totals across all servers. */
  readonly count: bigint;
  readonly capacity: bigint;
  /** The values of a new server once it is Ready. */
  readonly fresh: NewServer;
  /** How many of the replicas have yet to set their capacity. The totals count them like `fresh`. */
  readonly starting: bigint;
  /** The idle servers that the totals leave out. `starting` then counts those of them whose capacity is not final. */
  readonly idle?: Pick<Situation, "replicas" | "capacity">;
  /** The available capacity to maintain. */
  readonly buffer: bigint;
  readonly min: bigint;
  readonly max: bigint;
  readonly leaving: Leaving;
}

/** The servers that may be deleted. */
interface Leaving {
  /** Each of their fills, at least once. */
  readonly fills: readonly Fill[];
  readonly inDeletionOrder: () => Iterable<Fill>;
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
  waiting?: FleetDemand,
): Size {
  const { fleet } = view;
  const { key, minCapacity: min = 0n, maxCapacity: max, bufferSize } = policy;
  const outdated = outdatedSets(view);
  const fresh = decideNewServer(view, kind, key, max);
  if (!fresh) throw new PolicyError(`the fleet's template has no ${kind} ${JSON.stringify(key)}`);
  const { allocatedCount = 0n } = totalsOf(fleet, kind, key);
  const awaited = waiting ? slotsOf(waiting, kind, key, fresh) : 0n;
  const buffer = bufferOf(bufferSize, (allocatedCount > 0n ? allocatedCount : 0n) + awaited, bounds);
  if (typeof bufferSize === "string" && buffer === 0n && fresh.capacity >= min)
    return withBuffer({ replicas: 1, limit: "minimum" }, buffer, bounds);

  const avoided = new Set([...avoidedServers(view), ...markedServers(view)].map(({ server }) => server));
  const goal = { fresh, buffer: buffer + awaited, min, max };
  const size =
    outdated.length > 0 || avoided.size > 0
      ? duringRollout({ ...inUse(kind, key, view, { outdated, avoided, fresh, buffer }), ...goal })
      : resized({ ...wholeFleet(kind, key, view, fresh), ...goal });
  return withBuffer(size, buffer, bounds);
}

/** A request can ask for any amount, but it takes no more than its server has. */
function slotsOf(waiting: FleetDemand, kind: CapacityKind, key: string, fresh: Fill): bigint {
  const room = Math.max(0, Number(fresh.capacity - fresh.count));
  return BigInt(Math.ceil(Math.min(amountOf(waiting, { kind, key }), waiting.servers * room)));
}

function resized(situation: Situation): Size {
  const { replicas, count, capacity, buffer, min, max } = situation;
  const free = capacity - count;
  if (capacity < min) return upToMinimum(situation);
  if (free > buffer) return shrunk(situation);
  if (capacity > max) return downToMaximum(situation);
  return free === buffer ? { replicas: replicasOf(replicas) } : grown(situation, buffer - free);
}

/** Their games were asked to finish. The marks stay when a release is undone, or the fleet grows again. */
const markedServers = ({ sets = [], groups }: FleetView): readonly ServerGroup[] =>
  sets
    .filter(({ spec }) => spec.allocationOverflow)
    .flatMap((set) => groups().filter(({ server }) => isControlledBy(server, set) && isMarked(server, set)));

const isReady = (server: GameServer): boolean => server.status?.state === "Ready" && !isBeingDeleted(server);

interface Draining extends Pick<Situation, "fresh" | "buffer"> {
  readonly outdated: readonly GameServerSet[];
  /** The server that stands for each such group. */
  readonly avoided: ReadonlySet<GameServer>;
}

/**
 * The totals of the servers in use, including Ready ones that have less room than a new one, and stranded ones up to the
 * size of the buffer. A server that allocation avoids, or that a rollout drains, counts as full.
 */
function inUse(
  kind: CapacityKind,
  key: string,
  view: FleetView,
  { outdated, avoided, fresh, buffer }: Draining,
): Pick<Situation, "replicas" | "count" | "capacity" | "starting" | "idle"> {
  const room = fresh.capacity - fresh.count;
  const needed = firstOf(strandedServers(view), room > 0n ? Number(ceilDiv(buffer, room)) : 0);
  const stranded = new Map(needed.map(({ server, size }) => [server, BigInt(size)]));
  const totals = { replicas: 0n, count: 0n, capacity: 0n, starting: 0n };
  const idle = { replicas: 0n, capacity: 0n };
  let shrunken = 0n;
  const usedIn = (group: ServerGroup, { count, capacity }: Fill): bigint => {
    const { server } = group;
    const size = BigInt(group.size);
    const lacksRoom = isReady(server) && capacity - count < room;
    if (!isDeletable(server) || (lacksRoom && count > 0n)) return size;
    // A server that kept a smaller capacity from its last match is not worth a new one. Those beyond the buffer may go.
    const isShrunken = lacksRoom && count === 0n && capacity > 0n && !isUnused(server) && !avoided.has(server);
    if (!isShrunken) return stranded.get(server) ?? 0n;
    const wanted = shrunken < buffer ? ceilDiv(buffer - shrunken, capacity) : 0n;
    const kept = wanted < size ? wanted : size;
    shrunken += kept * capacity;
    return kept;
  };
  for (const group of view.groups()) {
    const { server } = group;
    const fill = fillOf(kind, server.status, key) ?? NOTHING;
    const used = usedIn(group, fill);
    const rest = BigInt(group.size) - used;
    const set = outdated.find(({ metadata }) => metadata.uid === controllerOf(server)?.uid);
    const isSurplus = set && set.spec.replicas < replicaCounts(set).busy;
    totals.replicas += used;
    totals.count +=
      isSurplus || avoided.has(server) ? used * fill.capacity : group.countOf(kind, key) - rest * fill.count;
    totals.capacity += used * fill.capacity;
    if (isBeingDeleted(server)) continue;
    // One that is going to be replaced stands for its successor.
    const isFinal = isReady(server) && !set && !avoided.has(server);
    idle.replicas += rest;
    idle.capacity += rest * (isFinal ? fill.capacity : fresh.capacity);
    if (!isFinal) totals.starting += rest;
  }
  return { ...totals, idle };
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

/** How many servers fit under the maximum beside the starting ones. The margin for mixed capacities takes no idle server away. */
function serversThatFit({ capacity, idle, fresh, starting, max }: Omit<Situation, "leaving">): bigint {
  const room = max - capacity - (idle?.capacity ?? 0n) + starting * fresh.capacity;
  const added = decideFit(fresh, room) - starting;
  const cautious = (idle?.replicas ?? 0n) + (added > 0n ? added : 0n);
  const typical = capacity > max ? 0n : (max - capacity) / fresh.capacity;
  return cautious < typical ? cautious : typical;
}

function upToMinimum(situation: Omit<Situation, "leaving">): Size {
  const { replicas, capacity, fresh, min } = situation;
  if (fresh.capacity <= 0n) throw new PolicyError("cannot reach the minimum capacity: a new server has no capacity");
  const needed = ceilDiv(min - capacity, fresh.capacity);
  const maxAdded = serversThatFit(situation);
  return needed <= maxAdded
    ? { replicas: atLeastOne(replicas + needed), limit: "minimum" }
    : { replicas: atLeastOne(replicas + maxAdded), limit: "maximum" };
}

function downToMaximum({ replicas, capacity, max, leaving }: Situation): Size {
  let [left, held] = [replicas, capacity];
  for (const server of leaving.inDeletionOrder()) {
    if (held <= max) break;
    held -= server.capacity;
    left--;
  }
  return { replicas: atLeastOne(left), limit: "maximum" };
}

function grown(situation: Omit<Situation, "leaving">, missing: bigint): Size {
  const { replicas, fresh } = situation;
  const gain = fresh.capacity - fresh.count;
  if (gain <= 0n) {
    throw new PolicyError("cannot scale up as adding additional replicas does not increase available Capacity");
  }
  const wanted = ceilDiv(missing, gain);
  const maxAdded = serversThatFit(situation);
  if (wanted <= maxAdded) return { replicas: atLeastOne(replicas + wanted) };
  return { replicas: atLeastOne(replicas + maxAdded), limit: "maximum" };
}

/** The maximum needs no check, because every step reduces the capacity. */
function shrunk(situation: Situation): Size {
  const { buffer, min, leaving } = situation;
  let { replicas, count, capacity } = situation;
  if (capacity === min) return { replicas: atLeastOne(replicas), limit: "minimum" };
  const isNeeded = (server: Fill): boolean => capacity - count - (server.capacity - server.count) < buffer;
  // This is the usual case, and it needs no order.
  if (leaving.fills.every(isNeeded)) return { replicas: atLeastOne(replicas) };
  for (const server of leaving.inDeletionOrder()) {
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

const isSame = (a: Fill, b: Fill): boolean =>
  a === NOTHING || b === NOTHING ? a === b : a.count === b.count && a.capacity === b.capacity;

/** The totals of all servers. One whose game has yet to set its capacity counts with the capacity that it will have. */
function wholeFleet(
  kind: CapacityKind,
  key: string,
  { fleet, groups, nodes }: FleetView,
  fresh: Fill,
): Pick<Situation, "replicas" | "count" | "capacity" | "starting" | "leaving"> {
  const { scheduling, priorities, template } = fleet.spec;
  const declared = fillOf(kind, template.spec, key)?.capacity;
  const living = groups().filter(({ server }) => !isBeingDeleted(server));
  const isStarting = (server: GameServer): boolean =>
    !isActive(server) && fillOf(kind, server.status, key)?.capacity === declared;
  const starting = BigInt(sizeOf(living.filter(({ server }) => isStarting(server))));
  const expected = (server: GameServer): Fill => {
    const fill = fillOf(kind, server.status, key);
    if (!fill) return NOTHING;
    return isStarting(server) ? { ...fill, capacity: fresh.capacity } : fill;
  };
  const idle = living.filter(({ server }) => isDeletable(server));
  const fills = idle.map(({ server }) => expected(server));
  function* inDeletionOrder(): Iterable<Fill> {
    const [first = NOTHING] = fills;
    if (fills.every((fill) => isSame(fill, first))) for (let left = sizeOf(idle); left > 0; left--) yield first;
    else {
      const servers = idle.flatMap((group) => group.members());
      yield* deletionOrder(scheduling, (priorities ?? []) as readonly Priority[], servers, nodes).map(expected);
    }
  }
  const leaving = { fills, inDeletionOrder };
  if (fresh.capacity === declared) {
    const { count = 0n, capacity = 0n } = totalsOf(fleet, kind, key);
    return { replicas: BigInt(fleet.status?.replicas ?? 0), count, capacity, starting, leaving };
  }
  // The status cannot be corrected instead, because it may be older than the servers.
  const sum = (of: (group: ServerGroup) => bigint): bigint => living.reduce((total, group) => total + of(group), 0n);
  const count = sum((group) => group.countOf(kind, key));
  const capacity = sum(({ server, size }) => expected(server).capacity * BigInt(size));
  return { replicas: BigInt(sizeOf(living)), count, capacity, starting, leaving };
}

/** Missing totals are expected in an empty fleet, but are an error once it has servers. */
function totalsOf({ status }: Fleet, kind: CapacityKind, key: string): AggregatedStatus {
  const totals = memberOf(kind === "counter" ? status?.counters : status?.lists, key);
  if (totals) return totals;
  if ((status?.replicas ?? 0) === 0) return {};
  throw new PolicyError(`the fleet's status has no ${kind} ${JSON.stringify(key)}`);
}
