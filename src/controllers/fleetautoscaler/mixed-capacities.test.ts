/**
 * Each game sets the capacity of its map, and bursts of full matches take the Ready servers.
 * @module-tag extra
 */
import { expect, test } from "vitest";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { NODES } from "#api/core/resources.ts";
import { inState } from "#tests/controller-harness/arena.ts";
import { changeObject } from "#tests/controller-harness/changes.ts";
import { policyFleet } from "#tests/controller-harness/policy-fleet.ts";
import type { World } from "#tests/controller-harness/world.ts";

const [MAX, BUFFER] = [640, 128];
const sync = { type: "FixedInterval", fixedInterval: { seconds: 30 } } as const;

interface Day {
  readonly template?: bigint;
  readonly max?: number;
  /** The controller restarts after each burst. */
  readonly restarts?: boolean;
}

/** Each new game sets the capacity of the next map. */
function rotateMaps(world: World, slots: { game: bigint }, maps: readonly bigint[]): void {
  const setState = world.nodes.setState;
  let starts = 0;
  world.nodes.setState = (server, state) => {
    if (state === "RequestReady") slots.game = maps[starts++ % maps.length] ?? 0n;
    return setState(server, state);
  };
}

const setRooms = (world: World, name: string | undefined, rooms: { capacity?: bigint; count?: bigint }) =>
  changeObject(world.api.client, GAMESERVERS, name ?? "", (server) => ({
    ...server,
    status: { ...server.status, counters: { rooms } },
  }));

async function slotsIn(world: World, state: "Ready" | "Allocated"): Promise<number> {
  const servers = inState(await world.servers(), state);
  return servers.reduce((sum, { status }) => sum + Number(status?.counters?.rooms?.capacity), 0);
}

/** Starts a full match on each Ready server. */
async function fillAll(world: World): Promise<void> {
  for (const { metadata, status } of inState(await world.servers(), "Ready")) {
    await world.allocate("arena", {});
    const { capacity } = status?.counters?.rooms ?? {};
    await setRooms(world, metadata.name, { capacity, count: capacity });
  }
}

/** Returns the fleet's highest capacity, and its capacity and free slots in the end. */
async function bursts(maps: readonly bigint[], { template = 64n, max = MAX, restarts = false }: Day = {}) {
  const policy = { type: "Counter", counter: { key: "rooms", bufferSize: BUFFER, maxCapacity: BigInt(max) } } as const;
  const slots = { kind: "counters" as const, template, game: 64n };
  const { world, pass } = await policyFleet({ policy, sync, slots });
  rotateMaps(world, slots, maps);
  const result = { peak: 0, capacity: 0, free: 0 };
  const measure = async () => {
    result.free = await slotsIn(world, "Ready");
    result.capacity = result.free + (await slotsIn(world, "Allocated"));
    result.peak = Math.max(result.peak, result.capacity);
  };
  await pass(10);
  for (let burst = 0; burst < 4 && result.peak <= max; burst++) {
    await fillAll(world);
    if (restarts) {
      await world.stopControllers();
      world.startControllers();
    }
    await pass(burst === 0 ? 60 : 30, measure);
  }
  await pass(180, measure);
  return result;
}

async function expectNearMaximum(maps: readonly bigint[], day?: Day): Promise<void> {
  const { peak, capacity, free } = await bursts(maps, day);
  expect(peak).toBeLessThanOrEqual(MAX + 64);
  // The caution must not starve the fleet: it has its buffer, or no room for another large server.
  expect(Math.max(free - BUFFER, capacity + 64 - MAX)).toBeGreaterThanOrEqual(0);
}

const ONE_TINY = [64n, 64n, 64n, 2n];

test("a fleet stays within one server of maxCapacity if one map in four has 2 slots", () =>
  expectNearMaximum(ONE_TINY));

test.for<[string, bigint[], Day?]>([
  ["every map has 64 slots", [64n]],
  ["one map in three has 8 slots", [64n, 64n, 8n]],
  ["maps have 16, 32 or 64 slots", [64n, 32n, 16n]],
  ["most maps are small", [4n, 4n, 4n, 64n]],
  ["the template declares far more", ONE_TINY, { template: 1000n }],
  ["the template declares less", ONE_TINY, { template: 2n }],
  ["the controller restarts", ONE_TINY, { restarts: true }],
])("a fleet stays within one server of maxCapacity if %s", { tags: "slow" }, ([, maps, day]) =>
  expectNearMaximum(maps, day),
);

test("far below maxCapacity, one small map does not multiply the buffer", { tags: "slow" }, async () => {
  const { peak, free } = await bursts(ONE_TINY, { max: 99_000 });
  expect(free).toBeGreaterThanOrEqual(BUFFER);
  // Each of the four bursts takes a buffer, and one is left.
  expect(peak).toBeLessThanOrEqual(5 * 2 * BUFFER);
});

test.for<[string, (world: World) => Promise<unknown>]>([
  [
    "a cordon",
    ({ api }) => api.client.patch(NODES, "", "node-1", { type: "merge", patch: { spec: { unschedulable: true } } }),
  ],
  ["a named world", (world) => world.allocate("arena", { exclusiveKey: "camp" })],
  [
    "a release",
    (world) =>
      world.changeFleet("arena", (fleet) => ({
        ...fleet,
        spec: { ...fleet.spec, template: { ...fleet.spec.template, metadata: { labels: { build: "2" } } } },
      })),
  ],
])("a rare, large map does not cost the buffer after %s", { tags: "slow" }, async ([, change]) => {
  const policy = { type: "Counter", counter: { key: "rooms", bufferSize: 120, maxCapacity: 400n } } as const;
  const slots = { kind: "counters" as const, template: 64n, game: 10n };
  const { world, pass } = await policyFleet({ policy, sync, slots });
  rotateMaps(world, slots, [...Array(7).fill(10n), 64n, 10n, 10n]);
  await pass(60);
  await fillAll(world);
  await world.nodes.add("node-2");
  await pass(120);
  await change(world);
  await pass(240);
  const free = await slotsIn(world, "Ready");
  expect(free).toBeGreaterThanOrEqual(120);
  expect(free + (await slotsIn(world, "Allocated"))).toBeLessThanOrEqual(400 + 64);
});

test("games that set their capacity just after Ready() refill their buffer in two syncs", {
  tags: "slow",
}, async () => {
  const policy = { type: "Counter", counter: { key: "rooms", bufferSize: 60, maxCapacity: 100_000n } } as const;
  const { world, pass } = await policyFleet({ policy, sync, slots: { kind: "counters", template: 1000n } });
  const games = async () => {
    for (const { metadata, status } of await world.servers())
      if (status?.state === "Allocated") await setRooms(world, metadata.name, { capacity: 10n, count: 10n });
      else if (status?.state === "Ready") await setRooms(world, metadata.name, { capacity: 10n, count: 0n });
  };
  await pass(120, games);
  await fillAll(world);
  // Callers take the next servers before their games have set a capacity.
  await pass(120, () => fillAll(world).then(games));
  await pass(70, games);
  expect(await slotsIn(world, "Ready")).toBeGreaterThanOrEqual(60);
});
