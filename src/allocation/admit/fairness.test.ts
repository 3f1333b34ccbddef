/** @module-tag extra */
import { expect, test } from "vitest";
import { GAMESERVERS } from "#api/agones/resources.ts";
import type { GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import { DEFAULT_MAX_WRITES } from "#api/allocation/limits.ts";
import { NAMESPACES } from "#api/core/resources.ts";
import { statusError } from "#api/meta/status.ts";
import { names, openAllocationWorld, requestOf, serverOf } from "#tests/controller-harness/allocation.ts";

interface FleetOptions {
  readonly servers: number;
  writeMs: number;
  readonly fails?: boolean;
  readonly namespace?: string;
}

interface CallOptions {
  readonly leavesAfterMs?: number;
  readonly spec?: GameServerAllocationSpec;
}

const selectorOf = (fleet: string) => ({ matchLabels: { "agones.dev/fleet": fleet } });
const served = (results: readonly { outcome: string }[]) =>
  results.filter(({ outcome }) => outcome === "Allocated").length;
const shareOf = (running: Map<unknown, string>, fleet: string) =>
  [...running.values()].filter((each) => each === fleet).length / running.size;

/** An engine for fleets whose updates each take their own time. */
async function withFleets(fleets: Record<string, FleetOptions>) {
  const world = await openAllocationWorld();
  await world.api.client.create(NAMESPACES, { apiVersion: "v1", kind: "Namespace", metadata: { name: "other" } });
  for (const [fleet, { servers, namespace = "default" }] of Object.entries(fleets))
    for (const name of names(servers)) {
      const server = serverOf(`${fleet}-${name}`, {}, { "agones.dev/fleet": fleet });
      await world.make({ ...server, metadata: { ...server.metadata, namespace } });
    }
  const writes = { running: new Map<unknown, string>(), most: 0 };
  const engine = await world.engine((client) => ({
    ...client,
    update: async (type, object, options) => {
      const fleet = object.metadata.labels?.["agones.dev/fleet"] ?? "";
      if (!fleets[fleet]) return client.update(type, object, options);
      writes.most = Math.max(writes.most, writes.running.set(object.metadata.name, fleet).size);
      await world.clock.sleep(fleets[fleet].writeMs);
      if (fleets[fleet].fails) throw statusError("InternalError", "failed calling webhook");
      writes.running.delete(object.metadata.name);
      return client.update(type, object, options);
    },
  }));
  const call = async (
    fleet: string,
    timeoutMs?: number,
    { leavesAfterMs = timeoutMs, spec = {} }: CallOptions = {},
  ) => {
    const started = world.clock.monotonic();
    const caller = new AbortController();
    const stay = leavesAfterMs === undefined ? undefined : world.clock.after(leavesAfterMs, () => caller.abort());
    const request = requestOf({ selectors: [selectorOf(fleet)], ...spec });
    const options = { timeoutMs, signal: caller.signal };
    const outcome = await engine.allocate(fleets[fleet]?.namespace ?? "default", request, options).then(
      ({ state }) => state,
      ({ status }) => status?.reason,
    );
    stay?.();
    return { outcome: caller.signal.aborted ? "left" : outcome, ms: world.clock.monotonic() - started };
  };
  const every = <T>(ms: number, count: number, send: (index: number) => Promise<T>) =>
    Promise.all(names(count).map((_, index) => world.clock.sleep(index * ms).then(() => send(index))));
  const burst = (fleet: string, count: number) => Promise.all(names(count).map(() => call(fleet)));
  return { world, call, burst, every, writes };
}

test.each([
  [1, 1500, false],
  [1, 3000, false],
  [4, 3000, false],
  [1, 0, true],
  [1, 10_000, true],
])("%i busy fleets whose writes take %i ms (and fail: %s) do not slow another", async (count, writeMs, fails) => {
  const slow = names(count);
  const { world, call, burst, writes } = await withFleets({
    ...Object.fromEntries(slow.map((fleet) => [fleet, { servers: 80 / count, writeMs, fails }])),
    healthy: { servers: 10, writeMs: 10 },
  });
  for (const fleet of slow) void burst(fleet, 80 / count);
  const calls = [];
  for (const _ of names(10)) {
    await world.clock.advance(700);
    calls.push(call("healthy", 2000));
  }
  const results = await world.until(Promise.all(calls));
  expect(results.map(({ outcome }) => outcome)).toEqual(Array(10).fill("Allocated"));
  // Several fleets that turn slow together look like a slow API server, until a probe of the healthy one has succeeded.
  expect(Math.max(...results.slice(count > 1 ? 2 : 0).map(({ ms }) => ms))).toBeLessThanOrEqual(260);
  for (const running of Map.groupBy(writes.running.values(), String).values())
    expect(running.length).toBeLessThanOrEqual(DEFAULT_MAX_WRITES);
});

test("a busy fleet is served beside one whose callers time out on its slow updates", async () => {
  const { world, call, every } = await withFleets({
    slow: { servers: 60, writeMs: 3000 },
    busy: { servers: 200, writeMs: 150 },
  });
  void every(100, 60, () => call("slow", 2000));
  expect(served(await world.until(every(30, 200, () => call("busy", 1000))))).toBe(200);
});

test("a fleet that is flooded does not hold up a slow one", { tags: "main" }, async () => {
  const { world, burst } = await withFleets({
    flooded: { servers: 150, writeMs: 200 },
    slow: { servers: 10, writeMs: 1500 },
  });
  void burst("flooded", 150);
  const results = await world.until(burst("slow", 4));
  expect(results.map(({ outcome }) => outcome)).toEqual(Array(4).fill("Allocated"));
  // They start within two rounds of the flooded fleet's writes.
  expect(Math.max(...results.map(({ ms }) => ms))).toBeLessThanOrEqual(1500 + 2 * 200);
});

test("fleets of equal speed share the slots equally, whichever asked first", async () => {
  const fleet = { servers: 100, writeMs: 100 };
  const { world, burst, writes } = await withFleets({ first: fleet, second: fleet });
  const calls = Promise.all([burst("first", 100), burst("second", 100)]);
  await world.clock.advance(550);
  for (const name of ["first", "second"]) expect(shareOf(writes.running, name)).toBeGreaterThanOrEqual(0.4);
  await world.until(calls);
  expect(writes.most).toBeLessThanOrEqual(DEFAULT_MAX_WRITES);
});

test("a namespace gets no more slots for having more fleets", async () => {
  const many = names(12);
  const { world, burst, writes } = await withFleets({
    ...Object.fromEntries(many.map((fleet) => [fleet, { servers: 6, writeMs: 100 }])),
    single: { servers: 40, writeMs: 100, namespace: "other" },
  });
  const calls = Promise.all([...many.map((fleet) => burst(fleet, 6)), burst("single", 40)]);
  await world.clock.advance(450);
  expect(shareOf(writes.running, "single")).toBeGreaterThanOrEqual(0.4);
  await world.until(calls);
});

test.each([1000, undefined])(
  "when the API server turns slow for all fleets, few servers leak (deadline %s)",
  async (timeoutMs) => {
    const all = names(20);
    const fleet = { servers: 10, writeMs: 20 };
    const { world, call, every, writes } = await withFleets(Object.fromEntries(all.map((name) => [name, fleet])));
    const send = (index: number) => call(all[index % 20] as string, timeoutMs, { leavesAfterMs: 1000 });
    expect(served(await world.until(every(10, 40, send)))).toBe(40);
    fleet.writeMs = 1500;
    expect(served(await world.until(every(20, 300, send)))).toBe(0);
    await world.clock.advance(5000);
    const { items } = await world.api.client.list(GAMESERVERS);
    expect(items.filter(({ status }) => status?.state === "Allocated").length - 40).toBeLessThanOrEqual(20);
    // The probes come on top of the limit: four a second, until the first caller leaves.
    expect(writes.most).toBeLessThanOrEqual(DEFAULT_MAX_WRITES + 5);
  },
);

test("steady traffic on a fast fleet does not hold up a slower one with short deadlines", async () => {
  const { world, call, every } = await withFleets({
    fast: { servers: 100, writeMs: 20, namespace: "other" },
    slower: { servers: 10, writeMs: 150 },
  });
  void every(15, 100, () => call("fast"));
  const results = await world.until(every(150, 10, () => call("slower", 500)));
  expect(results).toEqual(Array(10).fill({ outcome: "Allocated", ms: 150 }));
});

test.each([1000, undefined])("a cancellation does not delay the other callers (deadline %s)", async (timeoutMs) => {
  const { world, call, every } = await withFleets({
    busy: { servers: 60, writeMs: 30, namespace: "other" },
    mine: { servers: 12, writeMs: 30 },
  });
  void every(20, 60, () => call("busy"));
  await world.until(call("mine", timeoutMs, { leavesAfterMs: 10 }));
  const results = await world.until(every(100, 10, () => call("mine", timeoutMs)));
  expect(results).toEqual(Array(10).fill({ outcome: "Allocated", ms: 30 }));
});

test("requests that can fall back on a fast fleet are not refused for the speed of a slow one", async () => {
  const { world, call } = await withFleets({
    slow: { servers: 14, writeMs: 1000 },
    fast: { servers: 110, writeMs: 10 },
  });
  for (const _ of [1, 2]) await world.until(call("slow"));
  const spec = { selectors: [selectorOf("slow"), selectorOf("fast")] };
  expect(served(await world.until(Promise.all(names(120).map(() => call("slow", 10_000, { spec })))))).toBe(120);
});
