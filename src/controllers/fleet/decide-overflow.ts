/**
 * Decides when a rollout lets the fallback's matches overflow. A set marks the matches that exceed its replicas. The marks
 * tell games to finish and cannot be taken back, so they normally wait until the new build has passed its probation.
 */
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import type { RolloutStatus } from "#api/agones/fleet/fleet-rollout.ts";
import { timeText } from "#api/meta/time.ts";
import { lacksNodes } from "#rules/fleet/diagnose.ts";
import type { Sizes } from "./decide-carry.ts";
import { type Health, isBehind, RESCHEDULE_MS } from "./decide-health.ts";
import type { Revisions } from "./decide-revision.ts";
import { maxUnavailable, replicaCounts } from "./decide-shrink.ts";
import type { Sizing } from "./decide-stage.ts";

interface OverflowSnapshot extends Pick<Revisions, "current" | "fallback" | "rollout"> {
  readonly fleet: Fleet;
  readonly health: Health;
  readonly sizing: Sizing;
}

/**
 * The next value of `status.rollout.makingRoom`. On a full cluster, no new server can start until a match ends, and a match
 * may wait for its mark. So the fallback gives up `maxUnavailable` servers, once for each revision.
 *
 * @param isUntried no server of the current revision has a node, and none has failed
 */
export function decideMakingRoom(
  snapshot: OverflowSnapshot,
  isUntried: boolean,
  now: number,
): RolloutStatus["makingRoom"] {
  const { fleet, current, fallback, rollout, health, sizing } = snapshot;
  if (!fallback?.spec.allocationOverflow || health.probationPassed) return undefined;
  const { ready, busy, replicas, shutdown } = replicaCounts(fallback);
  const isWaiting = sizing.mode === "Trial" && isUntried;
  const stored = rollout.makingRoom;
  if (stored) {
    // Until then, the fallback would compete for the room that it has freed.
    if (!isWaiting || now - Date.parse(stored.freedTime ?? "") >= RESCHEDULE_MS) return { ...stored, done: true };
    return stored.done || replicas + shutdown > stored.stableReplicas
      ? stored
      : { freedTime: timeText(now), ...stored };
  }

  const fleetReplicas = fleet.spec.replicas ?? 0;
  if (!isWaiting || !lacksNodes(current) || isBehind(fallback) || busy === 0 || busy > fleetReplicas) return undefined;
  // A fallback with idle servers to spare makes room with those.
  if (fleetReplicas - busy > 1 && !lacksNodes(fallback)) return undefined;
  if (health.isEvacuating) return undefined;
  return { fleetReplicas, stableReplicas: Math.max(0, ready + busy - maxUnavailable(fleet, ready + busy)) };
}

/** Adjusts the fallback's size, so that the right number of its matches overflow. */
export function withOverflow(sizes: Sizes, snapshot: OverflowSnapshot): Sizes {
  const { fallback } = snapshot;
  if (!fallback?.spec.allocationOverflow) return sizes;
  const target = fallbackSize(snapshot, sizes.old.get(fallback) ?? fallback.spec.replicas);
  const old = new Map(sizes.old).set(fallback, target);
  if (target === fallback.spec.replicas) old.delete(fallback);
  return { ...sizes, old };
}

function fallbackSize({ fleet, fallback, rollout, health, sizing }: OverflowSnapshot, planned: number): number {
  const { spec, ready, busy } = replicaCounts(fallback);
  const desired = fleet.spec.replicas ?? 0;
  if (health.probationPassed) {
    const needsRoom = sizing.mode === "Trial" && health.shortage && !health.trouble && !health.isEvacuating;
    return needsRoom && ready === 0 ? 0 : planned;
  }
  const unmarked = Math.max(planned, Math.min(spec, busy, desired));
  const { makingRoom } = rollout;
  if (!makingRoom || makingRoom.done) return unmarked;
  // The fallback still follows rising demand, because the new template may fit on no node at all.
  return Math.min(unmarked, makingRoom.stableReplicas + Math.max(0, desired - makingRoom.fleetReplicas));
}
