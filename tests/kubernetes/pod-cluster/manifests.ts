/** Manifests for tests of bad days. */
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { applyMergePatch } from "#api/meta/patch/merge-patch.ts";
import { fleet } from "./games.ts";

/** A fleet of the example game, which first runs the JavaScript in `prelude`. Its servers have the label `build`. */
export function fleetWithPrelude(
  name: string,
  replicas: number | null,
  build: string,
  prelude: string,
  spec: JsonObject = {},
): JsonObject {
  const example = fleet(name, 0, spec);
  const [game] = (example as unknown as Fleet).spec.template.spec.template.spec.containers;
  const command = [
    "node",
    `--import=data:text/javascript,${encodeURIComponent(prelude)}`,
    "/app/simple-game-server.mjs",
  ];
  const containers = [{ ...game, command } as unknown as JsonObject];
  const template = { metadata: { labels: { build } }, spec: { template: { spec: { containers } } } };
  return applyMergePatch(example, { spec: { replicas, template } }) as JsonObject;
}

/** It has its fleet's name, and syncs every two seconds. */
export const autoscaler = (fleetName: string, policy: JsonObject): JsonObject => ({
  apiVersion: "autoscaling.agones.dev/v1",
  kind: "FleetAutoscaler",
  metadata: { name: fleetName },
  spec: { fleetName, policy, sync: { type: "FixedInterval", fixedInterval: { seconds: 2 } } },
});
