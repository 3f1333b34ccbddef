/**
 * A fleet that was scaled to zero reopens with its current template alone, because the old build may no longer suit its
 * backend or its clients. The old build returns only if the new one does not work. A revision that starts alone is judged in
 * the same way.
 */
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import { FIRST_START_MS, firstStartMs, isInCanary } from "#rules/fleet/rollout.ts";
import type { Candidate } from "./decide-health.ts";
import type { Revisions } from "./decide-revision.ts";

/** The limit once most servers have failed or cannot be pulled. The kubelet repeats a pull within it. */
const DOUBTFUL_START_MS = 30_000;

interface ReopeningSnapshot extends Pick<Revisions, "current" | "fallback" | "rollout"> {
  readonly fleet: Fleet;
  /** The fleet's autoscaler has `spec.behavior`. Such a fleet can be at zero just because nobody is playing. */
  readonly hasBehavior: boolean;
  readonly candidates: readonly Candidate[];
  readonly hasFailures: boolean;
}

/** The next value of `status.rollout.fromZero`. */
export function decideFromZero(snapshot: ReopeningSnapshot): boolean {
  const { fleet, current, fallback, rollout, hasBehavior } = snapshot;
  const { replicas, strategy, paused } = fleet.spec;
  if ((hasBehavior && !rollout.alone) || strategy?.canary || isInCanary(rollout)) return false;
  if (!replicas) return true;
  const isHalted = paused || rollout.abort !== undefined || rollout.phase === "Blocked";
  if (rollout.alone && fallback && !current?.spec.replicas) return !isHalted;
  return !!rollout.fromZero && fallback?.spec.replicas === 0 && !isHalted && mayWork(snapshot);
}

/** True while half of the candidates are up or have time left. A few failures prove nothing, because a bad node also causes them. */
function mayWork({ fleet, candidates, hasFailures }: ReopeningSnapshot): boolean {
  if (candidates.every(({ state }) => state === "Failed")) return !hasFailures;
  // Without a node, a server has shown nothing, and `maxStartingSeconds` does not apply.
  const placed = candidates.filter(({ state }) => state !== "Unscheduled");
  if (placed.length === 0) return candidates.every(({ ageMs }) => ageMs < FIRST_START_MS);
  const startMs = firstStartMs(fleet);
  const viable = placed.filter(({ state, ageMs }) => state === "Up" || (state === "Starting" && ageMs < startMs));
  return 2 * viable.length >= placed.length || candidates.every(({ ageMs }) => ageMs < DOUBTFUL_START_MS);
}
