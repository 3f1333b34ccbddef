/** Stands in for the fleet controller's part of a rollout, on API servers that have no controller. */
import type { Fleet, FleetSpec } from "#api/agones/fleet/fleet.ts";
import type { RolloutStatus } from "#api/agones/fleet/fleet-rollout.ts";
import { FLEETS } from "#api/agones/resources.ts";
import { CONTROLLER_REVISIONS } from "#api/core/resources.ts";
import type { JsonObject } from "#api/meta/json.ts";
import type { Client } from "#kube/client.ts";
import { CHANGE_CAUSE_ANNOTATION } from "#rules/fleet/rollout.ts";

/** Reports the rollout status for the current generation of fleet `arena`. */
export async function reportRollout(client: Client, rollout: RolloutStatus, namespace = "default"): Promise<Fleet> {
  const fleet = await client.get(FLEETS, namespace, "arena");
  const observedGeneration = fleet.metadata.generation;
  return client.updateStatus(FLEETS, { ...fleet, status: { rollout: { observedGeneration, ...rollout } } });
}

/** Records the fleet's template, or another one, as revision `NAME-NUMBER`. */
export async function recordRevision(
  client: Client,
  { metadata, spec }: Fleet,
  revision: number,
  template: FleetSpec["template"] = spec.template,
): Promise<void> {
  const { name = "", namespace, uid = "" } = metadata;
  const cause = metadata.annotations?.[CHANGE_CAUSE_ANNOTATION];
  await client.create(CONTROLLER_REVISIONS, {
    apiVersion: "apps/v1",
    kind: "ControllerRevision",
    metadata: {
      name: `${name}-${revision}`,
      namespace,
      labels: { "agones.dev/fleet": name },
      annotations: cause ? { [CHANGE_CAUSE_ANNOTATION]: cause } : {},
      ownerReferences: [{ apiVersion: "agones.dev/v1", kind: "Fleet", name, uid, controller: true }],
    },
    revision,
    data: { spec: { template: template as unknown as JsonObject } },
  });
}
