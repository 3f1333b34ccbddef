/** Moves a rollout to its next stage, and derives the sets' roles and the status from that. */
import type { Fleet, GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { RolloutStatus } from "#api/agones/fleet/fleet-rollout.ts";
import { timeText } from "#api/meta/time.ts";
import { hasTemplateOf, isInCanary, matchesOf } from "#rules/fleet/rollout.ts";
import { safeguardsOf } from "#rules/fleet/safeguards.ts";
import type { Games } from "./decide-alone.ts";
import { abortedByUndo, decideCanary, stepOf, stepTimeLeft } from "./decide-canary.ts";
import { decideHealth, failureOf, type Health, isReopening, type Observation } from "./decide-health.ts";
import { earlierRevisionWith, isRejected } from "./decide-outcomes.ts";
import { decideMakingRoom, lacksRoom } from "./decide-overflow.ts";
import { decideFromZero } from "./decide-reopening.ts";
import type { Revisions } from "./decide-revision.ts";
import { replicaCounts, sum } from "./decide-shrink.ts";
import { blocked, decideSizing, decideStage, describeStage, type Sizing, STAGES } from "./decide-stage.ts";

/** How often a fleet is checked while its decision depends on Pods or players, whose changes cause no pass. */
const POLL_MS = 5000;

export interface RolloutSnapshot {
  readonly fleet: Fleet;
  readonly revisions: Revisions;
  /** Undefined once the rollout is over. */
  readonly observation: Observation | undefined;
  readonly isAutoscaled: boolean;
  /** An autoscaler of the fleet has `spec.behavior`. */
  readonly hasBehavior?: boolean;
  /** Old servers that keep their place while they wait for their players. Like a match, they leave a rollout complete. */
  readonly occupied?: number;
  /** Old servers in use may take the fleet above its replicas, by its surge. */
  readonly surges?: boolean;
  /** Undefined unless the fleet keeps one save, and has an old set. */
  readonly games?: Games | undefined;
  /** Milliseconds since the epoch. */
  readonly now: number;
}

export interface RolloutPlan extends Revisions {
  readonly health: Health;
  readonly sizing: Sizing;
  readonly surges: boolean;
  /** The old sets that are a last resort for new players. */
  readonly rejected: readonly GameServerSet[];
  /** The current set's percentage of allocations, if that is limited. */
  readonly weight: number | undefined;
  /** When time alone can next change the decision. */
  readonly recheckAfterMs: number | undefined;
}

export function decideRollout(input: RolloutSnapshot): RolloutPlan {
  const {
    fleet,
    revisions,
    observation,
    isAutoscaled,
    hasBehavior = false,
    occupied = 0,
    surges = false,
    games,
    now,
  } = input;
  const { current, old, fallback } = revisions;
  const hasFailures = (failureOf(current) ?? observation?.earlyFailure) !== undefined;
  const candidates = observation?.candidates ?? [];
  let rollout: RolloutStatus = { ...revisions.rollout, alone: games && true };
  const fromZero = decideFromZero({ ...revisions, rollout, fleet, hasBehavior, candidates, hasFailures }) || undefined;
  rollout = { ...rollout, fromZero };
  const health = decideHealth(fleet, { ...revisions, rollout }, observation);
  const availableReplicas = health.available + health.availableInUse;
  const { started, probationPassed } = health;
  rollout = { ...rollout, started, ...(fallback && { probationPassed }) };
  if (isUndoHeld(fleet, revisions)) rollout = abortedByUndo(rollout, now);
  else if (fallback && observation) rollout = decideCanary({ fleet, rollout, now, ...observation });

  const outdated = old.map(replicaCounts);
  const needed = Math.max(0, (fleet.spec.replicas ?? 0) - sum(outdated, ({ busy }) => busy) - occupied);
  // In a busy fleet some servers are always starting, so those that have finished a match count too.
  const up = availableReplicas + (observation?.completed ?? 0);
  const stage = decideStage({ ...revisions, fleet, rollout, health, games, needed, up });
  const rules = STAGES[stage];
  const snapshot = { ...revisions, fleet, rollout, health, games, needed, up };

  // A reopening fleet has no old server to replace, so a few stragglers must not bring the old build back.
  const hasReopened = isReopening(fleet, rollout) && probationPassed && 2 * up >= needed;
  if (stage === "Complete" || hasReopened) rollout = withoutFallback(rollout, current);
  // Nothing will try the revision of a fleet that was scaled to zero by hand, so its old set would stay for good.
  if (stage === "Untried" && fallback && !isAutoscaled) rollout = withoutFallback(rollout, undefined);
  // A fallback that is rejected serves again if its replacement fails.
  const spared = rules.isRejected || !rejectsFallback(rollout) ? fallback : undefined;
  const { rejectsBuilds } = safeguardsOf(fleet);
  const rejected = old.filter((set) => rejectsBuilds && isRejected(rollout, set) && set !== spared);
  const sizing = decideSizing(stage, snapshot, rejected);
  const waits = [...health.waits, stepWait(fleet, rollout, now)].filter((ms) => ms > 0);
  const makingRoom = decideMakingRoom({ ...snapshot, sizing }, observation, now);
  const needsRoom = makingRoom ? !makingRoom.done : lacksRoom(fleet, revisions);
  if (isReopening(fleet, rollout) || needsRoom || games || stage === "Straggling") waits.push(POLL_MS);
  const state = describeStage(stage, snapshot);
  return {
    ...revisions,
    health,
    fallback: fallback?.metadata.name === rollout.stableGameServerSet ? fallback : undefined,
    sizing,
    surges,
    rejected,
    weight: rules.isRejected ? 0 : sizing.mode === "Split" ? sizing.percent : undefined,
    recheckAfterMs: waits.length > 0 ? Math.min(...waits) : undefined,
    rollout: {
      ...rollout,
      ...state,
      makingRoom,
      slowSince: state.phase === "Blocked" && !hasFailures ? slowSince(revisions.rollout, now) : undefined,
      observedGeneration: fleet.metadata.generation,
      updatedReplicas: replicaCounts(current).replicas,
      availableReplicas,
      outdatedReplicas: sum(outdated, ({ replicas }) => replicas),
    },
  };
}

/** A rollout that is Blocked by a failure stays so, although a restarted controller has not seen the failure. */
const slowSince = (stored: RolloutStatus, now: number): string | undefined =>
  stored.phase === "Blocked" ? stored.slowSince : timeText(now);

/** True if a pause holds back a return to the fallback or, during a canary, to any stable revision. */
function isUndoHeld(fleet: Fleet, { change, fallback, rollout }: Revisions): boolean {
  if (change !== "Held" || !fallback) return false;
  if (hasTemplateOf(fleet, fallback)) return true;
  return isInCanary(rollout) && earlierRevisionWith(rollout, fleet.spec.template)?.outcome === "Stable";
}

/** True if the fallback's build was undone or has failed in its matches. A canary still needs it for comparison. */
const rejectsFallback = (rollout: RolloutStatus): boolean =>
  rollout.restoredRevision !== undefined ||
  (!!matchesOf(rollout, rollout.stableRevision)?.failing && !isInCanary(rollout));

/** Gives up the fallback. `stable` is the current revision's set if that takes over. */
const withoutFallback = (rollout: RolloutStatus, stable: GameServerSet | undefined): RolloutStatus => ({
  ...rollout,
  probationPassed: undefined,
  stableRevision: stable && rollout.revision,
  stableGameServerSet: stable?.metadata.name,
});

/** Milliseconds until the running canary step has lasted long enough. */
function stepWait({ spec }: Fleet, rollout: RolloutStatus, now: number): number {
  const step = isInCanary(rollout) && !rollout.abort ? stepOf(spec.strategy?.canary, rollout) : undefined;
  return step && rollout.canary?.stepStartTime ? stepTimeLeft(step, rollout.canary, now) : 0;
}

/** Adds the API server's error message, if it rejected a write to one of the fleet's sets. */
export function withRejection(plan: RolloutPlan, rejection: string | undefined): RolloutPlan {
  if (rejection === undefined) return plan;
  const { health, rollout } = plan;
  return {
    ...plan,
    health: { ...health, trouble: rejection },
    rollout: { ...rollout, ...(rollout.phase === "Progressing" && blocked(rejection)) },
  };
}
