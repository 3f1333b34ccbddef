import type { FleetAutoscaler } from "#api/autoscaling/fleetautoscaler.ts";
import type { ChainEntry, FleetAutoscalerPolicy, SchedulePolicy } from "#api/autoscaling/policy.ts";
import { isActive } from "#api/autoscaling/schedule.ts";
import { anyOf, byAge, byName } from "#api/meta/object-order.ts";

/**
 * The autoscaler that scales a fleet: the oldest whose policy applies now, or else the oldest. Only one acts, so that they
 * do not fight. `now` is in milliseconds since the epoch.
 */
export function actingAutoscaler(autoscalers: readonly FleetAutoscaler[], now: number): FleetAutoscaler | undefined {
  const living = autoscalers.filter(({ metadata }) => !metadata.deletionTimestamp).toSorted(anyOf(byAge, byName));
  return (living.length > 1 && living.find((each) => activeEntry(each, now))) || living[0];
}

/** The policy, or the first entry of its chain, that is not an inactive schedule. */
export function activeEntry(
  { spec: { policy } }: FleetAutoscaler,
  now: number,
): FleetAutoscalerPolicy | ChainEntry | undefined {
  const entries = policy.type === "Chain" ? (policy.chain ?? []).flatMap((entry) => entry ?? []) : [policy];
  return entries.find(({ type, schedule }) => type !== "Schedule" || (schedule && applies(schedule, now)));
}

function applies(schedule: SchedulePolicy, now: number): boolean {
  try {
    return isActive(schedule, now);
  } catch {
    // An invalid schedule scales nothing. Its autoscaler reports the error.
    return false;
  }
}
