/** The chart as `helm template` renders it without a cluster. The extensions must then find their limit on waiting allocations. */
import { expect, test } from "vitest";
import { kubernetesVersion } from "../../tools/kubernetes-tools.ts";
import { Account } from "./rig/account.ts";
import { gkeVersionFlag } from "./rig/clouds.ts";
import { FEWER_PLUGINS } from "./rig/control-plane.ts";
import { ALLOCATIONS_PATH } from "./rig/installation.ts";
import { FLEET_SELECTOR } from "./rig/objects.ts";
import type { Shortage } from "./rig/shortage.ts";
import { expectBurstToBeServed, openShortage } from "./rig/shortage-case.ts";

const unknown = await openShortage({ helmFlags: [] });
const enabled = await openShortage({ helmFlags: [], settings: ["stadion.flowControl.enabled=true"] });
const gke = await openShortage({
  helmFlags: [],
  apiServerFlags: [...FEWER_PLUGINS, gkeVersionFlag(kubernetesVersion())],
});

/** Sends 40 waiting requests for one empty fleet, and counts those that are held until their wait ends. */
async function held({ installation }: Shortage): Promise<number> {
  // A new connection, because the API server closes idle ones.
  using matchmaker = new Account(await installation.accountKubeconfig("default", "matchmaker"));
  const body = { spec: { selectors: [{ matchLabels: FLEET_SELECTOR }], waitSeconds: 8 } };
  const replies = await Promise.all(Array.from({ length: 40 }, () => matchmaker.send("POST", ALLOCATIONS_PATH, body)));
  return replies.filter(({ status }) => status === 201).length;
}

test("outside GKE, the limit rises to that of a cluster without the levels", async () => {
  // One fleet gets four fifths of a replica's limit. The requests may all reach one replica, or both.
  const count = await held(unknown);
  expect(count).toBeGreaterThanOrEqual(16);
  expect(count).toBeLessThanOrEqual(32);
});

test("enabling the levels gives the highest limit", async () => {
  expect(await held(enabled)).toBe(40);
});

test("GKE keeps the lowest limit", async () => {
  const count = await held(gke);
  expect(count).toBeGreaterThan(0);
  expect(count).toBeLessThanOrEqual(8);
});

test("without the levels, 50 concurrent allocations all succeed", async () => {
  for (const shortage of [unknown, gke]) await expectBurstToBeServed(shortage);
}, 180_000);
