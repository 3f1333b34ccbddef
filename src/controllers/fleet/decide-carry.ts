/** Sizes a fleet's sets while an old one carries it: before the new version works, in a canary, and after an abort or pause. */
import type { Fleet, GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { Release } from "./decide-release.ts";
import type { Rollout } from "./decide-rollout.ts";
import { isBehind, shortageOf, troubleOf } from "./decide-set-health.ts";
import { maxSurge, maxUnavailable, type ReplicaCounts, replicaCounts, sum } from "./decide-shrink.ts";

/**
 * The carrier provides every idle server that the active set does not. Other old sets keep their Ready servers only
 * until the carrier has enough. The total never exceeds replicas plus surge.
 */
export function decideCarry(fleet: Fleet, release: Release, carrier: GameServerSet): Rollout {
  const { active, inactive, fallback, weight, trouble, isDraining } = release;
  const current = replicaCounts(active);
  const sets = [...inactive, ...(active ? [active] : [])];
  if (sets.some(isBehind)) return { active: current.spec, inactive: new Map() };

  const desired = fleet.spec.replicas ?? 0;
  const stable = replicaCounts(carrier);
  const all = sets.map(replicaCounts);
  const busy = sum(all, (counts) => counts.busy);
  const idle = Math.max(0, desired - busy);
  const { wanted, covers } = activeShare(fleet, release, carrier, idle);
  const needed = idle - covers - headroom(fleet, release, idle);

  // Under traffic some servers are always starting. They count when the others may be those of a rejected canary.
  const trustsStarts = weight !== undefined && stable.ready > 0 && !troubleOf(carrier) && !isDraining;
  const supply = trustsStarts ? stable.replicas - stable.busy : stable.ready;
  // After an abort, idle servers make room for a carrier that has none.
  const yielded = weight === 0 && shortageOf(carrier, true) && !isDraining ? maxUnavailable(fleet, idle) : 0;
  let lacking = Math.max(0, needed - supply - yielded);
  // A fallback that does not carry yet tries one server, unless that would be the whole fleet.
  const trial = fallback && fallback !== carrier && desired > 1 ? fallback : undefined;
  let kept = trial ? 1 : 0;
  const retire = ({ spec, ready, busy }: ReplicaCounts): number => {
    const keep = Math.min(ready, lacking, Math.max(0, spec - busy));
    lacking -= keep;
    kept += keep;
    return keep === 0 ? 0 : busy + keep;
  };
  const targets = new Map<GameServerSet, number>();
  for (const set of inactive.toReversed()) if (set !== carrier) targets.set(set, retire(replicaCounts(set)));

  // Without a tolerance for spare servers, a canary would resize both sets for every match. A failing one gets none,
  // because its spare servers would use up the room that the carrier needs.
  const tolerance = weight && !trouble ? Math.floor(Math.min(maxSurge(fleet) / 3, Math.max(2, idle / 10))) : 0;
  const steady = (spec: number, target: number): number =>
    spec >= target && spec <= target + tolerance ? spec : target + Math.floor(tolerance / 2);
  const activeTarget = weight === 0 ? retire(current) : steady(current.spec, wanted);
  // Rejected servers in use may have free rooms, so players need another server even if those fill the fleet.
  const least = release.allocationWeight === 0 && current.busy > 0 ? 1 : 0;
  const stableShare = Math.min(stable.busy, desired - busy + stable.busy) + needed;
  const stableTarget = steady(stable.spec, Math.max(least, stableShare));

  let room = desired + maxSurge(fleet) - sum(all, ({ spec, replicas }) => Math.max(spec, replicas));
  const grow = (from: number, { replicas }: ReplicaCounts, target: number): number => {
    const size = Math.max(from, replicas);
    const to = Math.max(from, Math.min(target, size + room));
    room -= Math.max(0, to - size);
    return to;
  };
  // Missing servers come first. One new server comes next, so that a broken carrier cannot hold up its own fix.
  const isShutOut = activeTarget > 0 && current.spec === 0 && room <= 0;
  const gapsOnly = Math.max(0, stableTarget - kept);
  let stableSize = grow(Math.min(stable.spec, isShutOut ? gapsOnly : stableTarget), stable, gapsOnly);
  if (trial) targets.set(trial, grow(Math.min(trial.spec.replicas, 1), replicaCounts(trial), 1));
  let activeSize = grow(Math.min(current.spec, activeTarget), current, Math.min(activeTarget, current.busy + 1));
  // While a new version is merely starting, it is the one that will replace the other old sets' servers.
  if (!isShutOut && (weight !== undefined || trouble !== undefined))
    stableSize = grow(stableSize, stable, stableTarget);
  activeSize = grow(activeSize, current, activeTarget);
  targets.set(carrier, stableSize);
  return { active: activeSize, inactive: new Map([...targets].filter(([{ spec }, size]) => spec.replicas !== size)) };
}

/** The active set's target size, and how many of the fleet's `idle` servers the carrier can leave to it. */
function activeShare(
  fleet: Fleet,
  { active, inactive, available, weight, rollout }: Release,
  carrier: GameServerSet,
  idle: number,
): { readonly wanted: number; readonly covers: number } {
  const { spec, busy, ready } = replicaCounts(active);
  const surge = maxSurge(fleet);
  const desired = fleet.spec.replicas ?? 0;
  // Even a fleet whose servers are all in use tries one server of the new version.
  const left = Math.max(1, desired - sum(inactive.map(replicaCounts), (counts) => counts.busy));
  // Servers that are not available yet are limited to the surge. Within it they are kept, so that one that never
  // starts grows old enough to be reported. So are Ready ones, and those of a working version that wait for capacity.
  const kept = Math.min(spec, rollout.started ? left : Math.min(desired, busy + Math.max(ready, available + surge)));
  const max = Math.max(kept, Math.min(left, busy + available + surge));
  if (weight === undefined)
    return { wanted: fleet.spec.paused ? Math.min(spec, left) : max, covers: Math.min(available, idle) };
  if (weight === 0) return { wanted: 0, covers: 0 };
  const missing = troubleOf(carrier) === undefined ? 0 : idle - replicaCounts(carrier).ready;
  const share = Math.max((idle * weight) / 100, missing);
  return {
    wanted: Math.min(max, Math.max(1, busy + Math.ceil(share))),
    covers: Math.min(available, Math.floor(share)),
  };
}

/**
 * The idle servers that the carrier gives up because new servers do not fit beside them. It keeps its last one, unless
 * that is the whole fleet and holds a node's port or resources.
 */
function headroom(fleet: Fleet, { shortage, isDraining, available, weight }: Release, idle: number): number {
  if (!shortage || isDraining || weight === 0 || fleet.spec.paused) return 0;
  const isSingle = fleet.spec.replicas === 1 && shortage === "nodes";
  const spare = available > 0 || isSingle ? idle - available : idle - 1;
  return Math.max(0, Math.min(maxUnavailable(fleet, idle), spare));
}
