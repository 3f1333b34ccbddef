/** @module-tag extra */
import { expect, test } from "vitest";
import { statusError } from "#api/meta/status.ts";
import { GAMESERVERALLOCATIONPOLICIES } from "#api/multicluster/gameserverallocationpolicy.ts";
import { withFaults } from "#kube/testing/fault-injection.ts";
import { names, serverOf } from "#tests/controller-harness/allocation.ts";
import { type Behavior, openFakeClusters, type Result } from "#tests/controller-harness/fake-clusters.ts";

type Clusters = Awaited<ReturnType<typeof openFakeClusters>>;

let serial = 0;

/** Sends a request with a new key at each interval. */
async function steadily({ world, clock, start }: Clusters, seconds: number, intervalMs = 250): Promise<Result[]> {
  const results: Promise<Result>[] = [];
  for (let ms = 0; ms < seconds * 1000; ms += intervalMs) {
    results.push(start({ idempotencyKey: `key-${serial++}` }));
    await clock.advance(intervalMs);
  }
  return world.until(Promise.all(results));
}

/** The outcomes, with each run of equal ones once. */
const runsOf = (results: readonly Result[]): string[] =>
  results.map(({ outcome }) => outcome).filter((each, at, all) => each !== all[at - 1]);

test.each<Behavior>(["refusing", "silent", "hanging", "failing", "unwritable"])(
  "a %s cluster is skipped within three seconds, and taken back once",
  async (behavior) => {
    const clusters = await openFakeClusters(["near", "far"]);
    clusters.endpoint("near").behavior = behavior;
    const during = await steadily(clusters, 4);
    expect(during.slice(8)).toMatchObject(Array(8).fill({ outcome: "far", ms: 0 }));
    const lost = during.filter(({ outcome }) => outcome !== "far");
    expect(lost.map(({ error }) => error?.routing.pinnedCluster)).toEqual(lost.map(() => "near"));
    expect(lost.length === 0).toBe(behavior === "refusing" || behavior === "silent");
    clusters.endpoint("near").behavior = "working";
    expect(runsOf(await steadily(clusters, 8, 500))).toEqual(["far", "near"]);
  },
);

test.each<Behavior>(["hanging", "failing"])(
  "a cluster that keeps %s costs no request for five minutes",
  { tags: "slow" },
  async (behavior) => {
    const clusters = await openFakeClusters(["near", "far"]);
    clusters.endpoint("near").behavior = behavior;
    await steadily(clusters, 3);
    expect(runsOf(await steadily(clusters, 295, 5000))).toEqual(["far"]);
    expect(runsOf(await steadily(clusters, 20, 1000))).toEqual(["far", "DeadlineExceeded", "far"]);
  },
);

test("a cluster that only fails its writes gets single trials, at growing intervals", { tags: "slow" }, async () => {
  const clusters = await openFakeClusters(["near", "far"]);
  clusters.endpoint("near").behavior = "unwritable";
  await steadily(clusters, 3);
  const results = await steadily(clusters, 60, 500);
  const trials = results.flatMap(({ outcome }, at) => (outcome === "far" ? [] : at / 2));
  expect(trials).toHaveLength(3);
  expect(trials.slice(1).map((second, at) => Math.round(second - (trials[at] ?? 0)))).toEqual([13, 23]);
});

test("a cluster that comes and goes stays out until it is stable", { tags: "main" }, async () => {
  const clusters = await openFakeClusters(["near", "far"]);
  const results: Result[] = [];
  for (let cycle = 0; cycle < 4; cycle++)
    for (const behavior of ["refusing", "working"] as const) {
      clusters.endpoint("near").behavior = behavior;
      results.push(...(await steadily(clusters, 3, 1000)));
    }
  expect(runsOf(results)).toEqual(["far"]);
});

test.each<Behavior>(["empty", "invalid"])(
  "a cluster that responds %s is not down",
  { tags: "main" },
  async (behavior) => {
    const clusters = await openFakeClusters(["near", "far"]);
    clusters.endpoint("near").behavior = behavior;
    await steadily(clusters, 3);
    clusters.endpoint("near").behavior = "working";
    expect(await clusters.send()).toMatchObject({ outcome: "near" });
  },
);

test.each([false, true])("a hanging cluster is skipped although callers leave early; keys: %s", async (hasKey) => {
  const { endpoint, send } = await openFakeClusters(["near", "far"]);
  endpoint("near").behavior = "hanging";
  const results: Result[] = [];
  for (let each = 0; each < 10; each++)
    results.push(await send(hasKey ? { idempotencyKey: `key-${each}` } : {}, { timeoutMs: 400 }));
  expect(runsOf(results)).toEqual(["DeadlineExceeded", "far"]);
  expect(results.reduce((sum, { ms }) => sum + ms, 0)).toBeLessThan(3000);
});

