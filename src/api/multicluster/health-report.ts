/** `ClusterHealthReport` of stadion.dev/v1: what one allocating process knows about the clusters of a namespace's policies. */
import type { Static } from "typebox";
import * as Type from "typebox";
import { customResource, customResourceDefinition, objectSchema } from "../agones/schema/definition.ts";
import { ArrayOf, Int32, OneOf } from "../agones/schema/schema.ts";
import type { CustomResourceDefinition } from "../core/custom-resource-definition.ts";
import type { KubeObject } from "../meta/object.ts";

/** From best to worst. */
export const CLUSTER_STATES = ["Healthy", "Unknown", "Recovering", "Down", "Misconfigured"] as const;

const ClusterHealth = Type.Object({
  policy: Type.String({ description: "The name of the GameServerAllocationPolicy." }),
  state: OneOf(CLUSTER_STATES, { description: "Requests skip a cluster that is Down or Misconfigured." }),
  roundTripMs: Type.Optional(Int32({ description: "The duration of the last probe, if it passed." })),
  lastError: Type.Optional(Type.String({ description: "The last failure of a probe, a call or the Secret." })),
  lastErrorTime: Type.Optional(Type.String({ format: "date-time", description: "When it happened." })),
});
export type ClusterHealth = Readonly<Static<typeof ClusterHealth>>;
export type ClusterState = ClusterHealth["state"];

const Spec = Type.Object({ clusters: ArrayOf(ClusterHealth, { description: "One entry for each policy." }) });

export interface ClusterHealthReport extends KubeObject {
  readonly spec: Readonly<Static<typeof Spec>>;
}

const NAMES = { group: "stadion.dev", kind: "ClusterHealthReport", plural: "clusterhealthreports" };

export const CLUSTERHEALTHREPORTS = customResource<ClusterHealthReport>({ ...NAMES, version: "v1" }, Spec);

export function clusterHealthReportDefinition(): CustomResourceDefinition {
  const description = "The health of the clusters that policies name, as one process sees it. Managed by Stadion.";
  return customResourceDefinition(
    { ...NAMES, shortNames: ["gschr"] },
    { schema: { openAPIV3Schema: objectSchema(description, { spec: Spec }, ["spec"]) } },
  );
}
