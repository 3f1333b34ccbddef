/** How long a new revision's servers must stay up before the last working revision is given up. */
import { defaultHealth } from "#api/agones/defaults.ts";
import type { Fleet, GameServerSet } from "#api/agones/fleet/fleet.ts";
import { STUCK_MS } from "../gameserverset/decide-conditions.ts";

export const MIN_PROBATION_MS = 10_000;
/** Tools written for Agones wait only a few minutes for the old set to be deleted. */
const MAX_PROBATION_MS = 120_000;
/** Time for a failed health check to reach the controller. */
const REPORT_MS = 5000;

export const minReadyMs = ({ spec }: Fleet): number => (spec.minReadySeconds ?? 0) * 1000;

/** The time after Ready by which a server that never calls Health is Unhealthy, within the limits above. */
export function healthCheckMs(set: GameServerSet | undefined): number {
  const health = defaultHealth(set?.spec.template.spec.health ?? {});
  if (health.disabled) return MIN_PROBATION_MS;
  const { initialDelaySeconds = 0, periodSeconds = 0, failureThreshold = 0 } = health;
  // The first check can come one period after the initial delay.
  const seconds = initialDelaySeconds + periodSeconds * (failureThreshold + 1);
  return Math.min(MAX_PROBATION_MS, Math.max(MIN_PROBATION_MS, seconds * 1000 + REPORT_MS));
}

export const probationMs = (fleet: Fleet, set: GameServerSet | undefined): number =>
  Math.max(healthCheckMs(set), minReadyMs(fleet));

/**
 * Whether the stored status says that the current revision, whose set is `set`, has passed. Stadion 0.2 did not store this,
 * so its status is judged by the signs that it has. `now` is in milliseconds since the epoch.
 */
export function hasPassedProbation(fleet: Fleet, set: GameServerSet | undefined, now: number): boolean {
  const { probationPassed, availableReplicas, phase, canary } = fleet.status?.rollout ?? {};
  if (probationPassed !== undefined || !availableReplicas) return !!probationPassed;
  // A Blocked rollout counts only servers that have passed, and any other would have been Blocked by this age.
  const isOld = now - Date.parse(set?.metadata.creationTimestamp ?? "") >= STUCK_MS + probationMs(fleet, set);
  return phase === "Blocked" || !!canary?.promoted || isOld;
}