test("neither long waits nor impatient callers mark a cluster as down", async () => {
  const { endpoint, send } = await openFakeClusters(["near", "far"]);
  endpoint("near").behavior = endpoint("far").behavior = "empty";
  expect(await send({ waitSeconds: 20 }, { timeoutMs: undefined })).toMatchObject({ ms: 20_000 });
  Object.assign(endpoint("near"), { behavior: "working", delayMs: 300 });
  for (let each = 0; each < 20; each++) await send({}, { timeoutMs: 200 });
  expect(await send()).toMatchObject({ outcome: "near" });
});

test.each([
  [3000, 1375],
  [undefined, 3000],
])(
  "with a deadline of %s, a request without a key leaves a hanging cluster after %i ms",
  { tags: "main" },
  async (timeoutMs, ms) => {
    const { endpoint, send } = await openFakeClusters(["near", "far"]);
    endpoint("near").behavior = "hanging";
    expect(await send({}, { timeoutMs })).toMatchObject({ outcome: "far", ms });
    expect(endpoint("near").calls).toHaveLength(1);
  },
);

test.each([3000, undefined])("with a deadline of %s, a late overload refusal leaves a key time", async (timeoutMs) => {
  const { endpoint, send } = await openFakeClusters(["near", "far"]);
  endpoint("near").behavior = "overloaded";
  const { outcome, ms } = await send({ idempotencyKey: "k" }, { timeoutMs });
  expect([outcome, ms <= 2000]).toEqual(["far", true]);
});

test("a cluster that only refuses, and does so late, is skipped within three seconds", async () => {
  const clusters = await openFakeClusters(["near", "far"]);
  clusters.endpoint("near").behavior = "overloaded";
  expect((await steadily(clusters, 5)).slice(12)).toMatchObject(Array(8).fill({ outcome: "far", ms: 0 }));
});

test("a key waits beyond its cluster's share for a slow response", { tags: "main" }, async () => {
  const { endpoint, send } = await openFakeClusters(["near", "far"]);
  endpoint("near").delayMs = 2500;
  expect(await send({ idempotencyKey: "k" })).toMatchObject({ outcome: "near", ms: 2500 });
  expect(endpoint("near").calls).toMatchObject([{ timeoutMs: 1375 }]);
});

test("after an unknown outcome, a call is repeated only where the key makes that safe", async () => {
  const callsAfter = async (honorsKeys: boolean, idempotencyKey?: string): Promise<[string, number]> => {
    const { endpoint, send } = await openFakeClusters(["near", "far"]);
    Object.assign(endpoint("near"), { behavior: "failing", honorsKeys });
    return [(await send({ idempotencyKey })).outcome, endpoint("near").calls.length];
  };
  expect(await callsAfter(true)).toEqual(["far", 2]);
  expect(await callsAfter(false)).toEqual(["far", 1]);
  expect(await callsAfter(false, "k")).toEqual(["Internal", 1]);
});

test("a cluster that is down is tried as the last choice, but does not hold up a shortage elsewhere", async () => {
  const { clock, endpoint, send } = await openFakeClusters(["near", "middle", "far"]);
  endpoint("near").behavior = endpoint("far").behavior = "silent";
  endpoint("middle").behavior = "empty";
  await clock.advance(5000);
  const { ms, error } = await send({ explain: true });
  expect([ms, error?.routing.clusters?.map(({ result }) => result)]).toEqual([300, ["Down", "NoServer", "Failed"]]);
  endpoint("far").behavior = "working";
  expect(await send()).toMatchObject({ outcome: "far" });

  endpoint("far").behavior = "empty";
  endpoint("near").behavior = "working";
  await clock.advance(2000);
  const { status } = await send({ explain: true });
  expect(status?.clusters?.map(({ result }) => result)).toEqual(["Allocated", "NoServer", "NotTried"]);
});

test("when every cluster is down, each is tried", async () => {
  const { clock, endpoint, send } = await openFakeClusters(["near", "far"]);
  endpoint("near").behavior = endpoint("far").behavior = "refusing";
  await clock.advance(3000);
  endpoint("near").behavior = "working";
  expect(await send()).toMatchObject({ outcome: "near", ms: 0 });
});

test("a waiting request waits only in working clusters, and a wait ends in time to free the key", async () => {
  const { clock, endpoint, send } = await openFakeClusters(["near", "middle", "far"]);
  endpoint("near").behavior = endpoint("far").behavior = "silent";
  endpoint("middle").behavior = "empty";
  await clock.advance(5000);
  const { outcome, ms, error } = await send({ waitSeconds: 30, idempotencyKey: "k" }, { timeoutMs: 10_000 });
  expect([outcome, ms, error?.routing]).toEqual(["ResourceExhausted", 9000, {}]);
});

