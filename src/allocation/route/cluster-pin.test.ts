import { expect, test } from "vitest";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { ALLOCATIONKEYS } from "#api/allocation/coordination.ts";
import { statusError } from "#api/meta/status.ts";
import { GAMESERVERALLOCATIONPOLICIES, REGION_LABEL } from "#api/multicluster/gameserverallocationpolicy.ts";
import { withFaults } from "#kube/testing/fault-injection.ts";
import { serverOf } from "#tests/controller-harness/allocation.ts";
import { openFakeClusters, policyOf } from "#tests/controller-harness/fake-clusters.ts";

const KEY = { idempotencyKey: "k" };
const latenciesOf = (times: Record<string, number>) => ({
  multiClusterSetting: {
    maxLatencyMs: 100,
    latencies: Object.entries(times).map(([region, ms]) => ({ player: "a", region, ms })),
  },
});

test("repeats go to the cluster that allocated, even when a preferred one has servers again", async () => {
  const { world, endpoint, send, start, startReplica } = await openFakeClusters(["near", "far"]);
  const other = await startReplica("second");
  endpoint("near").behavior = "empty";
  const concurrent = await world.until(Promise.all([start(KEY), other.start(KEY), start(KEY)]));
  expect(concurrent.map(({ outcome }) => outcome)).toEqual(["far", "far", "far"]);
  endpoint("near").behavior = "working";
  for (let repeat = 0; repeat < 10; repeat++) expect(await send(KEY)).toMatchObject({ outcome: "far" });
});

test("after an unknown outcome, the caller is told in time, and no repeat tries another cluster", async () => {
  const { clock, endpoint, send, startReplica } = await openFakeClusters(["near", "far"]);
  const routing = { pinnedCluster: "near" };
  endpoint("near").behavior = "hanging";
  expect(await send(KEY)).toMatchObject({ outcome: "DeadlineExceeded", ms: 2750, error: { routing } });

  endpoint("near").behavior = "refusing";
  const restarted = await startReplica("second");
  await clock.advance(2000);
  const { error } = await restarted.send(KEY);
  expect(error).toMatchObject({ code: "Unavailable", routing });
  expect(error?.message).toMatch(/cannot connect to near; the idempotency key may hold a server in cluster "near"/);

  endpoint("near").behavior = "empty";
  expect(await send(KEY)).toMatchObject({ outcome: "ResourceExhausted", error: { routing } });
  endpoint("near").behavior = "working";
  expect(await send(KEY)).toMatchObject({ outcome: "near" });
  expect(endpoint("far").calls).toEqual([]);
});

test("a key whose request found no server is not pinned to a cluster", async () => {
  const { client, endpoint, send } = await openFakeClusters(["near", "far"]);
  endpoint("near").behavior = endpoint("far").behavior = "empty";
  const { outcome, error } = await send(KEY);
  expect([outcome, error?.routing]).toEqual(["ResourceExhausted", {}]);
  expect((await client.list(ALLOCATIONKEYS)).items).toEqual([]);
  endpoint("near").behavior = "working";
  expect(await send(KEY)).toMatchObject({ outcome: "near" });
});

test("a key moves to the next cluster in one write, and stays there after an unknown outcome", async () => {
  const writes: string[] = [];
  const { endpoint, send } = await openFakeClusters(["near", "middle", "far"], (real) =>
    withFaults(
      real,
      ({ resource, verb }) => void (resource === "allocationkeys" && verb !== "get" && writes.push(verb)),
    ),
  );
  endpoint("near").behavior = endpoint("middle").behavior = "empty";
  endpoint("far").behavior = "hanging";
  expect(await send(KEY)).toMatchObject({ error: { routing: { pinnedCluster: "far" } } });
  expect(writes).toEqual(["create", "update", "update"]);
  endpoint("near").behavior = endpoint("far").behavior = "working";
  expect(await send(KEY)).toMatchObject({ outcome: "far" });
});

test("a request that used up its time on an unreachable cluster does not report a pin there", async () => {
  const { endpoint, send } = await openFakeClusters(["near"], (real) =>
    withFaults(real, ({ verb }) => (verb === "delete" ? { type: "delay", until: new Promise(() => {}) } : undefined)),
  );
  endpoint("near").behavior = "refusing";
  const { error } = await send(KEY);
  expect([error?.routing, error?.reported.reason]).toEqual([{}, "UNAVAILABLE"]);
});

