/** Moves a rollout through its canary steps, and applies requests to promote or abort. */
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import type { CanaryStatus, CanaryStep, CanaryStrategy, RolloutStatus } from "#api/agones/fleet/fleet-rollout.ts";
import { timeText } from "#api/meta/time.ts";
import { pendingRequest } from "#rules/fleet/rollout.ts";
import { addCounts, decideVerdict, type MatchCounts, NO_MATCHES } from "./decide-verdict.ts";

export interface CanarySnapshot {
  readonly fleet: Fleet;
  readonly rollout: RolloutStatus;
  /** Matches that the stored status does not count yet. */
  readonly ended: MatchCounts;
  /** The new revision's matches that are running, or that ended too recently to be judged. */
  readonly running: number;
  /** Some of those have failed. */
  readonly hasRecentFailures: boolean;
  /** Milliseconds since the epoch. */
  readonly now: number;
}

/** The current step; the last one if steps were removed meanwhile. */
export const stepOf = (
  strategy: CanaryStrategy | null | undefined,
  { canary }: RolloutStatus,
): CanaryStep | undefined => strategy?.steps[canary?.step ?? 0] ?? strategy?.steps.at(-1);

export const isManual = ({ minMatches, minSeconds }: CanaryStep): boolean => !minMatches && !minSeconds;

/** Milliseconds until the step has lasted `minSeconds`. */
export function stepTimeLeft({ minSeconds }: CanaryStep, { stepStartTime }: CanaryStatus, now: number): number {
  if (!minSeconds) return 0;
  // The stored time is rounded down to whole seconds.
  return Math.max(0, (stepStartTime ? Date.parse(stepStartTime) : now) + (minSeconds + 1) * 1000 - now);
}

export function decideCanary(snapshot: CanarySnapshot): RolloutStatus {
  const { fleet, now } = snapshot;
  const strategy = fleet.spec.strategy?.canary;
  let rollout = requested(snapshot) ?? judged(snapshot);
  const { canary, abort, started } = rollout;
  if (!canary || canary.promoted) return rollout;
  const step = stepOf(strategy, rollout);
  if (abort) rollout = { ...rollout, canary: { ...canary, weight: 0 } };
  else if (!step) rollout = { ...rollout, canary: promoted(canary) };
  else {
    const stepStartTime = canary.stepStartTime ?? (started ? timeText(now) : undefined);
    rollout = { ...rollout, canary: { ...NO_MATCHES, stepMatches: 0, ...canary, weight: step.weight, stepStartTime } };
  }
  return rollout;
}

/** An undo that a pause holds back still takes the players off the current revision. No request overrides that. */
export const abortedByUndo = ({ abort, canary, ...rest }: RolloutStatus, now: number): RolloutStatus => ({
  ...rest,
  abort: abort ?? {
    reason: "AbortRequested",
    message: "the template was reverted while the fleet was paused",
    time: timeText(now),
  },
  ...(canary && { canary: canary.promoted ? canary : { ...canary, weight: 0 } }),
});

/** The status after the pending request; undefined if there is none. */
function requested({ fleet, rollout, now }: CanarySnapshot): RolloutStatus | undefined {
  const request = pendingRequest({ ...fleet, status: { rollout } });
  if (!request) return undefined;
  if (request === "abort")
    return {
      ...rollout,
      abort: { reason: "AbortRequested", message: "the rollout was aborted on request", time: timeText(now) },
    };
  const { abort, canary, ...rest } = rollout;
  if (!canary || canary.promoted) return { ...rest, canary };
  // The failures that were overridden must not abort the rollout again.
  const kept = abort ? { ...canary, ...NO_MATCHES } : canary;
  return { ...rest, canary: request === "promote" ? nextStep(fleet, kept) : promoted(kept) };
}

function judged({ fleet, rollout, ended, running, hasRecentFailures, now }: CanarySnapshot): RolloutStatus {
  const strategy = fleet.spec.strategy?.canary;
  const step = stepOf(strategy, rollout);
  if (!rollout.canary || rollout.canary.promoted || rollout.abort || !strategy || !step) return rollout;
  const counts = addCounts(rollout.canary, ended);
  const canary = { ...rollout.canary, ...counts, stepMatches: (rollout.canary.stepMatches ?? 0) + ended.matches };
  const verdict = decideVerdict(counts, running, strategy.maxFailurePercent ?? 0);
  if (verdict === "Failing") {
    const message = `${counts.failures} of ${counts.matches} matches failed on revision ${rollout.revision}, and ${counts.stableFailures} of ${counts.stableMatches} on revision ${rollout.stableRevision}`;
    return { ...rollout, canary, abort: { reason: "MatchesFailed", message, time: timeText(now) } };
  }
  const isDone =
    !isManual(step) && canary.stepMatches >= (step.minMatches ?? 0) && stepTimeLeft(step, canary, now) === 0;
  const advances = isDone && verdict === "Passing" && !hasRecentFailures && rollout.started && !fleet.spec.paused;
  return { ...rollout, canary: advances ? nextStep(fleet, canary) : canary };
}

function nextStep({ spec }: Fleet, canary: CanaryStatus): CanaryStatus {
  const step = (canary.step ?? 0) + 1;
  if (step >= (spec.strategy?.canary?.steps.length ?? 0)) return promoted(canary);
  return { ...canary, step, stepMatches: 0, stepStartTime: undefined };
}

const promoted = (canary: CanaryStatus): CanaryStatus => ({ ...canary, promoted: true, weight: 100 });
