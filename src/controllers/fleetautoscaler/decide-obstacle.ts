import type { Fleet } from "#api/agones/fleet/fleet.ts";
import type { FleetAutoscaler } from "#api/autoscaling/fleetautoscaler.ts";
import { actingAutoscaler, activeEntry } from "#rules/fleet/acting-autoscaler.ts";
import type { Finding } from "./decide-status.ts";

/**
 * Why an autoscaler must not scale its fleet, regardless of policy; undefined if it may.
 *
 * @param autoscalers all of the fleet's autoscalers, including this one
 */
export function decideObstacle(
  autoscaler: FleetAutoscaler,
  fleet: Fleet | undefined,
  autoscalers: readonly FleetAutoscaler[],
  now: number,
): Finding | undefined {
  if (!fleet) return { type: "fleetNotFound" };
  if (fleet.metadata.deletionTimestamp) return { type: "fleetBeingDeleted" };
  const acting = actingAutoscaler(autoscalers, now);
  // An inactive policy scales nothing, and its own evaluation says so.
  if (!acting || acting.metadata.uid === autoscaler.metadata.uid || !activeEntry(autoscaler, now)) return undefined;
  return { type: "fleetTaken", by: acting.metadata.name ?? "" };
}
