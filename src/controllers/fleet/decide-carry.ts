/** Sizes a fleet's sets while an old one carries it. Each mode states its targets, and all share one surge limit. */
import type { Fleet, GameServerSet } from "#api/agones/fleet/fleet.ts";
import { type Health, isBehind, shortageOf, troubleOf } from "./decide-health.ts";
import type { Revisions } from "./decide-revision.ts";
import { maxSurge, maxUnavailable, replicaCounts, replicasLeft, sum } from "./decide-shrink.ts";
import type { CarriedSizing } from "./decide-stage.ts";

/** How many servers each set of a fleet should have now. */
export interface Sizes {
  readonly current: number;
  /** Only the old sets whose replica count changes. */
  readonly old: ReadonlyMap<GameServerSet, number>;
}

interface CarrySnapshot extends Pick<Revisions, "current" | "old" | "fallback"> {
  readonly fleet: Fleet;
  readonly health: Health;
  readonly surges: boolean;
}

interface View extends CarrySnapshot, Pick<CarriedSizing, "carrier" | "keepsOne"> {
  /** The old sets other than the carrier, newest first. */
  readonly others: readonly GameServerSet[];
  readonly desired: number;
  /** The idle servers that the fleet should have. */
  readonly idle: number;
  /** The most that the current set may have. It tries one server even if old matches fill the fleet. */
  readonly left: number;
}

/** The sizes that a mode wants, before the surge limits them. */
interface Targets {
  readonly current: number;
  readonly carrier: number;
  /** The sets whose Ready servers stay only until the carrier has enough. */
  readonly retiring: ReadonlyMap<GameServerSet, number>;
  /** The carrier replaces those servers. Otherwise the current set is expected to. */
  readonly carrierReplaces: boolean;
}

export function decideCarry(snapshot: CarrySnapshot, sizing: CarriedSizing): Sizes {
  const { fleet, current, old } = snapshot;
  if ([...old, current].some(isBehind)) return { current: replicaCounts(current).spec, old: new Map() };
  const desired = fleet.spec.replicas ?? 0;
  const free = desired - sum(old.map(replicaCounts), ({ busy }) => busy);
  const view: View = {
    ...snapshot,
    ...sizing,
    others: old.filter((set) => set !== sizing.carrier).toReversed(),
    desired,
    idle: Math.max(0, free - replicaCounts(current).busy),
    left: Math.max(1, replicasLeft(fleet, old, snapshot.surges)),
  };
  switch (sizing.mode) {
    case "Trial":
      return withinSurge(view, trial(view));
    case "Hold":
      return withinSurge(view, hold(view));
    case "Split":
      return withinSurge(view, split(view, sizing.percent));
    case "Withdraw":
      return withinSurge(view, withdraw(view));
  }
}

/** The current revision has not worked yet, or has stopped working. It gets the surge, and replaces what it can. */
const trial = (view: View): Targets => beside(view, trialSize(view), headroom(view));

/** The rollout is paused, so only the carrier grows. */
const hold = (view: View): Targets => beside(view, Math.min(replicaCounts(view.current).spec, view.left), 0);

/** The carrier provides what the current set's available servers do not, except for the servers that it `yields`. */
function beside(view: View, current: number, yields: number): Targets {
  const { carrier, others, health, idle } = view;
  const needed = Math.max(0, idle - health.available) - yields;
  return {
    current,
    carrier: carrierSize(view, needed),
    retiring: retire(others, needed - replicaCounts(carrier).ready),
    carrierReplaces: health.trouble !== undefined,
  };
}

/** A canary has `percent` of the idle servers, and makes up for those that the carrier cannot start. */
function split(view: View, percent: number): Targets {
  const { fleet, current, carrier, others, health, idle } = view;
  const { busy, ready } = replicaCounts(current);
  const missing = troubleOf(carrier) === undefined ? 0 : idle - replicaCounts(carrier).ready;
  const share = Math.max((idle * percent) / 100, missing);
  const wanted = Math.min(trialSize(view), Math.max(1, busy + Math.ceil(share)));
  const needed =
    idle -
    Math.min(health.available, Math.floor(share)) -
    (fleet.spec.paused || health.isDraining ? 0 : headroom(view));
  // Without a tolerance for spare servers, a canary would resize both sets for every match. A failing one gets none,
  // because its spare servers would use up the room that the carrier needs.
  const tolerance = health.trouble ? 0 : Math.floor(Math.min(maxSurge(fleet) / 3, Math.max(2, idle / 10)));
  const steady = (set: GameServerSet | undefined, target: number): number => {
    const { spec } = replicaCounts(set);
    return spec >= target && spec <= target + tolerance ? spec : target + Math.floor(tolerance / 2);
  };
  // During a drain, a Ready server that one set gives up may not start again in the other. Each therefore keeps those
  // that the other lacks, including the one that rounding the share adds.
  const kept = (set: GameServerSet | undefined, readyInOther: number): number => {
    if (!set || !health.isDraining || health.trouble) return 0;
    return retire([set], idle + 1 - readyInOther).get(set) ?? 0;
  };
  const size = Math.max(steady(current, wanted), kept(current, replicaCounts(carrier).ready));
  return {
    current: size,
    carrier: Math.max(steady(carrier, carrierSize(view, needed)), kept(carrier, Math.min(ready, size - busy))),
    retiring: retire(others, needed - expectedSupply(view)),
    carrierReplaces: true,
  };
}

