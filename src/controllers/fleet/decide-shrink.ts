/** Decides how far a fleet's old GameServerSets may shrink during a rolling update. */
import type { Fleet, GameServerSet } from "#api/agones/fleet/fleet.ts";
import { type IntOrString, scaledValue } from "#api/meta/int-or-string.ts";

const DEFAULT_STEP: IntOrString = "25%";

/** A set's replica counts. Missing values are zero. */
export function replicaCounts(set: GameServerSet | undefined) {
  const status = set?.status;
  const { replicas = 0, allocatedReplicas = 0, reservedReplicas = 0 } = status ?? {};
  return {
    spec: set?.spec.replicas ?? 0,
    replicas,
    ready: status?.readyReplicas ?? 0,
    /** Allocated or Reserved. Scaling down never deletes these. */
    busy: allocatedReplicas + reservedReplicas,
    shutdown: status?.shutdownReplicas ?? 0,
  };
}
export type ReplicaCounts = ReturnType<typeof replicaCounts>;

export const sum = (all: readonly ReplicaCounts[], of: (numbers: ReplicaCounts) => number): number =>
  all.reduce((total, each) => total + of(each), 0);

export interface ShrinkSnapshot {
  readonly fleet: Fleet;
  /** The set with the fleet's current template; undefined until it is created. */
  readonly current: GameServerSet | undefined;
  /** All other sets of the fleet, oldest first: they are drained in this order. */
  readonly old: readonly GameServerSet[];
  /** The RollingUpdateFix feature gate: an old set is scaled to zero as soon as all its servers are in use. */
  readonly fix: boolean;
  /** See `replicasLeft`. */
  readonly surges?: boolean;
  /** Servers of a working current set that were allocated too recently for their replacements to be Ready. */
  readonly replacing?: number;
  /** New servers may find no node, so none may be unavailable and the update uses only its surge. */
  readonly isDraining?: boolean;
  /** No old set will grow back if the new build fails, so a moment without Ready servers must not scale one away. */
  readonly isIrreversible?: boolean;
}

/** How many servers a rolling update may add above `spec.replicas`. */
export const maxSurge = ({ spec }: Fleet): number =>
  scaledValue(spec.strategy?.rollingUpdate?.maxSurge ?? DEFAULT_STEP, spec.replicas ?? 0, true);

/**
 * The size that the current set should reach. Old servers in use are kept, and count towards the fleet. If the fleet `surges`,
 * as with the feature gate RollingUpdateSurge, they use up its surge first.
 */
export function replicasLeft(fleet: Fleet, old: readonly GameServerSet[], surges: boolean = false): number {
  const inUse = sum(old.map(replicaCounts), ({ busy }) => busy);
  return Math.max(0, (fleet.spec.replicas ?? 0) - Math.max(0, inUse - (surges ? maxSurge(fleet) : 0)));
}

/** Resolves `maxUnavailable` against `total`: at least 1, and at most the fleet's `spec.replicas`. */
export function maxUnavailable({ spec }: Fleet, total: number): number {
  const share = scaledValue(spec.strategy?.rollingUpdate?.maxUnavailable ?? DEFAULT_STEP, total, false);
  return Math.min(Math.max(1, share), spec.replicas ?? 0);
}

/**
 * Ready servers left, in the worst case, once a set is scaled to `target`. The set chooses by node which servers to delete
 * (`deletion-order.ts`), so it may delete a Ready server before one that is still starting.
 */
function readyAfter({ spec, replicas, busy, ready }: ReplicaCounts, target: number = spec): number {
  const deleted = Math.max(0, Math.max(spec, replicas) - Math.max(target, busy));
  return Math.max(0, ready - deleted);
}

/** Servers left once a set is scaled to `target`. */
const sizeAfter = ({ spec, busy }: ReplicaCounts, target: number = spec): number => Math.max(target, busy);

/** How much the old sets may still lose in this step. */
interface Budget {
  /** Ready servers. */
  readonly ready: number;
  /** Servers in any state. */
  readonly servers: number;
  /** `spec.replicas`. Applies only without RollingUpdateFix, to sets whose remaining servers are all in use. */
  readonly spec: number;
}

/**
 * Returns the new `spec.replicas` of each old set that should shrink. The sets share one budget, oldest first. Scale-downs that
 * are requested but not finished count as done.
 */
