import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { expect, onTestFinished, test } from "vitest";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { ALLOCATIONDEMANDS } from "#api/allocation/coordination.ts";
import type { GameServerSelector } from "#api/allocation/gameserverallocation.ts";
import type { Client } from "#kube/client.ts";
import { withFaults } from "#kube/testing/fault-injection.ts";
import {
  type AllocationWorld,
  change,
  failing,
  nameOf,
  names,
  openAllocationWorld,
  requestOf,
  roomRequest,
  serverOf,
  sharedServer,
} from "#tests/controller-harness/allocation.ts";
import { SHUTTING_DOWN } from "../failure.ts";

const waiting = requestOf({ waitSeconds: 20 });

async function demandIn({ clock, api }: AllocationWorld): Promise<number[]> {
  await clock.advance(100);
  const { items } = await api.client.list(ALLOCATIONDEMANDS);
  return items.flatMap(({ spec }) => spec.requests.map(({ count }) => count));
}

test("requests are served in arrival order, across selectors, keys and conflicts", async () => {
  const world = await openAllocationWorld();
  const engine = await world.engine(failing({ type: "conflict" }));
  const specs = [
    { selectors: [{ matchLabels: { never: "matches" } }] },
    {},
    { idempotencyKey: "k" },
    { selectors: [{}] },
    {},
  ];
  const results = specs.map((spec) => engine.allocate("default", requestOf({ waitSeconds: 20, ...spec })).then(nameOf));
  await world.clock.advance(19_999);
  for (const name of ["a", "b", "c", "d"]) await world.make(serverOf(name));
  await world.clock.advance(1);
  expect(await Promise.all(results)).toEqual(["UnAllocated", "a", "b", "c", "d"]);
});

test("requests that wait with one key all get its server at once, on any replica", async () => {
  const world = await openAllocationWorld();
  const [first, second] = [await world.engine(), await world.engine()];
  const wait = (engine: typeof first, idempotencyKey: string) =>
    engine.allocate("default", requestOf({ waitSeconds: 50, idempotencyKey })).then(nameOf);
  const results = [wait(first, "k"), wait(first, "k"), wait(second, "k")];
  const other = wait(first, "other");
  await world.clock.advance(1000);
  const started = world.clock.monotonic();
  await world.make(serverOf("a"));
  expect(await world.until(Promise.all(results))).toEqual(["a", "a", "a"]);
  expect(world.clock.monotonic() - started).toBeLessThan(1000);
  await world.make(serverOf("b"));
  expect(await world.until(other)).toBe("b");
});

test("a request with the maximum waitSeconds is served when an Allocated server gains capacity", async () => {
  const world = await openAllocationWorld();
  await world.make(sharedServer("a", 0n));
  const result = (await world.engine()).allocate("default", roomRequest({ waitSeconds: 50 }));
  await world.clock.advance(49_000);
  await change(world, "a", { counters: { rooms: { count: 0n, capacity: 1n } } });
  expect(nameOf(await result)).toBe("a");
});

test("an aborted waiting request takes no server, and is removed from the AllocationDemand", async () => {
  const world = await openAllocationWorld();
  const engine = await world.engine();
  const caller = new AbortController();
  const leaves = engine.allocate("default", waiting, { signal: caller.signal });
  const stays = engine.allocate("default", waiting);
  expect(await demandIn(world)).toEqual([2]);
  caller.abort(new Error("left"));
  await expect(leaves).rejects.toThrow("left");
  expect(await demandIn(world)).toEqual([1]);
  await world.make(serverOf("a"), serverOf("b"));
  expect(nameOf(await stays)).toBe("a");
  expect((await world.get("b")).status?.state).toBe("Ready");
  expect(await demandIn(world)).toEqual([]);
});

test("a request whose server is taken first becomes demand, and waits for the next", async () => {
  const world = await openAllocationWorld();
  await world.make(serverOf("a"));
  const engine = await world.engine(failing({ type: "delay", until: world.clock.sleep(10) }));
  const result = engine.allocate("default", waiting);
  await change(world, "a", { state: "Allocated" });
  expect(await demandIn(world)).toEqual([1]);
  await world.make(serverOf("b"));
  expect(nameOf(await result)).toBe("b");
});

test("a request that has waited gets its server although a shutdown begins during the write", async () => {
  const world = await openAllocationWorld();
  const engine = await world.engine(failing({ type: "delay", until: world.clock.sleep(100) }));
  const stop = new AbortController();
  const result = engine.allocate("default", waiting, { signal: stop.signal });
  await world.make(serverOf("a"));
  stop.abort(SHUTTING_DOWN);
  expect(nameOf(await world.until(result))).toBe("a");
});