/** The rollout was aborted. The current set's idle servers go as the carrier's arrive, or first if those have no room. */
function withdraw(view: View): Targets {
  const { fleet, current, carrier, others, health, idle } = view;
  const yields = shortageOf(carrier, true) && !health.isDraining ? maxUnavailable(fleet, idle) : 0;
  const retiring = retire(current ? [...others, current] : others, idle - expectedSupply(view) - yields);
  const size = (current && retiring.get(current)) ?? 0;
  return { current: size, carrier: carrierSize(view, idle), retiring, carrierReplaces: true };
}

/**
 * The current set's size if it is to grow. Servers that are not available yet are limited to the surge. Within it they
 * are kept, so that one that never starts grows old enough to be reported. So are Ready ones, and those of a working
 * revision that wait for capacity.
 */
function trialSize({ fleet, current, health, desired, left }: View): number {
  const { spec, busy, ready } = replicaCounts(current);
  const withSurge = health.available + maxSurge(fleet);
  const kept = Math.min(spec, health.started ? left : Math.min(desired, busy + Math.max(ready, withSurge)));
  return Math.max(kept, Math.min(left, busy + withSurge));
}

/**
 * The idle servers that the carrier gives up because new servers do not fit beside them. It keeps its last one, unless
 * that is the whole fleet and holds a node's port or resources. It also keeps those on a draining node, which would free no room.
 */
function headroom({ fleet, health, desired, idle }: View): number {
  const { shortage, isDraining, isEvacuating, stranded, available } = health;
  // Just after a drain, the scheduler may not have used the returned node yet.
  if (!shortage || isEvacuating || (isDraining && stranded === 0)) return 0;
  const isSingle = desired === 1 && shortage === "nodes";
  const spare = available > 0 || isSingle ? idle - available : idle - 1;
  return Math.max(0, Math.min(maxUnavailable(fleet, idle), spare, idle - available - stranded));
}

/** The carrier's size with `needed` idle servers. Matches above the fleet's replicas are not replaced. */
function carrierSize({ current, carrier, others, keepsOne, desired }: View, needed: number): number {
  const free = desired - sum([...others, current].map(replicaCounts), ({ busy }) => busy);
  return Math.max(keepsOne ? 1 : 0, Math.min(replicaCounts(carrier).busy, free) + needed);
}

/** The carrier's idle servers. Under traffic some are always starting, and those count while its starts succeed. */
function expectedSupply({ carrier, health }: View): number {
  const { ready, replicas, busy } = replicaCounts(carrier);
  return ready > 0 && !troubleOf(carrier) && !health.isDraining ? replicas - busy : ready;
}

/** The sizes at which the sets, in order, keep up to `lacking` Ready servers between them. */
function retire(sets: readonly GameServerSet[], lacking: number): ReadonlyMap<GameServerSet, number> {
  const sizes = new Map<GameServerSet, number>();
  let rest = lacking;
  for (const set of sets) {
    const { spec, ready, busy } = replicaCounts(set);
    const keep = Math.max(0, Math.min(ready, rest, spec - busy));
    rest -= keep;
    sizes.set(set, keep === 0 ? 0 : busy + keep);
  }
  return sizes;
}

/** Shrinks each set to its target at once, and grows them in order of need while the total is within replicas plus surge. */
function withinSurge(view: View, targets: Targets): Sizes {
  const { fleet, current, old, fallback, carrier, desired } = view;
  const all = [...old, current].map(replicaCounts);
  let room = desired + maxSurge(fleet) - sum(all, ({ spec, replicas }) => Math.max(spec, replicas));
  const sizes = new Map<GameServerSet | undefined, number>(targets.retiring);
  const shrink = (set: GameServerSet | undefined, target: number): void => {
    sizes.set(set, Math.min(replicaCounts(set).spec, target));
  };
  const grow = (set: GameServerSet | undefined, target: number): void => {
    const from = sizes.get(set) ?? 0;
    const size = Math.max(from, replicaCounts(set).replicas);
    const to = Math.max(from, Math.min(target, size + room));
    room -= Math.max(0, to - size);
    sizes.set(set, to);
  };

  // A fallback that does not carry yet tries one server, unless that would be the whole fleet.
  const triesFallback = fallback !== undefined && fallback !== carrier && desired > 1;
  let kept = triesFallback ? 1 : 0;
  for (const [set, size] of targets.retiring) kept += Math.max(0, size - replicaCounts(set).busy);
  const gapsOnly = Math.max(0, targets.carrier - kept);
  const { spec, busy } = replicaCounts(current);
  const isShutOut = targets.current > 0 && spec === 0 && room <= 0;

  shrink(carrier, isShutOut ? gapsOnly : targets.carrier);
  shrink(current, targets.current);
  if (triesFallback) shrink(fallback, 1);
  // Missing servers come first. One new server comes next, so that a broken carrier cannot hold up its own fix.
  grow(carrier, gapsOnly);
  if (triesFallback) grow(fallback, 1);
  grow(current, Math.min(targets.current, busy + 1));
  if (targets.carrierReplaces && !isShutOut) grow(carrier, targets.carrier);
  grow(current, targets.current);

  const changed = old.filter((set) => sizes.get(set) !== set.spec.replicas);
  return { current: sizes.get(current) ?? 0, old: new Map(changed.map((set) => [set, sizes.get(set) ?? 0])) };
}
