/** Each game sets the capacity of its map, and bursts of full matches take the Ready servers. */
import { expect, test } from "vitest";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { inState } from "#tests/controller-harness/arena.ts";
import { changeObject } from "#tests/controller-harness/changes.ts";
import { policyFleet } from "#tests/controller-harness/policy-fleet.ts";

const [MAX, BUFFER] = [640, 128];
const sync = { type: "FixedInterval", fixedInterval: { seconds: 30 } } as const;

interface Day {
  readonly template?: bigint;
  readonly max?: number;
  /** The controller restarts after each burst. */
  readonly restarts?: boolean;
}

/** Returns the fleet's highest capacity, and its capacity and free slots in the end. */
async function bursts(maps: readonly bigint[], { template = 64n, max = MAX, restarts = false }: Day = {}) {
  const policy = { type: "Counter", counter: { key: "rooms", bufferSize: BUFFER, maxCapacity: BigInt(max) } } as const;
  const slots = { kind: "counters" as const, template, game: 64n };
  const { world, pass } = await policyFleet({ policy, sync, slots });
  const setState = world.nodes.setState;
  let starts = 0;
  world.nodes.setState = (server, state) => {
    if (state === "RequestReady") slots.game = maps[starts++ % maps.length] ?? 0n;
    return setState(server, state);
  };
  const result = { peak: 0, capacity: 0, free: 0 };
  const measure = async () => {
    const all = await world.servers();
    const slotsOf = (state: "Ready" | "Allocated") =>
      inState(all, state).reduce((sum, { status }) => sum + Number(status?.counters?.rooms?.capacity), 0);
    result.free = slotsOf("Ready");
    result.capacity = result.free + slotsOf("Allocated");
    result.peak = Math.max(result.peak, result.capacity);
  };
  await pass(10);
  for (let burst = 0; burst < 4 && result.peak <= max; burst++) {
    for (const { metadata, status } of inState(await world.servers(), "Ready")) {
      await world.allocate("arena", {});
      const { capacity } = status?.counters?.rooms ?? {};
      await changeObject(world.api.client, GAMESERVERS, metadata.name ?? "", (server) => ({
        ...server,
        status: { ...server.status, counters: { rooms: { capacity, count: capacity } } },
      }));
    }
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