export function decideShrink(snapshot: ShrinkSnapshot): ReadonlyMap<GameServerSet, number> {
  const targets = new Map<GameServerSet, number>();
  if (snapshot.isIrreversible && awaitsNewServers(snapshot)) return targets;
  const { ready, busy } = replicaCounts(snapshot.current);
  const mayEmpty = snapshot.fix && (!snapshot.isIrreversible || ready + busy > 0);
  let budget = initialBudget(snapshot);
  for (const set of snapshot.old) {
    const counts = replicaCounts(set);
    const size = smallestSize(counts, budget);
    const target = targetFor(counts, size, budget, mayEmpty);
    if (target !== counts.spec) targets.set(set, target);
    budget = {
      ready: budget.ready - (readyAfter(counts) - readyAfter(counts, size)),
      servers: budget.servers - (sizeAfter(counts) - sizeAfter(counts, size)),
      spec: budget.spec - (counts.spec - target),
    };
  }
  return targets;
}

/** As on Agones, no old set shrinks while the new servers that are not up yet would use up a step. */
function awaitsNewServers({ fleet, current, replacing = 0 }: ShrinkSnapshot): boolean {
  const { spec, ready, busy } = replicaCounts(current);
  return spec - ready - busy - replacing >= (fleet.status?.readyReplicas ?? 0) - minReadyAfterStep(fleet);
}

function initialBudget({ fleet, fix, replacing = 0, isDraining, ...sets }: ShrinkSnapshot): Budget {
  const current = replicaCounts(sets.current);
  const old = sets.old.map(replicaCounts);
  const all = [...old, current];
  const desired = fleet.spec.replicas ?? 0;
  const unavailable = isDraining ? 0 : maxUnavailable(fleet, desired);
  const minServers = desired - unavailable;
  const starting = current.spec - current.ready - current.busy - current.shutdown;
  // Traffic keeps this many servers unavailable with or without a rollout, which may be more than maxUnavailable.
  const turnover = Math.min(replacing, Math.max(0, starting));
  const minReady =
    Math.min(minServers, desired - turnover) -
    sum(all, ({ busy }) => busy) -
    deadlockAllowance(old, maxSurge(fleet) + unavailable);
  const readyFloor = fix ? Math.max(minReady, minReadyAfterStep(fleet)) : minReady;
  const spareReady = sum(all, readyAfter) - readyFloor;
  return {
    // Old Ready servers stay while too many new servers are still starting.
    ready: spareReady > starting - turnover ? Math.max(0, spareReady) : 0,
    servers: Math.max(0, sum(all, sizeAfter) - minServers),
    spec: Math.max(0, sum(all, ({ spec }) => spec) - minServers),
  };
}

/** The Ready budget does not limit a set if it covers all of the set's Ready servers, as it does when there are none. */
function smallestSize(counts: ReplicaCounts, budget: Budget): number {
  const removable = readyAfter(counts) <= budget.ready ? budget.servers : Math.min(budget.servers, budget.ready);
  return Math.min(counts.spec, Math.max(counts.busy, counts.spec - removable));
}

/** Once only servers in use remain, a lower target deletes nothing and stops the set from replacing them with the old revision. */
function targetFor({ spec, busy, replicas }: ReplicaCounts, size: number, budget: Budget, fix: boolean): number {
  const onlyBusyRemain = size <= busy;
  if (fix) return onlyBusyRemain || (busy > 0 && replicas === busy) ? 0 : size;
  return onlyBusyRemain ? Math.min(size, Math.max(0, spec - budget.spec)) : size;
}

/** RollingUpdateFix also applies `maxUnavailable` to the servers that are Ready now. */
function minReadyAfterStep(fleet: Fleet): number {
  const ready = fleet.status?.readyReplicas ?? 0;
  return Math.min(ready - maxUnavailable(fleet, ready), fleet.spec.replicas ?? 0);
}

/**
 * How far the Ready floor must drop for the update to continue; normally zero.
 *
 * An old set with both Ready and unready servers cannot shrink without risking the Ready ones. If such unready servers use up
 * the `slack` of `maxSurge + maxUnavailable` and never start, no set can grow or shrink. This happens when a partly broken revision is replaced
 * in the middle of its own rollout.
 */
function deadlockAllowance(old: readonly ReplicaCounts[], slack: number): number {
  const unready = sum(old, (counts) => {
    const ready = readyAfter(counts);
    return ready === 0 ? 0 : sizeAfter(counts) - counts.busy - ready;
  });
  return Math.max(0, unready - slack + 1);
}
