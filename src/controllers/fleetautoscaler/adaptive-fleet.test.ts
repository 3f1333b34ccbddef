/**
 * The adaptive buffer with all controllers and the allocation engine running.
 * @module-tag extra
 */
import { expect, test } from "vitest";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { FLEETAUTOSCALERS } from "#api/autoscaling/resources.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { withFaults } from "#kube/testing/fault-injection.ts";
import { inState, withFleet } from "#tests/controller-harness/arena.ts";
import { fleetOf, templateOf } from "#tests/controller-harness/changes.ts";
import { autoscaled } from "#tests/controller-harness/release-fleets.ts";
import { Traffic } from "#tests/controller-harness/traffic.ts";
import type { World } from "#tests/controller-harness/world.ts";

const change = (world: World, spec: JsonObject) =>
  world.api.client.patch(FLEETAUTOSCALERS, "default", "arena", { type: "merge", patch: { spec } });
const adaptiveStatus = async (world: World) =>
  (await world.api.client.get(FLEETAUTOSCALERS, "default", "arena")).status?.adaptiveBuffer;
const sizeOf = async (world: World) => (await adaptiveStatus(world))?.size ?? Number.NaN;
/** Only a drained buffer or a refusal can cause an evaluation within these tests. */
const ADAPTIVE = { behavior: { adaptiveBuffer: {} }, sync: { fixedInterval: { seconds: 600 } } };

/** One request a second, and servers that start in about 3 s, against a floor of 1. */
async function busy(options = {}) {
  const { world, traffic } = await autoscaled(1, { startMs: 2000, matchMs: 6000, ...options });
  await change(world, { ...ADAPTIVE, sync: { fixedInterval: { seconds: 2 } } });
  await traffic.run(25_000);
  return { world, traffic };
}

test("grows between syncs until no request is refused, and reports its inputs in the status", {
  tags: "main",
}, async () => {
  const { world, traffic } = await autoscaled(1, { startMs: 2000, matchMs: 600_000 });
  await change(world, ADAPTIVE);
  await traffic.run(15_000);
  const { refused } = traffic;
  expect(refused).toBeGreaterThan(0);
  await traffic.run(15_000);
  expect(traffic.refused).toBe(refused);
  const { size, demandPerMinute, startSeconds } = (await adaptiveStatus(world)) ?? {};
  expect(size).toBeLessThan(16);
  expect(demandPerMinute).toSatisfy((value) => value > 40 && value < 80);
  expect(startSeconds).toSatisfy((value) => value >= 2 && value < 4.5);
});

test("keeps its size through a restart and a change of the spec, and reports nothing once it is removed", {
  tags: "slow",
}, async () => {
  const { world, traffic } = await busy();
  const before = await sizeOf(world);
  expect(before).toBeGreaterThan(5);
  await world.stopControllers();
  world.startControllers();
  await traffic.idle(2000);
  await change(world, { behavior: { adaptiveBuffer: { maxBufferSize: 50 } } });
  await traffic.idle(2000);
  expect(await sizeOf(world)).toBeGreaterThanOrEqual(before - 1);
  expect(await sizeOf(world)).toBeLessThanOrEqual(before + 1);

  await change(world, { behavior: { adaptiveBuffer: { maxBufferSize: 3 } } });
  await traffic.idle(1000);
  expect(await sizeOf(world)).toBe(3);
  await change(world, { behavior: null });
  await traffic.idle(1000);
  expect(await adaptiveStatus(world)).toBeUndefined();
});

test("holds its size while every new server crashes and callers retry", { tags: "slow" }, async () => {
  const { world, traffic } = await busy();
  const before = await sizeOf(world);
  world.nodes.gamesEnd = "Failed";
  for (let second = 0; second < 30; second++) {
    await Promise.all(Array.from({ length: second < 15 ? 0 : 20 }, () => traffic.request()));
    await traffic.run(1000);
  }
  await traffic.idle(600_000, 20_000);
  expect(await adaptiveStatus(world)).toMatchObject({ stalled: true });
  expect(await sizeOf(world)).toSatisfy((size) => size >= before - 1 && size <= before + 2);
});

test("refused requests write no AllocationDemand without an adaptive buffer, and about one a second with one", async () => {
  let writes = 0;
  const { world, traffic } = await autoscaled(1, {
    wrapClient: (client) =>
      withFaults(
        client,
        ({ verb, resource }) => void (resource === "allocationdemands" && /create|patch/.test(verb) && writes++),
      ),
  });
  const refuse = async () => {
    for (let each = 0; each < 50; each++) {
      await world.request("missing");
      await world.pass(100);
    }
  };
  await refuse();
  expect(writes).toBe(0);
  await change(world, ADAPTIVE);
  await traffic.idle(500);
  await refuse();
  expect(writes).toSatisfy((count) => count >= 5 && count <= 7);
  expect(await sizeOf(world)).toBe(1);
});

test("a refused request counts toward demandPerMinute", async () => {
  const demandAfter = async (requests: number) => {
    const { world, traffic } = await autoscaled(2);
    await change(world, ADAPTIVE);
    await traffic.idle(500);
    await Promise.all(Array.from({ length: requests }, () => traffic.request()));
    await traffic.idle(1500);
    return (await adaptiveStatus(world))?.demandPerMinute ?? 0;
  };
  expect((await demandAfter(6)) / (await demandAfter(2))).toBeCloseTo(3, 1);
});

