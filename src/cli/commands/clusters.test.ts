import { expect, test } from "vitest";
import { failure, NO_SERVER, noServer } from "#allocation/failure.ts";
import { type Allocate, allocated, failed, refused } from "#allocation/outcome.ts";
import { expiryLabels } from "#api/allocation/coordination.ts";
import { timeText } from "#api/meta/time.ts";
import { GAMESERVERALLOCATIONPOLICIES } from "#api/multicluster/gameserverallocationpolicy.ts";
import { CLUSTERHEALTHREPORTS, type ClusterHealth } from "#api/multicluster/health-report.ts";
import { allocationGroup } from "#extensions/allocation-group.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { openCommandLine } from "#tests/cli-harness/command-line.ts";
import { gates } from "#tests/controller-harness/embedded-api.ts";
import { policyOf } from "#tests/controller-harness/fake-clusters.ts";

const cells = (text: string) => text.split("\n").map((line) => line.split(/ {2,}/));
const open = (allocate: Allocate) =>
  openCommandLine({ groups: [allocationGroup({ allocate, gates, clock: new FakeClock() })] });

test("get clusters combines the current reports of all replicas", async () => {
  const { client, run } = await openCommandLine();
  expect(await run("get clusters")).toMatchObject({ code: 0, err: expect.stringContaining("No GameServerAlloc") });
  for (const [priority, name] of ["us", "eu", "local"].entries())
    await client.create(GAMESERVERALLOCATIONPOLICIES, policyOf(name, priority));
  const report = (name: string, lifetimeMs: number, ...clusters: ClusterHealth[]) =>
    client.create(CLUSTERHEALTHREPORTS, {
      apiVersion: "stadion.dev/v1",
      kind: "ClusterHealthReport",
      metadata: { namespace: "default", name, labels: expiryLabels(Date.now() + lifetimeMs) },
      spec: { clusters },
    });
  const eu = { policy: "eu", state: "Healthy", roundTripMs: 9 } as const;
  const failure = { lastError: "cannot\nconnect", lastErrorTime: timeText(Date.now()) };
  await report("a", 60_000, eu, { policy: "us", state: "Down", ...failure });
  await report("b", 60_000, eu, { policy: "us", state: "Healthy", roundTripMs: 80 });
  await report("dead", -5000, { policy: "eu", state: "Down" });

  expect(cells((await run("get clusters")).out)).toEqual([
    ["NAME", "REGION", "PRIORITY", "STATE", "RTT", "LAST ERROR"],
    ["us", "us", "0", "Down (1/2)", "80ms", expect.stringMatching(/^\d+s ago: cannot connect$/)],
    ["eu", "eu", "1", "Healthy", "9ms", "<none>"],
    ["local", "local", "2", "Unknown", "<none>", "<none>"],
  ]);
  expect(JSON.parse((await run("get clusters us -o json")).out).items).toMatchObject([
    { name: "us", state: "Down", weight: 1, endpoints: ["us"], replicas: [{ name: "a" }, { name: "b" }] },
  ]);
  expect(await run("get cluster/asia")).toMatchObject({ code: 1, err: expect.stringContaining("named asia") });
});

test("allocate sends latencies, and shows the region and each cluster", async () => {
  const clusters = [{ cluster: "west", region: "us", latencyMs: 110, result: "Allocated" }] as const;
  const { run } = await open(async (request) =>
    allocated({
      ...request,
      status: {
        state: "Allocated",
        gameServerName: "a",
        address: "10.0.0.1",
        nodeName: "n",
        source: "x",
        region: "us",
        clusters,
      },
    }),
  );
  const flags = "--latency a:eu=18,a:us=110 --latency steam:7:eu=30 --max-latency 120";
  expect(JSON.parse((await run(`allocate ${flags} -o json`)).out).spec.multiClusterSetting).toEqual({
    enabled: true,
    maxLatencyMs: 120,
    latencies: [
      { player: "a", region: "eu", ms: 18 },
      { player: "a", region: "us", ms: 110 },
      { player: "steam:7", region: "eu", ms: 30 },
    ],
  });
  const { out, err } = await run("allocate --multi-cluster --explain");
  expect([cells(out).map((row) => row.at(-1)), err]).toEqual([
    ["REGION", "us"],
    "cluster west (us, 110 ms): Allocated",
  ]);
  for (const wrong of ["--latency eu=18", "--latency a:eu=fast", "--max-latency 120"])
    expect(await run(`allocate ${wrong}`)).toMatchObject({ code: 2 });
});

test("allocate exits with 4 when another cluster has no server", async () => {
  const routing = { clusters: [{ cluster: "west", result: "NoServer" }] } as const;
  const { run } = await open(async () => refused(failure("ResourceExhausted", NO_SERVER, routing)));
  const { code, err } = await run("allocate arena --multi-cluster --explain");
  expect([code, err]).toEqual([4, expect.stringMatching(/cluster west: NoServer\n.*no server of fleet arena/)]);
  expect(err).not.toContain("--explain");
  expect((await run("allocate arena --multi-cluster")).err).toContain("Add --explain");
});

test("allocate blames the latency limit if that ruled out every region", async () => {
  const message = "no region is within maxLatencyMs 120 (eu: 130 ms)";
  const errorInfo = { reason: "NO_SERVER", metadata: { maxLatencyMs: "120", message } } as const;
  const { run } = await open(async () => refused(noServer("UnAllocated", errorInfo)));
  const { code, err } = await run("allocate arena --latency a:eu=130 --max-latency 120");
  expect([code, err]).toEqual([4, expect.stringContaining(`${message}\nCause: Latency limit.`)]);
});

test("allocate names the cluster that a key is stuck in, also when there is no server", async () => {
  const routing = { pinnedCluster: "west" };
  const { run } = await open(async () => failed(failure("ResourceExhausted", NO_SERVER, routing), true));
  const { code, err } = await run("allocate arena --multi-cluster --key k");
  expect([code, err]).toEqual([4, expect.stringContaining("the key may hold a server in cluster west")]);
});
