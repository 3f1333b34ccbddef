import { expect, test, vi } from "vitest";
import { EVENTS, SECRETS } from "#api/core/resources.ts";
import { GAMESERVERALLOCATIONPOLICIES } from "#api/multicluster/gameserverallocationpolicy.ts";
import { CLUSTERHEALTHREPORTS } from "#api/multicluster/health-report.ts";
import type { Client } from "#kube/client.ts";
import { withFaults } from "#kube/testing/fault-injection.ts";
import { openFakeClusters, policyOf } from "#tests/controller-harness/fake-clusters.ts";
import { withoutWatchOf } from "#tests/controller-harness/late-cache.ts";
import { decideProbed, MAX_PROBED_ENDPOINTS } from "./decide-probed.ts";

async function reportsOf(client: Client): Promise<Record<string, unknown>> {
  const { items } = await client.list(CLUSTERHEALTHREPORTS);
  return Object.fromEntries(items.map(({ metadata, spec }) => [metadata.name, spec.clusters]));
}

const eventsOf = async (client: Client): Promise<string[]> =>
  (await client.list(EVENTS)).items.map((each) => `${each.involvedObject.name} ${each.type} ${each.reason}`);

function recording(requests: string[]): (client: Client) => Client {
  return (client) => withFaults(client, ({ verb, resource }) => void requests.push(`${verb} ${resource}`));
}

test("without policies there are no requests, and deleting the last policy removes its traces", async () => {
  const requests: string[] = [];
  const { clock, client, endpoint, registry, send } = await openFakeClusters([], recording(requests));
  requests.length = 0;
  await clock.advance(120_000);
  expect(requests).toEqual([]);

  await client.create(GAMESERVERALLOCATIONPOLICIES, policyOf("near", 1));
  await clock.advance(2000);
  await send();
  expect(await registry.metrics()).toContain('cluster_region="near",result="Allocated"} 1');
  await client.delete(GAMESERVERALLOCATIONPOLICIES, "default", "near");
  await clock.advance(2000);
  expect([await reportsOf(client), await registry.metrics()]).toEqual([{}, expect.not.stringContaining("near")]);
  requests.length = endpoint("near").probes = 0;
  await clock.advance(120_000);
  expect([requests, endpoint("near").probes]).toEqual([[], 0]);
});

test("a healthy cluster costs a probe each second, and two writes and reads a minute", async () => {
  const requests: string[] = [];
  const { clock, endpoint } = await openFakeClusters(["near"], recording(requests));
  await clock.advance(1000);
  requests.length = endpoint("near").probes = 0;
  await clock.advance(60_000);
  expect(endpoint("near").probes).toBe(60);
  expect(requests.sort()).toEqual(["list secrets", "list secrets", ...Array(2).fill("patch clusterhealthreports")]);
});

test("an outage shows in the report, the metrics and the policy's events", async () => {
  const { clock, client, endpoint, registry, send } = await openFakeClusters(["near", "far"]);
  const metric = async (name: string) =>
    (await registry.getSingleMetric(name)?.get())?.values.map(({ labels, value }) => [
      labels.policy,
      labels.result,
      value,
    ]);
  endpoint("near").behavior = "refusing";
  await clock.advance(4000);
  await send();
  expect(await reportsOf(client)).toEqual({
    first: [
      { policy: "near", state: "Down", lastError: "cannot connect to near", lastErrorTime: expect.any(String) },
      { policy: "far", state: "Healthy", roundTripMs: 20 },
    ],
  });
  expect(await metric("stadion_cluster_healthy")).toEqual([
    ["near", undefined, 0],
    ["far", undefined, 1],
  ]);
  expect(await metric("stadion_cluster_weight")).toEqual([
    ["near", undefined, 1],
    ["far", undefined, 1],
  ]);
  expect(await metric("stadion_cluster_round_trip_seconds")).toEqual([["far", undefined, 0.02]]);
  expect(await metric("stadion_cluster_requests_total")).toEqual([
    ["near", "Down", 1],
    ["far", "Allocated", 1],
  ]);
  await clock.advance(60_000);
  endpoint("near").behavior = "working";
  await clock.advance(10_000);
  expect(await eventsOf(client)).toEqual(["near Warning ClusterDown", "near Normal ClusterHealthy"]);
});

