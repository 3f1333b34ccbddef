import { expect, test } from "vitest";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { ALLOCATIONDEMANDS } from "#api/allocation/coordination.ts";
import type { GameServerSelector } from "#api/allocation/gameserverallocation.ts";
import type { Client } from "#kube/client.ts";
import { withFaults } from "#kube/testing/fault-injection.ts";
import {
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

const waiting = requestOf({ waitSeconds: 20 });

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
  const demand = async () => {
    await world.clock.advance(100);
    return (await world.api.client.list(ALLOCATIONDEMANDS)).items.flatMap(({ spec }) =>
      spec.requests.map(({ count }) => count),
    );
  };
  const caller = new AbortController();
  const leaves = engine.allocate("default", waiting, { signal: caller.signal });
  const stays = engine.allocate("default", waiting);
  expect(await demand()).toEqual([2]);
  caller.abort(new Error("left"));
  await expect(leaves).rejects.toThrow("left");
  expect(await demand()).toEqual([1]);
  await world.make(serverOf("a"), serverOf("b"));
  expect(nameOf(await stays)).toBe("a");
  expect((await world.get("b")).status?.state).toBe("Ready");
  expect(await demand()).toEqual([]);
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
