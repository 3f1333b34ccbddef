/** Matches on a cluster with the stand-ins for GKE and AKS. */
import { expect, onTestFinished, test } from "vitest";
import { CHART } from "../../../tools/chart/files.ts";
import { DEFAULT_TAG } from "../../../tools/images/images.ts";
import { PodCluster, RELEASE, TEST_VALUES } from "../pod-cluster/cluster.ts";
import { retry } from "../pod-cluster/commands.ts";
import { assertPlaying, mtlsAllocator, startMatch, untilReady } from "../pod-cluster/games.ts";
import { releasedChart } from "../pod-cluster/last-release.ts";
import { addGkeGuardrails, applyObjects, GKE_API_GROUP, type Kubectl, runAksEnforcer } from "../rig/clouds.ts";

test.each([
  { from: "the chart", clouds: "GKE and AKS", chart: CHART },
  { from: "the last release's chart", clouds: "AKS", chart: releasedChart() },
])("on $clouds, two upgrades from $from and a rollback end no match and replace no Pod", async ({ clouds, chart }) => {
  const cluster = await PodCluster.connect();
  const kubectl: Kubectl = (args, input) => cluster.run(["kubectl", ...args], input);
  const pods = async (): Promise<{ uid: string; managedFields?: unknown }[]> => {
    const { items } = JSON.parse(await kubectl(["get", "pods", "--show-managed-fields", "--output=json"]));
    return items.map(({ metadata: { uid, managedFields } }: { metadata: Record<string, unknown> }) => ({
      uid,
      managedFields,
    }));
  };
  await cluster.reset();
  onTestFinished(() => cluster.reset());
  if (clouds.includes("GKE")) {
    await applyObjects(kubectl, GKE_API_GROUP);
    await addGkeGuardrails(kubectl);
  }
  const flags = ["--create-namespace", `--values=${TEST_VALUES}`, `--set=agones.image.tag=${DEFAULT_TAG}`];
  await cluster.helm("install", RELEASE, chart, ...flags);
  await cluster.untilServing();
  await runAksEnforcer(kubectl);
  const matches = [await startMatch(cluster, "arena", 4)];
  await untilReady(cluster, "arena", 3);
  const before = await pods();
  const allocate = await mtlsAllocator(cluster);

  for (const args of [
    ["upgrade", RELEASE, CHART, "--reuse-values", "--set=agones.extensions.logLevel=debug"],
    ["upgrade", RELEASE, CHART, "--reset-then-reuse-values", "--set=agones.controller.logLevel=debug"],
    ["rollback", RELEASE],
  ]) {
    await cluster.helm(...args);
    await runAksEnforcer(kubectl);
    await cluster.untilServing();
    matches.push(await retry(() => allocate("arena")));
    for (const match of matches) await assertPlaying(cluster, match);
  }
  expect(await pods()).toEqual(before);

  // The Pod webhook still works with the selector that AKS gave it.
  await startMatch(cluster, "duel", 1);
  expect((await pods()).map(({ managedFields }) => managedFields)).toEqual(Array(5).fill(undefined));
});
