/** What `waitForFleet()` waits for. It is usually called right after `apply()`, before the controllers have acted. */
import { FLEET_LABEL, GAMESERVERSET_LABEL } from "#api/agones/constants.ts";
import { FLEETS, GAMESERVERSETS } from "#api/agones/resources.ts";
import type { FleetAutoscaler } from "#api/autoscaling/fleetautoscaler.ts";
import { FLEETAUTOSCALERS } from "#api/autoscaling/resources.ts";
import { conditionOf } from "#api/meta/conditions.ts";
import type { Client } from "#kube/client.ts";
import type { FleetTarget } from "#operations/fleet-wait/options.ts";
import { hasTemplateOf } from "#rules/fleet/rollout.ts";

export async function readFleetTarget(client: Client, namespace: string, name: string): Promise<FleetTarget> {
  const [fleet, sets, autoscalers] = await Promise.all([
    client.get(FLEETS, namespace, name),
    client.list(GAMESERVERSETS, { namespace, labelSelector: `${FLEET_LABEL}=${name}` }),
    client.list(FLEETAUTOSCALERS, { namespace }),
  ]);
  const current = sets.items.filter((set) => hasTemplateOf(fleet, set));
  const undecided = autoscalers.items.find((each) => each.spec.fleetName === name && !hasEvaluated(each));
  return {
    isCurrent: ({ metadata }) => current.some((set) => set.metadata.name === metadata.labels?.[GAMESERVERSET_LABEL]),
    pending: undecided && `autoscaler ${undecided.metadata.name} has not run yet`,
  };
}

/** An autoscaler writes its status after it has scaled the fleet. */
function hasEvaluated({ metadata, status }: FleetAutoscaler): boolean {
  const able = conditionOf(status?.conditions, "AbleToScale");
  return able !== undefined && able.observedGeneration === metadata.generation && able.reason !== "FleetNotFound";
}