test("refusals still count after allocations have overwritten the fleet label of the Ready servers", async () => {
  const { world, traffic } = await autoscaled(2, { startMs: 60_000 });
  await change(world, ADAPTIVE);
  await traffic.idle(500);
  for (let each = 0; each < 2; each++)
    await world.allocate("arena", { metadata: { labels: { "agones.dev/fleet": "lobby" } } });
  await traffic.idle(5000);
  const before = (await adaptiveStatus(world))?.demandPerMinute ?? 0;
  await Promise.all(Array.from({ length: 4 }, () => traffic.request()));
  await traffic.idle(1500);
  expect(traffic.refused).toBe(4);
  expect((await adaptiveStatus(world))?.demandPerMinute).toBeGreaterThan(before);
});

test("requests that match no Ready server do not count as demand", async () => {
  const { world, traffic } = await autoscaled(5);
  await change(world, { ...ADAPTIVE, sync: { fixedInterval: { seconds: 1 } } });
  await traffic.idle(500);
  await traffic.request();
  await traffic.idle(6000);
  const before = (await adaptiveStatus(world))?.demandPerMinute ?? 0;
  await world.allocate("arena", {
    selectors: [{ matchLabels: { "agones.dev/fleet": "arena", "agones.dev/sdk-map": "rare" } }],
  });
  await traffic.idle(2000);
  expect(before).toBeGreaterThan(0);
  expect((await adaptiveStatus(world))?.demandPerMinute).toBeLessThan(before);
});

test("a fleet with most of its buffer left is not scaled before the next sync", async () => {
  const { world, traffic } = await autoscaled(25, { everyMs: 3000, matchMs: 600_000 });
  await change(world, ADAPTIVE);
  await traffic.run(18_000);
  expect([traffic.served.length, (await traffic.fleet()).spec.replicas]).toEqual([6, 25]);
});

test("the autoscaler's write rate does not grow with the number of allocations", async () => {
  let writes = 0;
  const { world, traffic } = await autoscaled(60, {
    wrapClient: (client) =>
      withFaults(
        client,
        ({ verb, resource }) => void (/^fleetautoscalers|\/scale$/.test(resource) && verb !== "watch" && writes++),
      ),
  });
  await change(world, ADAPTIVE);
  await traffic.idle(1000);
  writes = 0;
  for (let each = 0; each < 30; each++) await Promise.all([world.request("arena"), world.pass(100)]);
  expect(writes).toSatisfy((count) => count > 0 && count <= 8);
});

test("with a List policy, demand and size are in slots, and freed slots count toward returnedPerMinute", async () => {
  const { spec } = templateOf("good");
  const world = await withFleet(undefined);
  const traffic = new Traffic(world, { matchMs: 3_600_000 });
  const template = { spec: { ...spec, lists: { players: { capacity: 10n } } } };
  await traffic.open(fleetOf("arena", 0, "good", { template }), {
    type: "List",
    list: { key: "players", bufferSize: 10, maxCapacity: 500n },
  });
  await change(world, { ...ADAPTIVE, sync: { fixedInterval: { seconds: 5 } } });
  const selectors = ["Allocated", "Ready"].map((gameServerState) => ({
    gameServerState,
    lists: { players: { minAvailable: 4n } },
  }));
  for (let second = 0; second < 40; second++) {
    await world.allocate("arena", { selectors, lists: { players: { addValues: ["a", "b", "c", "d"] } } });
    await traffic.idle(500);
    for (const server of inState(await world.servers(), "Allocated"))
      await world.api.client.update(GAMESERVERS, {
        ...server,
        status: { ...server.status, lists: { players: { capacity: 10n, values: [] } } },
      });
    await traffic.idle(500);
  }
  const { size = 0, demandPerMinute = 0, returnedPerMinute = 0 } = (await adaptiveStatus(world)) ?? {};
  expect(demandPerMinute).toSatisfy((value) => value > 180 && value < 260);
  expect(returnedPerMinute / demandPerMinute).toSatisfy((share) => share > 0.5 && share < 1.2);
  expect(size).toBeGreaterThan(10);
  await traffic.idle(6000);
  expect((await traffic.fleet()).spec.replicas).toBe(Math.ceil((await sizeOf(world)) / 10));
});

test("minBufferSize and maxBufferSize bound a percentage bufferSize", async () => {
  const { world, traffic } = await autoscaled(
    { type: "Buffer", buffer: { bufferSize: "50%", minReplicas: 1, maxReplicas: 50 } },
    { matchMs: 600_000, everyMs: 2000 },
  );
  await change(world, { behavior: { minBufferSize: 3, maxBufferSize: 4 } });
  await traffic.idle(3000);
  expect(await traffic.ready()).toHaveLength(3);
  await traffic.run(16_000);
  await traffic.idle(4000);
  expect([traffic.refused, (await traffic.ready()).length]).toEqual([0, 4]);
});

test("measures a reused server from the end of its match", async () => {
  const template = { spec: { ...templateOf("good").spec, reuse: { maxMatches: 100 } } };
  const { world, traffic } = await autoscaled(1, { everyMs: 4000, matchMs: 4000, spec: { template } });
  await change(world, { ...ADAPTIVE, sync: { fixedInterval: { seconds: 2 } } });
  traffic.onReused = ({ metadata: { uid } }) => {
    traffic.hung.add(uid);
    world.clock.after(8000, () => traffic.hung.delete(uid));
  };
  await traffic.run(70_000);
  expect((await adaptiveStatus(world))?.startSeconds).toBeGreaterThan(5);
});
