/** The chart as `helm template` renders it without a cluster. The extensions must then find their limit on waiting allocations. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { parseAllDocuments } from "yaml";
import { eventually } from "#tests/process-harness/eventually.ts";
import { MANIFESTS } from "../../tools/chart/files.ts";
import { KUBERNETES_VERSION } from "../../tools/kubernetes-tools.ts";
import { Account } from "./rig/account.ts";
import { gkeVersionFlag } from "./rig/clouds.ts";
import { FEWER_PLUGINS } from "./rig/control-plane.ts";
import { ALLOCATIONS_PATH } from "./rig/installation.ts";
import { FLEET_SELECTOR } from "./rig/objects.ts";
import type { Shortage } from "./rig/shortage.ts";
import { expectBurstToBeServed, openShortage } from "./rig/shortage-case.ts";

const FLOW_CONTROL = parseAllDocuments(readFileSync(join(MANIFESTS, "flow-control", "stadion.yaml"), "utf8"))
  .map((document) => document.toJS())
  .filter(({ apiVersion }) => apiVersion.startsWith("flowcontrol."));

const upgraded = await openShortage({ helmFlags: [], existing: FLOW_CONTROL });
const gke = await openShortage({
  helmFlags: [],
  apiServerFlags: [...FEWER_PLUGINS, gkeVersionFlag(KUBERNETES_VERSION)],
});

/** Sends 40 waiting requests for one empty fleet, and counts those that are held until their wait ends. */
async function held({ installation }: Shortage): Promise<number> {
  // A new connection, because the API server closes idle ones.
  using matchmaker = new Account(await installation.accountKubeconfig("default", "matchmaker"));
  const body = { spec: { selectors: [{ matchLabels: FLEET_SELECTOR }], waitSeconds: 8 } };
  const replies = await Promise.all(Array.from({ length: 40 }, () => matchmaker.send("POST", ALLOCATIONS_PATH, body)));
  return replies.filter(({ status }) => status === 201).length;
}

test("the levels of an earlier release keep their limit, until they are removed", async () => {
  // One fleet gets four fifths of a replica's limit. The requests may all reach one replica, or both.
  expect(await held(upgraded)).toBe(40);
  const level = "/apis/flowcontrol.apiserver.k8s.io/v1/prioritylevelconfigurations/stadion-allocations";
  await upgraded.installation.client.raw("DELETE", level);
  await eventually(async () => expect(await held(upgraded)).toBeLessThanOrEqual(32), { within: 90_000 });
  expect(await held(upgraded)).toBeGreaterThanOrEqual(16);
}, 180_000);

test("GKE keeps the lowest limit", async () => {
  const count = await held(gke);
  expect(count).toBeGreaterThan(0);
  expect(count).toBeLessThanOrEqual(8);
});

test("without the levels, 50 concurrent allocations all succeed", async () => {
  for (const shortage of [upgraded, gke]) await expectBurstToBeServed(shortage);
}, 180_000);