test("a keyed request goes on to wait if there is no time to look for an earlier result", async () => {
  const world = await openAllocationWorld();
  const engine = await world.engine((client) =>
    withFaults(client, ({ verb }) => (verb === "get" ? { type: "delay", until: new Promise(() => {}) } : undefined)),
  );
  const results = names(20).map((idempotencyKey) =>
    engine.allocate("default", requestOf({ waitSeconds: 1, idempotencyKey }), { timeoutMs: 1000 }).then(nameOf, String),
  );
  await world.clock.advance(900);
  await world.make(serverOf("a"));
  expect(await Promise.race(results)).toBe("a");
});

test("a waiting request is served when one of many dead servers turns out to be running", async () => {
  const world = await openAllocationWorld();
  await world.make(...names(40).map((name) => serverOf(name)));
  let running = "";
  const living = {
    reportedOrTimedOut: async () => {},
    isLiving: ({ metadata }: GameServer) => metadata.name === running,
  };
  const engine = await world.engine(undefined, undefined, { living });
  await world.settle();
  const timers = world.clock.pending;
  const result = engine.allocate("default", waiting).then(nameOf);
  await world.clock.advance(2000);
  running = "s-039";
  await world.clock.advance(1000);
  expect(await Promise.race([result, "still waiting"])).toBe("s-039");
  expect(world.clock.pending).toBe(timers);
});

test("requests that have waited are not kept in memory", async () => {
  const world = await openAllocationWorld();
  const engine = await world.engine();
  const { signal } = new AbortController();
  const kept = [{}, { idempotencyKey: "k" }, { exclusiveKey: "castle" }].map((spec, at) => {
    const request = requestOf({ ...spec, waitSeconds: 1, selectors: [{ matchLabels: { match: `${at}` } }] });
    void engine.allocate("default", request, { signal });
    return new WeakRef(request.spec ?? {});
  });
  await world.clock.advance(2000);
  setFlagsFromString("--expose-gc");
  onTestFinished(() => setFlagsFromString("--no-expose-gc"));
  runInNewContext("gc()");
  expect(kept.map((each) => each.deref())).toEqual([undefined, undefined, undefined]);
  // The engine and the signal must outlive the collection.
  expect(nameOf(await engine.allocate("default", requestOf(), { signal }))).toBe("UnAllocated");
});

test.each((["refuse", "lose-response"] as const).flatMap((type) => [1, 2, 3].map((write) => ({ type, write }))))(
  "the AllocationDemand follows the waiting requests after the fault $type in its write $write",
  async ({ type, write }) => {
    const world = await openAllocationWorld();
    let writes = 0;
    const engine = await world.engine((client) =>
      withFaults(client, ({ resource }) =>
        resource === ALLOCATIONDEMANDS.plural && ++writes === write ? { type } : undefined,
      ),
    );
    for (const count of [1, 2, 3]) {
      void engine.allocate("default", waiting);
      await world.clock.advance(2000);
      const { items } = await world.api.client.list(ALLOCATIONDEMANDS);
      expect(items.flatMap(({ spec }) => spec.requests)).toMatchObject([{ count }]);
    }
    expect(writes).toBeGreaterThan(write);
  },
);

test.each<[string, (id: string) => GameServerSelector]>([
  ["label", (id) => ({ matchLabels: { match: id } })],
  ["list value", (id) => ({ lists: { players: { containsValue: id } } })],
])("waiting requests that each select a different %s do not re-examine unchanged servers", async (_, own) => {
  const world = await openAllocationWorld();
  await world.make(...names(40).map((name) => sharedServer(name, 1n)));
  let visits = 0;
  const counting = (client: Client): Client => ({
    ...client,
    list: async (...request) => {
      const list = await client.list(...request);
      const visited: ProxyHandler<object> = { get: (target, key) => ++visits > 0 && Reflect.get(target, key) };
      const items = list.items.map((item) => ({
        ...item,
        metadata: { ...item.metadata, labels: new Proxy({}, visited) },
        status: new Proxy((item as unknown as GameServer).status ?? {}, visited),
      }));
      return { ...list, items };
    },
  });
  const engine = await world.engine(undefined, counting);
  const results = ["x", "y", "z"].map((id) => {
    const selectors = [{ ...own(id), gameServerState: "Allocated" }, {}];
    return engine.allocate("default", requestOf({ waitSeconds: 20, selectors })).then(nameOf);
  });
  await world.settle();
  expect(visits).toBeGreaterThan(0);
  visits = 0;
  const lists = { players: { capacity: 1n, values: ["y"] } };
  await world.make(serverOf("a"), serverOf("match", { state: "Allocated", lists }, { match: "y" }), serverOf("b"));
  expect(await Promise.all(results)).toEqual(["a", "match", "b"]);
  expect(visits).toBe(0);
});
