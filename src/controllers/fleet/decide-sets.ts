/** Decides how many servers each set of a fleet should have, and which sets are no longer needed. */
import type { Fleet, GameServerSet } from "#api/agones/fleet/fleet.ts";
import { decideCarry, type Sizes } from "./decide-carry.ts";
import { isBehind } from "./decide-health.ts";
import type { RolloutPlan } from "./decide-rollout.ts";
import { decideShrink, maxSurge, replicaCounts, type ShrinkSnapshot, sum } from "./decide-shrink.ts";

export interface FleetDecision {
  readonly sizes: Sizes;
  /** Old sets with zero desired and actual replicas, other than the fallback. */
  readonly remove: readonly GameServerSet[];
}

/** `fix` is the RollingUpdateFix feature gate. `oldRunning` counts the old servers whose game may still be running. */
export function decideSets(fleet: Fleet, plan: RolloutPlan, fix: boolean, oldRunning: number = 0): FleetDecision {
  const remove = plan.old.filter(
    (set) =>
      set !== plan.fallback &&
      set.spec.replicas === 0 &&
      set.status !== undefined &&
      (set.status.replicas ?? 0) === 0 &&
      (set.status.shutdownReplicas ?? 0) === 0,
  );
  return { sizes: decideSizes(fleet, plan, fix, oldRunning), remove };
}

function decideSizes(fleet: Fleet, plan: RolloutPlan, fix: boolean, oldRunning: number): Sizes {
  const { current, old, health, sizing } = plan;
  // A scale to zero stops every idle server at once, whatever the mode.
  if (sizing.mode === "Recreate" || !fleet.spec.replicas) return recreate({ fleet, current, old }, oldRunning);
  if (sizing.mode !== "Roll") return withoutOverflow(decideCarry({ ...plan, fleet }, sizing), fleet, plan);
  // To a rolling update, a server is still starting until it has been Ready for minReadySeconds.
  const young = replicaCounts(current).ready - health.available;
  const { replacing, isDraining } = health;
  const mature = { fleet: withoutReady(fleet, young), current: current && withoutReady(current, young) };
  const sizes = roll({ ...mature, old, fix, replacing, isDraining }, sizing.keepsOne);
  return withoutOverflow(sizes, fleet, plan);
}

/** The overflow marks tell matches to finish, and cannot be taken back if the new build fails. */
function withoutOverflow(sizes: Sizes, fleet: Fleet, { fallback, health }: RolloutPlan): Sizes {
  if (health.probationPassed || !fallback?.spec.allocationOverflow) return sizes;
  const { spec, busy } = replicaCounts(fallback);
  const target = Math.max(sizes.old.get(fallback) ?? spec, Math.min(spec, busy, fleet.spec.replicas ?? 0));
  const old = new Map(sizes.old).set(fallback, target);
  if (target === spec) old.delete(fallback);
  return { ...sizes, old };
}

function withoutReady<T extends Fleet | GameServerSet>(object: T, count: number): T {
  const readyReplicas = Math.max(0, (object.status?.readyReplicas ?? 0) - count);
  return count === 0 ? object : { ...object, status: { ...object.status, readyReplicas } };
}

/** Old servers in use are kept, and count towards the fleet. */
const replicasLeft = ({ spec }: Fleet, old: readonly GameServerSet[]): number =>
  Math.max(0, (spec.replicas ?? 0) - sum(old.map(replicaCounts), ({ busy }) => busy));

/** Stops the old sets' idle servers, and replaces each once its game has exited. */
export function recreate({ fleet, current, old }: Omit<ShrinkSnapshot, "fix">, oldRunning: number): Sizes {
  const vacant = (fleet.spec.replicas ?? 0) - oldRunning;
  return {
    current: Math.min(replicasLeft(fleet, old), Math.max(replicaCounts(current).spec, vacant)),
    old: new Map(old.filter(({ spec }) => spec.replicas !== 0).map((set) => [set, 0])),
  };
}

/**
 * One step of a rolling update. The total never exceeds replicas plus surge. While old sets still request servers, each
 * step adds at most one surge.
 */
export function roll(snapshot: ShrinkSnapshot, keepsOne: boolean): Sizes {
  const { fleet, current, old } = snapshot;
  const left = Math.max(keepsOne ? 1 : 0, replicasLeft(fleet, old));
  const { spec, replicas } = replicaCounts(current);
  if (old.length > 0 && [...old, current].some(isBehind)) return { current: Math.min(left, spec), old: new Map() };

  const surge = maxSurge(fleet);
  const inOld = old.map(replicaCounts);
  const room = (fleet.spec.replicas ?? 0) + surge - sum(inOld, (each) => Math.max(each.spec, each.replicas));
  const isStepInFlight = spec > replicas;
  const step = inOld.every((each) => each.spec === 0) ? left : isStepInFlight ? spec : spec + surge;
  return { current: Math.min(left, Math.max(spec, Math.min(step, room))), old: decideShrink(snapshot) };
}
