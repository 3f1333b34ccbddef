/** The lifecycle of one installation. A match runs throughout, and the tests build on each other. */
import { readFileSync } from "node:fs";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { ALLOCATIONDEMANDS } from "#api/allocation/coordination.ts";
import { FLEETAUTOSCALERS } from "#api/autoscaling/resources.ts";
import { PODS } from "#api/core/resources.ts";
import { PodCluster, RELEASE, SYSTEM } from "../pod-cluster/cluster.ts";
import { retry } from "../pod-cluster/commands.ts";
import {
  assertPlaying,
  fleet,
  type Match,
  mtlsAllocator,
  send,
  serversOf,
  startMatch,
  untilReady,
} from "../pod-cluster/games.ts";
import { NODE_NAME } from "../pod-cluster/sandbox.ts";

const cluster = await PodCluster.connect("helm3");
const ENFORCE = "pod-security.kubernetes.io/enforce";
const SIDECAR = "agones-gameserver-sidecar";
let match: Match;

beforeAll(async () => {
  await cluster.reset();
  await cluster.apply({ apiVersion: "v1", kind: "Namespace", metadata: { name: SYSTEM } });
  await cluster.kubectl("label", "namespace", SYSTEM, `${ENFORCE}=restricted`);
  await cluster.install();
  match = await startMatch(cluster, "arena", 2);
});
afterAll(async () => {
  await cluster.kubectl("label", "namespace", SYSTEM, `${ENFORCE}-`);
  await cluster.reset();
});

const podOf = ({ gameServerName }: Match) => cluster.client.get(PODS, "default", gameServerName);

test("helm test passes with Helm 3", async () => {
  expect(await cluster.helm("test", RELEASE, "--logs")).toContain("Get a UDP reply: ok");
});

test("a rolling update replaces Ready servers and keeps the Allocated one", async () => {
  await cluster.apply(fleet("arena", 2, { sdkServer: { logLevel: "Debug" } }));
  await retry(async () => {
    const servers = (await serversOf(cluster, "arena")).map(
      ({ spec, status }) => `${status?.state} ${spec.sdkServer?.logLevel}`,
    );
    expect(servers.sort()).toEqual(["Allocated Info", "Ready Debug"]);
  });
  await assertPlaying(cluster, match);
});

test("a webhook autoscaler behind a Service sizes the fleet", async () => {
  const source = readFileSync("examples/autoscaler-webhook/server.ts", "utf8").replaceAll("127.0.0.1", "0.0.0.0");
  const { image } = (await podOf(match)).spec.containers[0] ?? {};
  await cluster.kubectl(
    "run",
    "scaler",
    `--image=${image}`,
    "--port=8000",
    "--expose",
    "--labels=app=agones,role=scaler",
    "--command",
    "--",
    "node",
    "--eval",
    source,
  );
  await cluster.apply({
    apiVersion: "autoscaling.agones.dev/v1",
    kind: "FleetAutoscaler",
    metadata: { name: "arena" },
    spec: {
      fleetName: "arena",
      policy: { type: "Webhook", webhook: { service: { name: "scaler", namespace: "default", path: "/scale" } } },
      sync: { type: "FixedInterval", fixedInterval: { seconds: 2 } },
    },
  });
  await untilReady(cluster, "arena", 2);
  expect(await cluster.kubectl("logs", "scaler")).toContain("arena: 1 allocated, 3 wanted");
  await cluster.kubectl("delete", "fleetautoscaler/arena", "pod/scaler", "--now");
});

test("an adaptive buffer counts the allocator's refusals, and keeps its size when the controller restarts", async () => {
  await cluster.apply(fleet("adaptive", 0));
  await cluster.apply({
    apiVersion: "autoscaling.agones.dev/v1",
    kind: "FleetAutoscaler",
    metadata: { name: "adaptive" },
    spec: {
      fleetName: "adaptive",
      policy: { type: "Buffer", buffer: { bufferSize: 1, maxReplicas: 10 } },
      sync: { type: "FixedInterval", fixedInterval: { seconds: 600 } },
      behavior: { adaptiveBuffer: { targetMissPercent: 0.5, maxBufferSize: 4 } },
    },
  });
  const shown = async () => (await cluster.client.get(FLEETAUTOSCALERS, "default", "adaptive")).status?.adaptiveBuffer;
  await untilReady(cluster, "adaptive", 1);
  const allocate = await mtlsAllocator(cluster);
  const results = await Promise.allSettled([1, 2, 3, 4].map(() => allocate("adaptive")));
  expect(results.filter(({ status }) => status === "fulfilled")).toHaveLength(1);
  await untilReady(cluster, "adaptive", 4);
  const { items } = await cluster.client.list(ALLOCATIONDEMANDS, { namespace: "default" });
  expect(items.flatMap(({ spec }) => spec.refused ?? [])).not.toEqual([]);
  expect(await shown()).toMatchObject({ size: 4, startSeconds: expect.any(Number) });

  await cluster.kubectl("delete", "pods", `--namespace=${SYSTEM}`, "--selector=agones.dev/role=controller");
  const running = (await serversOf(cluster, "adaptive")).map(({ metadata }) => metadata.name);
  await retry(() => allocate("adaptive"));
  await untilReady(cluster, "adaptive", 4);
  expect((await serversOf(cluster, "adaptive")).map(({ metadata }) => metadata.name)).toEqual(
    expect.arrayContaining(running),
  );
  expect(await shown()).toMatchObject({ size: 4 });
  await cluster.kubectl("delete", "fleetautoscaler/adaptive", "fleet/adaptive");
});

