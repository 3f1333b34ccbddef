import assert from "node:assert/strict";
import type { JsonObject } from "#api/meta/json.ts";
import { retry } from "#tests/kubernetes/pod-cluster/commands.ts";
import { kubectl } from "#tests/kubernetes/pod-cluster/node-sdk.ts";
import type { Sandbox } from "#tests/kubernetes/pod-cluster/sandbox.ts";

export async function removeFleets(sandbox: Sandbox): Promise<void> {
  await kubectl(sandbox, ["delete", "fleets", "--all"]);
  await retry(async () => assert.equal(await kubectl(sandbox, ["get", "pods", "--output=name"]), ""));
}

/** Replaces the cluster's fleets with this one, and returns the milliseconds from its creation until all its servers are Ready. */
export async function timeToReady(sandbox: Sandbox, fleet: JsonObject): Promise<number> {
  await removeFleets(sandbox);
  const started = performance.now();
  await kubectl(sandbox, ["create", "--filename=-"], fleet);
  const ready = `--for=jsonpath={.status.readyReplicas}=${(fleet.spec as JsonObject).replicas}`;
  await kubectl(sandbox, ["wait", "fleets", "--all", ready, "--timeout=600s"]);
  return performance.now() - started;
}
