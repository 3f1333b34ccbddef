/**
 * Decides when a rollout lets the fallback's matches overflow. A set marks the matches that exceed its replicas. The marks
 * tell games to finish and cannot be taken back, so they normally wait until the new build has passed its probation.
 */
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import type { RolloutStatus } from "#api/agones/fleet/fleet-rollout.ts";
import { timeText } from "#api/meta/time.ts";
import { lacksNodes } from "#rules/fleet/diagnose.ts";
import type { Sizes } from "./decide-carry.ts";
import { failureOf, type Health, isBehind, type Observation, RESCHEDULE_MS } from "./decide-health.ts";
import type { Revisions } from "./decide-revision.ts";
import { maxUnavailable, replicaCounts } from "./decide-shrink.ts";
import type { Sizing } from "./decide-stage.ts";

interface OverflowSnapshot extends Pick<Revisions, "current" | "fallback" | "rollout"> {
  readonly fleet: Fleet;
  readonly health: Health;
  readonly sizing: Sizing;
}

/** Longer than an autoscaler's default interval, so that a buffer that is briefly empty is not taken for a full cluster. */
const FULL_AFTER_MS = 45_000;

/** True if new servers fit on no node, and the fallback has no idle servers to spare with which to make room. */
export function lacksRoom({ spec }: Fleet, { current, fallback }: Pick<Revisions, "current" | "fallback">): boolean {
  const { busy } = replicaCounts(fallback);
  const idle = (spec.replicas ?? 0) - busy;
  if (!fallback?.spec.allocationOverflow || !lacksNodes(current) || busy === 0 || idle < 0) return false;
  return idle <= 1 || lacksNodes(fallback);
}

/**
 * The next value of `status.rollout.makingRoom`. On a full cluster, no new server can start until a match ends, and a match
 * may wait for its mark. So the fallback gives up `maxUnavailable` servers, once for each revision.
 */
export function decideMakingRoom(
  snapshot: OverflowSnapshot,
  observation: Observation | undefined,
  now: number,
): RolloutStatus["makingRoom"] {
  const { fleet, current, fallback, rollout, health, sizing } = snapshot;
  if (!observation || !fallback?.spec.allocationOverflow || health.probationPassed) return undefined;
  const { ready, busy, replicas, shutdown } = replicaCounts(fallback);
  const { isPlaced, earlyFailure, lacksRoomFor, hasNewNode } = observation;
  const isWaiting = sizing.mode === "Trial" && !isPlaced && !failureOf(current) && !earlyFailure;
  const fleetReplicas = fleet.spec.replicas ?? 0;
  const stored = rollout.makingRoom;
  if (stored) {
    const hadItsChance = hasNewNode || now - Date.parse(stored.freedTime ?? "") >= RESCHEDULE_MS;
    if (stored.done || !isWaiting || hadItsChance) return { ...stored, done: true };
    return {
      ...(replicas + shutdown <= stored.stableReplicas && { freedTime: timeText(now) }),
      ...stored,
      // Old servers that wait for a node would compete for the freed room.
      ...(lacksNodes(fallback) && { fleetReplicas }),
    };
  }
  if (!isWaiting || lacksRoomFor < FULL_AFTER_MS || isBehind(fallback) || health.isEvacuating) return undefined;
  // A fallback that still has its idle server may be on a cluster with room, so it asks no match to finish.
  const hasIdle = fleetReplicas > busy && !lacksNodes(fallback);
  const stableReplicas = hasIdle ? busy : Math.max(0, ready + busy - maxUnavailable(fleet, ready + busy));
  return { fleetReplicas, stableReplicas };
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
