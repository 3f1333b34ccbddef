/**
 * Requests that belong in one cluster: those for a named match, and those for a world.
 * @module-tag extra
 */
import { expect, test, vi } from "vitest";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { ALLOCATIONKEYS } from "#api/allocation/coordination.ts";
import type { GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import { REGION_LABEL } from "#api/multicluster/gameserverallocationpolicy.ts";
import { names, serverOf } from "#tests/controller-harness/allocation.ts";
import { openFakeClusters } from "#tests/controller-harness/fake-clusters.ts";
import { failure, NO_SERVER } from "../failure.ts";
import { failed, refused } from "../outcome.ts";

const LOCAL_ONLY = { multiClusterSetting: { enabled: false } };
const ONLY_LOCAL_IS_NEAR = {
  multiClusterSetting: { latencies: [{ player: "ana", region: "local", ms: 10 }], maxLatencyMs: 100 },
};
const orNew = (labels: Record<string, string>): GameServerAllocationSpec => ({
  selectors: [{ gameServerState: "Allocated", matchLabels: labels }, { gameServerState: "Ready" }],
  metadata: { labels },
});
const inRegion = (...values: string[]) => ({
  multiClusterSetting: {
    policySelector: { matchExpressions: [{ key: REGION_LABEL, operator: "In" as const, values }] },
  },
});

async function open() {
  const clusters = await openFakeClusters(["local", "far"]);
  await clusters.world.make(...names(5).map((name) => serverOf(name)));
  return { ...clusters, far: clusters.endpoint("far") };
}

test("a match is found in a cluster beyond the latency limit, before the nearest starts a new one", {
  tags: "main",
}, async () => {
  const { send } = await open();
  const latencies = Object.entries({ local: 10, far: 200 }).map(([region, ms]) => ({ player: "ana", region, ms }));
  const request = { ...orNew({ match: "m1" }), multiClusterSetting: { latencies, maxLatencyMs: 100 } };
  expect(await send({ ...request, idempotencyKey: "k" })).toMatchObject({ outcome: "far" });
});

test("one failed search does not start the match again", { tags: "main" }, async () => {
  const { send, far } = await open();
  vi.spyOn(far, "allocate").mockResolvedValueOnce(failed(failure("Unavailable", "HTTP 503"), true));
  expect(await send(orNew({ match: "m1" }))).toMatchObject({ outcome: "far" });
});

test.each(["empty", "refusing", "overloaded"] as const)(
  "the fallback runs in the first cluster if the other is %s, and a repeat gets the same server",
  { tags: "main" },
  async (behavior) => {
    const { send, far } = await open();
    far.behavior = behavior;
    const request = { ...orNew({ match: "m1" }), idempotencyKey: "k" };
    const { status } = await send(request);
    expect(status?.source).toBe("local");
    far.behavior = "working";
    expect((await send(request)).status).toMatchObject({ gameServerName: status?.gameServerName, replayed: true });
  },
);

test("a key that found a named match replays, also without the multi-cluster setting", { tags: "main" }, async () => {
  const { send } = await open();
  const { status } = await send({ ...orNew({ match: "m1" }), ...LOCAL_ONLY });
  const request = { ...orNew({ match: "m1" }), idempotencyKey: "k" };
  await send(request);
  for (const repeat of [request, { ...request, ...LOCAL_ONLY }])
    expect((await send(repeat)).status).toMatchObject({ gameServerName: status?.gameServerName, replayed: true });
});

const withValue = (list: string, containsValue: string) => [
  { gameServerState: "Allocated" as const, lists: { [list]: { containsValue } } },
  {},
];
const SEAT = { lists: { players: { addValues: ["ana"], holdSeconds: 30 } } };

test.each([
  ["a game mode", orNew({ mode: "duel" })],
  ["a map", { selectors: withValue("maps", "harbor"), ...SEAT }],
])("a selector for %s keeps the request in its best cluster", async (_, request) => {
  const { world, send, far } = await open();
  await world.make(serverOf("lobby", { lists: { players: { capacity: 4n, values: [] } } }));
  expect(await send({ ...request, idempotencyKey: "k" })).toMatchObject({ outcome: "local" });
  expect(far.calls).toEqual([]);
});

test.each([{}, SEAT])(
  "a player is found in another cluster, although an idle server still lists them",
  async (seat) => {
    const { world, send } = await open();
    await world.make(serverOf("idle", { lists: { players: { capacity: 4n, values: ["ana"] } } }));
    expect(await send({ selectors: withValue("players", "ana"), ...seat })).toMatchObject({ outcome: "far" });
  },
);

test.each([
  ["local", "far"],
  ["far", "local"],
])("a player is found after a brief outage, and does not wait in a long one: %s, %s", async (...order) => {
  const { world, send, endpoint, clock } = await openFakeClusters(order);
  await world.make(serverOf("idle"));
  const far = endpoint("far");
  const request = { selectors: withValue("players", "ana").slice(0, 1) };
  far.behavior = "refusing";
  clock.after(700, () => {
    far.behavior = "working";
  });
  expect(await send({ ...request, idempotencyKey: "k" })).toMatchObject({ outcome: "far" });
  far.behavior = "refusing";
  await clock.advance(10_000);
  expect((await send(request)).ms).toBeLessThan(250);
});

test.each([
  ["empty", "NO_SERVER"],
  ["refusing", "UNAVAILABLE"],
] as const)("a player who may be in a cluster that is %s is told %s", async (behavior, reason) => {
  const { send, clock, endpoint } = await openFakeClusters(["far", "local"]);
  endpoint("far").behavior = behavior;
  await clock.advance(3000);
  for (const setting of [{}, ONLY_LOCAL_IS_NEAR]) {
    const { error, status } = await send({ selectors: withValue("players", "ana").slice(0, 1), ...setting });
    expect((error?.reported ?? status?.errorInfo)?.reason).toBe(reason);
  }
});

test.each([
  ["has filled up", failure("ResourceExhausted", NO_SERVER)],
  [
    "knows the key from a call with the fallback",
    failure("AlreadyExists", "reused", { info: { reason: "KEY_REUSED" } }),
  ],
])("a request goes on with its fallback if the cluster of its match %s", async (_, refusal) => {
  const { send, far } = await open();
  const allocate = far.allocate.bind(far);
  far.allocate = async (request, ...rest) =>
    request.idempotencyKey && request.gameServerSelectors.length === 1 ? refused(refusal) : allocate(request, ...rest);
  const { outcome } = await send({ ...orNew({ match: "m1" }), idempotencyKey: "k" });
  expect(outcome).toBe(refusal.code === "AlreadyExists" ? "far" : "local");
});

test("a dry run does not look for a match in another cluster", async () => {
  const { send, far } = await open();
  const { outcome } = await send({ ...orNew({ match: "m1" }), ...ONLY_LOCAL_IS_NEAR }, { dryRun: true });
  expect([outcome, far.calls]).toEqual(["local", []]);
});

test("a key stays with a named match whose response was lost, and starts no other", async () => {
  const { send, far } = await open();
  const allocate = far.allocate.bind(far);
  far.allocate = (request, ...rest) => {
    far.behavior = request.idempotencyKey ? "failing" : "working";
    return allocate(request, ...rest);
  };
  const { error } = await send({ ...orNew({ match: "m1" }), idempotencyKey: "k" });
  expect(error?.reported).toEqual({ reason: "OUTCOME_UNKNOWN", metadata: { cluster: "far" } });
  expect(far.calls.filter(({ request }) => request.gameServerSelectors.length > 1)).toEqual([]);
});

test("a key that was used here takes no second server in the cluster of a named match", async () => {
  const { world, client, send, endpoint } = await openFakeClusters(["near", "far", "local"]);
  const [near, far] = [endpoint("near"), endpoint("far")];
  await world.make(serverOf("idle"));
  near.behavior = "empty";
  const request = { ...orNew({ match: "m1" }), idempotencyKey: "k" };
  const { status } = await send({ ...request, ...LOCAL_ONLY });
  await client.patch(GAMESERVERS, "default", status?.gameServerName ?? "", {
    type: "merge",
    patch: { metadata: { labels: { match: null } } },
  });
  await world.settle();
  expect((await send(request)).status).toMatchObject({ gameServerName: status?.gameServerName, replayed: true });
  expect([...near.calls, ...far.calls].filter(({ request }) => request.idempotencyKey)).toEqual([]);
  // Only the record of the local use is left.
  expect((await client.list(ALLOCATIONKEYS)).items).toHaveLength(1);
});

test("the search in a failed cluster does not use up the wait for a new server", async () => {
  const { world, send, endpoint, clock } = await openFakeClusters(["local", "far"]);
  endpoint("far").behavior = "refusing";
  clock.after(200, () => void world.make(serverOf("idle")));
  expect(await send({ ...orNew({ match: "m1" }), waitSeconds: 1 })).toMatchObject({ outcome: "local" });
});

test("a search changes nothing in a cluster that ignores dry runs, and a found match gets no fallback", async () => {
  const { send, far } = await open();
  await send({ ...orNew({ match: "m1" }), ...SEAT, idempotencyKey: "k" });
  const [search, join] = far.calls.map(({ request }) => request);
  expect(search).toMatchObject({ idempotencyKey: "", lists: {} });
  expect(search?.metadata?.labels ?? {}).toEqual({});
  for (const request of [search, join]) expect(request?.gameServerSelectors).toHaveLength(1);
});

test.each(["hanging", "failing", "silent"] as const)("a %s cluster fails no new match in another", async (behavior) => {
  const { world, start, far, clock } = await open();
  far.behavior = behavior;
  const results = [];
  for (const match of names(5)) {
    results.push(start({ ...orNew({ match }), idempotencyKey: match }));
    await world.settle();
    await clock.advance(100);
  }
  for (const { outcome, ms } of await world.until(Promise.all(results))) {
    expect(outcome).toBe("local");
    expect(ms).toBeLessThan(1500);
  }
});

async function openWithFarDown() {
  const clusters = await open();
  clusters.far.behavior = "hanging";
  for (const idempotencyKey of names(3)) await clusters.send({ ...inRegion("far"), idempotencyKey });
  return clusters;
}

test("a player is found in a cluster that has lost other responses", async () => {
  const { send, far } = await openWithFarDown();
  far.behavior = "working";
  expect(await send({ selectors: withValue("players", "ana") })).toMatchObject({ outcome: "far" });
});

test("a cluster that is down and silent does not delay every search", async () => {
  const { send } = await openWithFarDown();
  await send(orNew({ match: "m1" }));
  expect((await send(orNew({ match: "m2" }))).ms).toBeLessThan(500);
});

test("a world stays in the one cluster that its request selects", async () => {
  const { send, far } = await open();
  expect(await send({ exclusiveKey: "guild", ...inRegion("far") })).toMatchObject({ outcome: "far" });
  far.behavior = "refusing";
  expect((await send({ exclusiveKey: "guild", ...inRegion("far") })).error?.reported.reason).toBe("UNAVAILABLE");
  const { error } = await send({ exclusiveKey: "guild", ...inRegion("far", "local") });
  expect(error?.reported.reason).toBe("BAD_POLICY");
  const multiClusterSetting = { policySelector: { matchLabels: { [REGION_LABEL]: "farr" } } };
  expect((await send({ multiClusterSetting })).error?.reported.metadata?.message).toContain('"farr"');
});

test("a player who may be in an overloaded cluster is not told that there is no server", async () => {
  const { send, endpoint } = await openFakeClusters(["far", "local"]);
  endpoint("far").behavior = "overloaded";
  const { error, status } = await send({ selectors: withValue("players", "ana").slice(0, 1) });
  expect((error?.reported ?? status?.errorInfo)?.reason).toBe("UNAVAILABLE");
});

test.each([
  ["far", "local"],
  ["local", "far"],
])("a match in a cluster that is too busy to admit a player is not started again: %s, %s", async (...order) => {
  const { world, send, endpoint } = await openFakeClusters(order);
  await world.make(serverOf("idle"));
  const far = endpoint("far");
  const allocate = far.allocate.bind(far);
  const busy = vi.spyOn(far, "allocate").mockImplementation((request, ...rest) => {
    far.behavior = request.idempotencyKey ? "overloaded" : "working";
    return allocate(request, ...rest);
  });
  const request = { ...orNew({ match: "m1" }), idempotencyKey: "k" };
  const { error, status } = await send(request);
  expect((error?.reported ?? status?.errorInfo)?.reason).toBe("OVERLOADED");
  busy.mockRestore();
  far.behavior = "working";
  expect(await send(request)).toMatchObject({ outcome: "far" });
});
