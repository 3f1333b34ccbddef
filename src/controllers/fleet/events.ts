import type { FleetStatus } from "#api/agones/fleet/fleet.ts";
import { changedConditions } from "#api/meta/conditions.ts";
import { describeMatches, matchesOf } from "#rules/fleet/rollout.ts";

export interface FleetEvent {
  readonly type: "Normal" | "Warning";
  readonly reason: string;
  readonly message: string;
}

/** Condition reasons that are also recorded as events. */
const EVENT_REASONS: ReadonlySet<string> = new Set([
  "Stalled",
  "NewServersNotReady",
  "ServersInUse",
  "ReplacementNotReady",
]);

/** The events for a change of a fleet's status: for a new problem, a turn of a canary, and failing matches. */
export function eventsFor(before: FleetStatus | undefined, after: FleetStatus): readonly FleetEvent[] {
  return [problemEvent(before, after), canaryEvent(before, after), matchesEvent(before, after)].filter(
    (event) => event !== undefined,
  );
}

function problemEvent(before: FleetStatus | undefined, after: FleetStatus): FleetEvent | undefined {
  const changed = changedConditions(before?.conditions, after.conditions ?? [], EVENT_REASONS);
  // The RolloutBlocked message already includes the same information.
  const problem = changed.find(({ type }) => type === "RolloutBlocked") ?? changed[0];
  return (
    problem && {
      type: problem.reason === "ServersInUse" ? "Normal" : "Warning",
      reason: problem.type === "RolloutBlocked" ? problem.type : problem.reason,
      message: problem.message,
    }
  );
}

function canaryEvent(before: FleetStatus | undefined, { rollout = {} }: FleetStatus): FleetEvent | undefined {
  const { revision, stableRevision, abort, canary } = rollout;
  const old = before?.rollout?.revision === revision ? before?.rollout : undefined;
  if (abort) {
    const message = `Returning to revision ${stableRevision}: ${abort.message}`;
    return old?.abort ? undefined : { type: "Warning", reason: "RolloutAborted", message };
  }
  if (!canary || (old?.canary?.step === canary.step && old?.canary?.promoted === canary.promoted)) return undefined;
  if (canary.promoted) return { type: "Normal", reason: "CanaryPromoted", message: `Rolling out revision ${revision}` };
  const message = `Sending ${canary.weight}% of allocations to revision ${revision}`;
  return { type: "Normal", reason: "CanaryStep", message };
}

function matchesEvent(before: FleetStatus | undefined, { rollout = {} }: FleetStatus): FleetEvent | undefined {
  const { revision, matches } = rollout;
  if (!matches?.failing || matchesOf(before?.rollout ?? {}, revision)?.failing) return undefined;
  return { type: "Warning", reason: "MatchesFailing", message: `Revision ${revision} ${describeMatches(matches)}` };
}
