/** Relates fleets and their autoscalers. */
import type { FleetAutoscaler } from "#api/autoscaling/fleetautoscaler.ts";
import { FLEETAUTOSCALERS } from "#api/autoscaling/resources.ts";
import type { KubeObject } from "#api/meta/object.ts";
import type { Reader } from "#kube/client.ts";

type Named = Pick<KubeObject, "metadata">;

export const scales = (autoscaler: FleetAutoscaler, { metadata }: Named): boolean =>
  !autoscaler.metadata.deletionTimestamp &&
  autoscaler.metadata.namespace === metadata.namespace &&
  autoscaler.spec.fleetName === metadata.name;

/** The autoscalers of each fleet, with one request for each namespace. */
export async function autoscalersOf<T extends Named>(
  client: Reader,
  fleets: readonly T[],
): Promise<ReadonlyMap<T, readonly FleetAutoscaler[]>> {
  const found = new Map<T, readonly FleetAutoscaler[]>();
  for (const [namespace, its] of Map.groupBy(fleets, ({ metadata }) => metadata.namespace)) {
    const { items } = await client.list(FLEETAUTOSCALERS, { namespace });
    for (const fleet of its)
      found.set(
        fleet,
        items.filter((autoscaler) => scales(autoscaler, fleet)),
      );
  }
  return found;
}