test("ordinary deletions log no errors", async () => {
  const before = await cluster.logsOf("controller");
  const short = await startMatch(cluster, "short", 3);
  await send(short, "EXIT");
  await untilReady(cluster, "short", 3);
  await cluster.kubectl("delete", "fleet/short");
  await retry(async () => expect(await serversOf(cluster, "short")).toEqual([]));
  expect((await cluster.logsOf("controller")).slice(before.length)).not.toMatch(/"severity":"error"|reconcile failed/i);
});

test("a drain evicts only the servers that allow it", async () => {
  const evictable = await startMatch(cluster, "evictable", 1, { eviction: { safe: "Always" } });
  onTestFinished(async () => void (await cluster.kubectl("uncordon", NODE_NAME)));
  const drain = cluster.kubectl(
    "drain",
    NODE_NAME,
    "--pod-selector=agones.dev/role=gameserver",
    "--delete-emptydir-data",
    "--timeout=5s",
  );
  await expect(drain).rejects.toThrow(/disruption budget/);
  await retry(() => expect(podOf(evictable)).rejects.toThrow(/not found/));
  await assertPlaying(cluster, match);
  await cluster.kubectl("delete", "fleet/evictable");
});

test("a server without host ports runs under restricted Pod Security", async () => {
  await cluster.kubectl("label", "namespace", "default", `${ENFORCE}=restricted`);
  onTestFinished(async () => void (await cluster.kubectl("label", "namespace", "default", `${ENFORCE}-`)));
  const restricted = await startMatch(cluster, "restricted", 1, {
    ports: [{ portPolicy: "None", containerPort: 7654 }],
  });
  await assertPlaying(cluster, { ...restricted, address: (await podOf(restricted)).status?.podIP ?? "" });
  await cluster.kubectl("delete", "fleet/restricted");
});

test("a new allocator host is served under the CA that clients already trust", async () => {
  const allocate = await mtlsAllocator(cluster, { servername: "allocator.example.com" });
  await expect(allocate("arena")).rejects.toThrow(/altnames/);
  await cluster.install("stadion.certificates.allocatorHosts={allocator.example.com}");
  await assertPlaying(cluster, await retry(() => allocate("arena")));
});

test("servers created with and without SidecarContainers run side by side", async () => {
  await cluster.install("agones.featureGates=SidecarContainers=false");
  const legacy = await startMatch(cluster, "legacy");
  expect((await podOf(legacy)).spec.containers.map(({ name }) => name)).toContain(SIDECAR);
  expect((await podOf(match)).spec.initContainers?.map(({ name }) => name)).toContain(SIDECAR);
  await assertPlaying(cluster, legacy);
  await assertPlaying(cluster, match);
});

test("allocations go through the processor when its gate is on", async () => {
  await cluster.install("agones.featureGates=ProcessorAllocator=true");
  expect(await cluster.podsOf("processor")).toHaveLength(1);
  await assertPlaying(cluster, await startMatch(cluster, "processed", 2));
  const allocate = await mtlsAllocator(cluster);
  await assertPlaying(cluster, await retry(() => allocate("processed")));
});

test("uninstalling leaves the match running, and reinstalling adopts it", async () => {
  await cluster.helm("uninstall", RELEASE, "--wait");
  await retry(async () => expect(await cluster.podsOf("controller")).toEqual([]));
  await assertPlaying(cluster, match);
  await cluster.install();
  await assertPlaying(cluster, match);
  await send(match, "EXIT");
  await retry(() => expect(podOf(match)).rejects.toThrow(/not found/));
});

test("uninstalling with cleanupOnDelete removes game servers and CRDs", async () => {
  await cluster.install("agones.crds.cleanupOnDelete=true");
  await cluster.helm("uninstall", RELEASE, "--wait");
  expect(await cluster.kubectl("get", "pods,crds,clusterroles,poddisruptionbudgets", "--output=name")).not.toMatch(
    /^pod|agones|stadion/m,
  );
});