test("a missing Secret is reported without a request, and affects only its namespace", async () => {
  const { clock, client, send } = await openFakeClusters(["near"]);
  await client.create(GAMESERVERALLOCATIONPOLICIES, policyOf("near", 1, "kube-system"));
  await clock.advance(3000);
  const stateIn = async (namespace: string) =>
    (await client.get(CLUSTERHEALTHREPORTS, namespace, "first")).spec.clusters[0];
  expect(await stateIn("kube-system")).toMatchObject({
    state: "Misconfigured",
    lastError: 'secret "client" not found',
  });
  expect(await eventsOf(client)).toEqual(["near Warning ClusterMisconfigured"]);
  expect(await send()).toMatchObject({ outcome: "near" });
  const metadata = { namespace: "kube-system", name: "client" };
  await client.create(SECRETS, { apiVersion: "v1", kind: "Secret", metadata });
  await clock.advance(7000);
  expect(await stateIn("kube-system")).toMatchObject({ state: "Healthy" });
});

test("a cluster that is down once its Secret exists gets a second Warning at once", async () => {
  const { clock, client, endpoint } = await openFakeClusters([]);
  endpoint("near").behavior = "refusing";
  await client.create(GAMESERVERALLOCATIONPOLICIES, policyOf("near", 1, "kube-system"));
  await clock.advance(3000);
  const metadata = { namespace: "kube-system", name: "client" };
  await client.create(SECRETS, { apiVersion: "v1", kind: "Secret", metadata });
  await clock.advance(15_000);
  expect(await eventsOf(client)).toEqual(["near Warning ClusterMisconfigured", "near Warning ClusterDown"]);
});

test("a replica deletes its report when it stops, and a new one deletes those of dead replicas", async () => {
  const { clock, client, stop, startReplica } = await openFakeClusters(["near"]);
  const metadata = { namespace: "default", name: "dead", labels: { "stadion.dev/expires": "1" } };
  const type = { apiVersion: "stadion.dev/v1", kind: "ClusterHealthReport" };
  await client.create(CLUSTERHEALTHREPORTS, { ...type, metadata, spec: { clusters: [] } });
  await startReplica("second");
  await clock.advance(1000);
  expect(Object.keys(await reportsOf(client))).toEqual(["first", "second"]);
  await stop();
  expect(Object.keys(await reportsOf(client))).toEqual(["second"]);
});

test("connections are closed when a policy changes, when it is deleted, and when the replica stops", async () => {
  const all = ["changed", "deleted", "kept"];
  const { clock, client, endpoint, stop } = await openFakeClusters(all);
  const closed: string[] = [];
  for (const name of [...all, "new"])
    vi.spyOn(endpoint(name), "disconnect").mockImplementation(() => closed.push(name));
  const patch = { spec: { connectionInfo: { allocationEndpoints: ["new"] } } };
  await client.patch(GAMESERVERALLOCATIONPOLICIES, "default", "changed", { type: "merge", patch });
  await client.delete(GAMESERVERALLOCATIONPOLICIES, "default", "deleted");
  await clock.advance(3000);
  expect(closed.splice(0).sort()).toEqual(["changed", "deleted"]);
  await stop();
  await clock.advance(3000);
  expect([closed.sort(), Object.keys(await reportsOf(client))]).toEqual([["kept", "new"], []]);
});

test("a namespace's first policy is used before the cache has it", async () => {
  const { client, send } = await openFakeClusters([], withoutWatchOf(GAMESERVERALLOCATIONPOLICIES.plural));
  await client.create(GAMESERVERALLOCATIONPOLICIES, policyOf("near", 1));
  expect(await send()).toMatchObject({ outcome: "near" });
});

test("a namespace with too many policies does not use up the probes of another", () => {
  const crowd = Array.from({ length: 1000 }, (_, each) => policyOf(`p${each}`, each, "crowded"));
  const own = [policyOf("eu", 5000), policyOf("us", 5000)];
  const probed = decideProbed([...crowd, ...own]);
  expect(probed).toHaveLength(MAX_PROBED_ENDPOINTS);
  expect(probed).toEqual(expect.arrayContaining([...own, ...crowd.slice(0, 10)]));
});
