/** Decides how many servers each set of a fleet should have, and which sets are no longer needed. */
import type { Fleet, GameServerSet } from "#api/agones/fleet/fleet.ts";
import { startProblemWith } from "#rules/fleet/diagnose.ts";
import { safeguardsOf } from "#rules/fleet/safeguards.ts";
import type { Games } from "./decide-alone.ts";
import { decideCarry, type Sizes } from "./decide-carry.ts";
import { isBehind } from "./decide-health.ts";
import { earlierRevisionOf } from "./decide-outcomes.ts";
import { withOverflow } from "./decide-overflow.ts";
import type { RolloutPlan } from "./decide-rollout.ts";
import { decideShrink, maxSurge, replicaCounts, replicasLeft, type ShrinkSnapshot, sum } from "./decide-shrink.ts";

export interface FleetDecision {
  readonly sizes: Sizes;
  /** Old sets with zero desired and actual replicas, other than the fallback. */
  readonly remove: readonly GameServerSet[];
}

/** `fix` is the RollingUpdateFix feature gate. `awaited` counts the old servers that still keep their place. */
export function decideSets(fleet: Fleet, plan: RolloutPlan, fix: boolean, awaited: number = 0): FleetDecision {
  const remove = plan.old.filter(
    (set) =>
      set !== plan.fallback &&
      set.spec.replicas === 0 &&
      set.status !== undefined &&
      (set.status.replicas ?? 0) === 0 &&
      (set.status.shutdownReplicas ?? 0) === 0,
  );
  return { sizes: decideSizes(fleet, plan, fix, awaited), remove };
}

function decideSizes(fleet: Fleet, plan: RolloutPlan, fix: boolean, awaited: number): Sizes {
  const { current, old, health, sizing, surges } = plan;
  // A scale to zero stops every idle server at once, whatever the mode.
  if (sizing.mode === "Recreate" || !fleet.spec.replicas) return recreate({ fleet, current, old }, awaited);
  if (sizing.mode === "Alone") return alone(plan, sizing.games, sizing.carrier);
  if (sizing.mode !== "Roll") return withOverflow(decideCarry({ ...plan, fleet }, sizing), { ...plan, fleet });
  // To a rolling update, a server is still starting until it has been Ready for minReadySeconds.
  const young = replicaCounts(current).ready - health.available;
  const { replacing, isDraining } = health;
  const mature = { fleet: withoutReady(fleet, young), current: current && withoutReady(current, young) };
  const isIrreversible = lacksSafeguards(fleet, plan) && !blocksUndo(plan);
  const sizes = roll({ ...mature, old, fix, surges, replacing, isDraining, isIrreversible }, sizing.keepsOne);
  return withOverflow(sizes, { ...plan, fleet });
}

/** True without safeguards, and also if they were turned on during this rollout, which then has a working old build but no fallback. */
function lacksSafeguards(fleet: Fleet, { old, rollout }: RolloutPlan): boolean {
  const isWorking = (set: GameServerSet): boolean =>
    set.spec.replicas > 0 && earlierRevisionOf(rollout, set)?.outcome === "Stable";
  return !safeguardsOf(fleet).fallsBack || (rollout.stableGameServerSet === undefined && old.some(isWorking));
}

/** True if an undone build serves nobody, and holds the room that the restored one needs. */
const blocksUndo = ({ current, old, rollout }: RolloutPlan): boolean =>
  rollout.restoredRevision !== undefined &&
  startProblemWith(current, "ServersUnschedulable", "CreationRefused") !== undefined &&
  old.map(replicaCounts).every(({ spec, ready, busy }) => spec === 0 || ready + busy === 0);

function withoutReady<T extends Fleet | GameServerSet>(object: T, count: number): T {
  const readyReplicas = Math.max(0, (object.status?.readyReplicas ?? 0) - count);
  return count === 0 ? object : { ...object, status: { ...object.status, readyReplicas } };
}

/**
 * Gives the fleet's one server to `carrier`, or else to the current set, once all other sets' servers are ending. That set then
 * waits for their games to exit (`decidePredecessors`).
 */
function alone({ current, old, health }: RolloutPlan, games: Games, carrier: GameServerSet | undefined): Sizes {
  const chosen = carrier ?? current;
  const others = [...old, ...(current ? [current] : [])].filter((set) => set !== chosen);
  const isEnding = (set: GameServerSet): boolean =>
    set.spec.replicas === 0 && replicaCounts(set).replicas === 0 && !isBehind(set) && !games.inUse.has(set);
  // A game that started before another was allocated has an outdated save, so it must not stay for the next match.
  const stays = replicaCounts(chosen).spec > 0 && !others.some((set) => games.inUse.has(set));
  const size = stays || games.inUse.has(chosen) || others.every(isEnding) ? 1 : 0;
  // If both games run already, as after an upgrade from 0.13.0, stopping the Ready one early would protect no save.
  const overlaps = !carrier && stays && health.available + health.availableInUse === 0;
  const keeps = (set: GameServerSet): boolean => overlaps && set.spec.replicas === 1 && !!set.status?.readyReplicas;
  const sizes = old.map((set) => [set, set === chosen ? size : Number(keeps(set))] as const);
  return { current: carrier ? 0 : size, old: new Map(sizes.filter(([set, wanted]) => set.spec.replicas !== wanted)) };
}

/** Stops the old sets' idle servers, and replaces each once it no longer keeps its place. */
export function recreate({ fleet, current, old }: Omit<ShrinkSnapshot, "fix">, awaited: number): Sizes {
  const vacant = (fleet.spec.replicas ?? 0) - awaited;
  return {
    current: Math.min(replicasLeft(fleet, old), Math.max(replicaCounts(current).spec, vacant)),
    old: new Map(old.filter(({ spec }) => spec.replicas !== 0).map((set) => [set, 0])),
  };
}

/**
 * One step of a rolling update. The total never exceeds replicas plus surge. While old sets still request servers, each
 * step adds at most one surge, unless the fleet `surges`.
 */
export function roll(snapshot: ShrinkSnapshot, keepsOne: boolean): Sizes {
  const { fleet, current, old, surges } = snapshot;
  const left = Math.max(keepsOne ? 1 : 0, replicasLeft(fleet, old));
  const most = Math.max(left, replicasLeft(fleet, old, surges));
  const { spec, replicas } = replicaCounts(current);
  if (old.length > 0 && [...old, current].some(isBehind)) return { current: Math.min(most, spec), old: new Map() };

  const surge = maxSurge(fleet);
  const inOld = old.map(replicaCounts);
  const room = (fleet.spec.replicas ?? 0) + surge - sum(inOld, (each) => Math.max(each.spec, each.replicas));
  const isStepInFlight = spec > replicas;
  const stride = surges ? most : spec + surge;
  const step = inOld.every((each) => each.spec === 0) ? most : isStepInFlight ? spec : stride;
  return { current: Math.max(Math.min(left, spec), Math.min(most, step, room)), old: decideShrink(snapshot) };
}
