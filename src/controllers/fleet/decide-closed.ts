/**
 * Decides which sets start no more matches. A set deletes a surplus server that returns to Ready, but a waiting request is
 * quicker, so under steady demand that server would never go.
 */
import type { GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { RolloutPlan } from "./decide-rollout.ts";
import { replicaCounts } from "./decide-shrink.ts";

/** True if no allocation may take a Ready server of `set`, whose size is to be `replicas`. */
export function isClosed(plan: RolloutPlan, set: GameServerSet, replicas: number): boolean {
  const { current, fallback, rollout, health } = plan;
  // An empty current set stays open, so that a fleet that grows from zero does not depend on the allocators' watch of sets.
  if (set === current) return replicas === 0 && replicaCounts(set).replicas > 0;
  // The stable revision serves during the probation, unless the new game waits for its exit.
  if (set === fallback && !health.probationPassed && !rollout.alone) return false;
  // Without RollingUpdateFix or safeguards, a set that only finishes its matches keeps some replicas.
  return replicas === 0 || rollout.phase === "Complete";
}
