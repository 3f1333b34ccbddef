import { setTimeout as sleep } from "node:timers/promises";
import { createClient } from "@connectrpc/connect";
import { createGrpcTransport } from "@connectrpc/connect-node";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Health, HealthCheckResponse_ServingStatus as Status } from "#proto/gen/grpc/health/v1/health_pb.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { PodCluster } from "../pod-cluster/cluster.ts";
import { retry } from "../pod-cluster/commands.ts";
import { type Allocate, apiAllocator, fleet, mtlsAllocator, untilReady } from "../pod-cluster/games.ts";
import { buildLastRelease, LAST_RELEASE } from "../pod-cluster/last-release.ts";
import { Matchmaker } from "../pod-cluster/matchmaker.ts";

const cluster = await PodCluster.connect();
/** No server becomes Ready during a controller's election, so these must last for all the measured requests. */
const SERVERS = 24;
const OUTAGE_MS = 20_000;
/** Well below the 15 s of an election, with room for a busy machine. The simulation checks the bound of 2 s. */
const WITHOUT_ELECTION_MS = 6000;

/** The named components run the last release. */
const install = (...old: string[]) =>
  cluster.install(
    "agones.featureGates=ProcessorAllocator=true",
    "agones.allocator.processor.replicas=2",
    ...old.map((component) => `agones.image.${component}.tag=${LAST_RELEASE.tag}`),
  );

beforeAll(async () => {
  buildLastRelease();
  cluster.sandbox.ctr("images", "import", LAST_RELEASE.images);
  await cluster.reset();
  await install();
  await cluster.apply(fleet("arena", SERVERS));
});

afterAll(() => cluster.reset());

/** Waits for both replicas, and returns the one that leads. */
const findLeader = () =>
  retry(async () => {
    const pods = await cluster.podsOf("processor");
    expect(pods.map(({ status }) => status?.containerStatuses?.[0]?.ready)).toEqual([true, true]);
    for (const pod of pods) {
      const health = createClient(Health, createGrpcTransport({ baseUrl: `http://${pod.status?.podIP}:9090` }));
      if ((await health.check({ service: "processor" }, { timeoutMs: 1000 })).status === Status.SERVING) return pod;
    }
    throw new Error("no processor leads");
  });

/**
 * Plays matches through the allocator and the Kubernetes API during `disturb`. Returns the longest delay on each path.
 * Delays count from the call of `ended`, if there is one.
 */
async function playDuring(name: string, disturb: (ended: () => void) => Promise<unknown>) {
  await untilReady(cluster, "arena", SERVERS);
  await findLeader();
  const calls: { path: string; sent: number; served: number }[] = [];
  const timed =
    (path: string, allocate: Allocate): Allocate =>
    async (fleetName) => {
      await sleep(400);
      const [fields, sent] = [{ matchId: crypto.randomUUID() }, performance.now()];
      const match = await eventually(() => allocate(fleetName, fields), { every: 100, within: 120_000 });
      calls.push({ path, sent, served: performance.now() });
      return match;
    };
  const clients = [timed("allocator", await mtlsAllocator(cluster)), timed("api", apiAllocator(cluster))];
  const matchmaker = new Matchmaker(cluster, "arena", clients);
  let [from, to] = [0, 0];
  try {
    await matchmaker.progress(2);
    from = performance.now();
    await disturb(() => {
      from = performance.now();
    });
    to = performance.now();
    await matchmaker.progress(2);
  } finally {
    await matchmaker.stop();
  }
  const longest = (wanted: string) =>
    Math.max(
      0,
      ...calls
        .filter(({ path, sent }) => path === wanted && sent < to)
        .map(({ sent, served }) => Math.round(served - Math.max(sent, from))),
    );
  const delays = { allocator: longest("allocator"), api: longest("api") };
  console.log(`${name}: ${calls.length} matches, longest delays in ms ${JSON.stringify(delays)}`);
  expect(matchmaker.violations).toEqual([]);
  // A match ID that took a second server would leave it Allocated.
  await untilReady(cluster, "arena", SERVERS);
  return delays;
}

async function killLeader() {
  cluster.killContainer(await findLeader());
  await findLeader();
}

async function freezeLeader() {
  const leader = await findLeader();
  cluster.killContainer(leader, undefined, "STOP");
  await sleep(12_000);
  cluster.killContainer(leader, undefined, "CONT");
  await findLeader();
}

test.each([
  ["killed", killLeader],
  ["frozen", freezeLeader],
])("a standby serves when the leader is %s", async (name, disturb) => {
  const { allocator, api } = await playDuring(`${name} leader`, disturb);
  expect(Math.max(allocator, api)).toBeLessThan(WITHOUT_ELECTION_MS);
});

test.each([
  ["continues", "CONT"],
  ["restarts", "KILL"],
] as const)("allocation resumes when a frozen API server %s, and no processor restarts", async (name, signal) => {
  const restarts = async () =>
    (await cluster.podsOf("processor")).map(({ status }) => status?.containerStatuses?.[0]?.restartCount);
  const before = await restarts();
  const { allocator } = await playDuring(`API server ${name}`, async (ended) => {
    cluster.sandbox.signalDaemon("kube-apiserver", "STOP");
    await sleep(OUTAGE_MS);
    cluster.sandbox.signalDaemon("kube-apiserver", signal);
    if (signal === "KILL")
      await eventually(() => cluster.kubectl("get", "--raw=/readyz"), { every: 100, within: 120_000 });
    ended();
    // Later requests can find the fleet empty, because the controller needs an election to refill it.
    await sleep(2000);
  });
  expect(allocator).toBeLessThan(WITHOUT_ELECTION_MS);
  expect(await restarts()).toEqual(before);
});

test("clients and processors of the last release work with the current ones", async () => {
  await playDuring("rollback of the allocator and the processors", () => install("allocator", "processor"));
  await playDuring("killed old leader", killLeader);
  await playDuring("upgrade of the processors", () => install("allocator"));
  expect((await playDuring("killed leader, old allocator", killLeader)).api).toBeLessThan(WITHOUT_ELECTION_MS);
});