test("a cluster's second endpoint takes over from a first that hangs", async () => {
  const clusters = await openFakeClusters(["near", "far"]);
  const patch = { spec: { connectionInfo: { allocationEndpoints: ["near", "near-2"] } } };
  await clusters.client.patch(GAMESERVERALLOCATIONPOLICIES, "default", "near", { type: "merge", patch });
  await clusters.clock.advance(1000);
  clusters.endpoint("near").behavior = "hanging";
  const results = await steadily(clusters, 4);
  expect([runsOf(results), results.at(-1)?.ms]).toEqual([["near-2"], 0]);
});

test("while the local API server is down, requests without a key go to another cluster", async () => {
  let isDown = false;
  const error = statusError("ServiceUnavailable", "etcd is down");
  const { world, clock, send } = await openFakeClusters(["local", "far"], (client) =>
    withFaults(client, () => (isDown ? { type: "refuse", error } : undefined)),
  );
  await world.make(...names(3).map((name) => serverOf(name)));
  expect(await send()).toMatchObject({ outcome: "local", status: { region: "local" } });
  isDown = true;
  expect(await send()).toMatchObject({ outcome: "far" });
  await clock.advance(40_000);
  expect(await send()).toMatchObject({ outcome: "far", ms: 0 });
  const keyed = await send({ idempotencyKey: "k" });
  expect([keyed.error?.message, keyed.error?.routing]).toEqual(["could not record the idempotency key: timed out", {}]);
  isDown = false;
  await clock.advance(7000);
  expect(await send({ idempotencyKey: "k" })).toMatchObject({ outcome: "local" });
});

test("keyed requests leave a local cluster that cannot update its servers", async () => {
  const error = statusError("InternalError", "webhook failed");
  const clusters = await openFakeClusters(["local", "far"], (client) =>
    withFaults(client, ({ resource, verb }) =>
      resource === "gameservers" && verb === "update" ? { type: "refuse", error } : undefined,
    ),
  );
  await clusters.world.make(...names(20).map((name) => serverOf(name)));
  const results = await steadily(clusters, 4);
  expect(results[0]?.error?.routing).toEqual({ pinnedCluster: "local" });
  expect(results.slice(8)).toMatchObject(Array(8).fill({ outcome: "far", ms: 0 }));
});

const within = (maxLatencyMs: number) => ({
  multiClusterSetting: {
    latencies: Object.entries({ near: 20, far: 100 }).map(([region, ms]) => ({ player: "a", region, ms })),
    maxLatencyMs,
  },
});

test.each<Behavior>(["refusing", "silent", "hanging"])(
  "if only a %s cluster is within the latency limit, there is no server, at once",
  async (behavior) => {
    const clusters = await openFakeClusters(["near", "far"]);
    clusters.endpoint("near").behavior = behavior;
    await steadily(clusters, 5, 500);
    const message = 'cluster "near" is down; no other region is within maxLatencyMs 50 (far: 100 ms)';
    const errorInfo = { reason: "NO_SERVER", metadata: { message } };
    for (const more of [{}, { idempotencyKey: "k", waitSeconds: 20 }])
      expect(await clusters.send({ ...within(50), ...more })).toMatchObject({ ms: 0, status: { errorInfo } });
    expect(await clusters.send({ ...within(120), idempotencyKey: "k" })).toMatchObject({ outcome: "far" });
    clusters.endpoint("near").behavior = "working";
    await clusters.clock.advance(behavior === "hanging" ? 8000 : 2000);
    expect(await clusters.send(within(50))).toMatchObject({ outcome: "near" });
  },
);

test("a key stays with a cluster that is down, although a higher latency limit would find a server", async () => {
  const clusters = await openFakeClusters(["near", "far"]);
  const request = { ...within(50), idempotencyKey: "k" };
  await clusters.send(request);
  clusters.endpoint("near").behavior = "refusing";
  await clusters.clock.advance(3000);
  expect((await clusters.send(request)).error?.reported).toEqual({
    reason: "OUTCOME_UNKNOWN",
    metadata: { cluster: "near" },
  });
});

test.each([[["near"]], [["near", "far"]]])(
  "if no higher latency limit can help in %j, a request outlasts an outage or names the cluster",
  async (all) => {
    const { world, clock, endpoint, send, start } = await openFakeClusters(all);
    endpoint("near").behavior = endpoint("far").behavior = "refusing";
    await clock.advance(3000);
    expect((await send(within(50))).error).toMatchObject({
      info: { reason: "UNAVAILABLE" },
      message: 'remote allocation total timeout exceeded; cluster "near" is down: cannot connect to near',
    });
    const result = start(within(50));
    await clock.advance(1000);
    endpoint("near").behavior = "working";
    expect(await world.until(result)).toMatchObject({ outcome: "near" });
  },
);