test("a repeat gets its server whatever its new latencies, and after the cluster's weight became 0", async () => {
  const { world, client, endpoint, send } = await openFakeClusters(["eu", "us"]);
  const inUs = { status: { source: "us", region: "us" } };
  expect(await send({ ...KEY, ...latenciesOf({ eu: 90, us: 10 }) })).toMatchObject(inUs);
  const repeats: Record<string, number>[] = [{ eu: 10, us: 90 }, { eu: 10 }, { eu: 500, us: 500 }, {}];
  for (const times of repeats) expect(await send({ ...KEY, ...latenciesOf(times) })).toMatchObject(inUs);
  await client.patch(GAMESERVERALLOCATIONPOLICIES, "default", "us", { type: "merge", patch: { spec: { weight: 0 } } });
  await world.settle();
  expect(await send(KEY)).toMatchObject(inUs);
  expect(endpoint("eu").calls).toEqual([]);
  for (const { request } of endpoint("us").calls)
    expect(request.multiClusterSetting).toMatchObject({ enabled: false, latencies: [] });
});

test("a repeat that selects only other clusters is refused, and takes no second server", async () => {
  const { endpoint, send } = await openFakeClusters(["eu", "us"]);
  await send(KEY);
  const { error } = await send({
    ...KEY,
    multiClusterSetting: { policySelector: { matchLabels: { [REGION_LABEL]: "us" } } },
  });
  expect([error?.message, endpoint("us").calls]).toEqual([expect.stringContaining("no selected policy names"), []]);
});

test("a key that cannot be recorded is not reported as a shortage of servers", async () => {
  const error = statusError("Forbidden", 'cannot create resource "allocationkeys"');
  const { endpoint, send } = await openFakeClusters(["near"], (real) =>
    withFaults(real, ({ resource }) => (resource === "allocationkeys" ? { type: "refuse", error } : undefined)),
  );
  expect([(await send(KEY)).error?.reported.reason, endpoint("near").calls]).toEqual(["KEYS_UNAVAILABLE", []]);
});

test("a key that was used here takes no second server in another namespace of this cluster", async () => {
  const { world, client, send } = await openFakeClusters(["local"]);
  await world.make(serverOf("a"));
  const patch = { spec: { connectionInfo: { namespace: "kube-system" } } };
  await client.patch(GAMESERVERALLOCATIONPOLICIES, "default", "local", { type: "merge", patch });
  await send({ ...KEY, multiClusterSetting: { enabled: false } });
  const other = serverOf("b");
  await client.create(GAMESERVERS, { ...other, metadata: { ...other.metadata, namespace: "kube-system" } });
  expect((await send(KEY)).status).toMatchObject({ gameServerName: "a", replayed: true });
});

test("a pin that was written after its caller left is removed", async () => {
  const caller = new AbortController();
  const { world, client, endpoint, send } = await openFakeClusters(["near"], (real) =>
    withFaults(real, ({ resource, verb }) => {
      if (resource === "allocationkeys" && verb === "create") caller.abort();
      return undefined;
    }),
  );
  await send(KEY, { signal: caller.signal });
  await world.clock.advance(100);
  expect([endpoint("near").calls, (await client.list(ALLOCATIONKEYS)).items]).toEqual([[], []]);
});

test("a key with new latencies does not reach a second policy that has the same cluster name", async () => {
  const { client, clock, endpoint, send } = await openFakeClusters(["eu", "us"]);
  const patch = { spec: { connectionInfo: { clusterName: "eu" } } };
  await client.patch(GAMESERVERALLOCATIONPOLICIES, "default", "us", { type: "merge", patch });
  await clock.advance(1000);
  for (const ms of [10, 200]) {
    const latencies = [
      { player: "a", region: "eu", ms },
      { player: "a", region: "us", ms: 100 },
    ];
    await send({ idempotencyKey: "k", multiClusterSetting: { latencies } });
  }
  expect([endpoint("eu").calls.length, endpoint("us").calls.length]).toEqual([2, 0]);
});

test("replicas choose the same policy of a cluster, in whatever order they saw them", async () => {
  const { client, send, startReplica } = await openFakeClusters(["second"]);
  const first = policyOf("first", 0);
  const connectionInfo = { namespace: "default", ...first.spec?.connectionInfo, clusterName: "second" };
  await client.create(GAMESERVERALLOCATIONPOLICIES, { ...first, spec: { priority: 0, weight: 1n, connectionInfo } });
  const other = await startReplica("other");
  const results = [await send({ idempotencyKey: "k" }), await other.send({ idempotencyKey: "k" })];
  expect(results.map(({ outcome }) => outcome)).toEqual(["first", "first"]);
});
