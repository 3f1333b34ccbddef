/** @module-tag extra */
import { describe, expect, onTestFinished, test } from "vitest";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { ALLOCATIONDEMANDS } from "#api/allocation/coordination.ts";
import type { GameServerAllocationSpec, GameServerSelector } from "#api/allocation/gameserverallocation.ts";
import type { FleetAutoscaler } from "#api/autoscaling/fleetautoscaler.ts";
import type { InformerHandler } from "#kube/runtime/informer.ts";
import { createInformer } from "#kube/runtime/shared-informer.ts";
import { withFaults } from "#kube/testing/fault-injection.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import {
  type AllocationWorld,
  blind,
  change,
  nameOf,
  names,
  openAllocationWorld,
  requestOf,
  roomRequest,
  serverOf,
  sharedServer,
} from "#tests/controller-harness/allocation.ts";
import type { CallOptions } from "#tests/controller-harness/calls.ts";

describe("allocation with competing writers", () => {
  test("two engines allocate every server exactly once", { tags: "main" }, async () => {
    const world = await openAllocationWorld();
    await world.make(...names(60).map((name) => serverOf(name)));
    const engines = [await world.engine(), await world.engine()];
    const results = await Promise.all(
      Array.from({ length: 80 }, (_, each) => engines[each % 2]?.allocate("default", requestOf())),
    );
    const given = results.flatMap((result) => (result?.state === "Allocated" ? [result.gameServer.metadata.name] : []));
    expect(given.toSorted()).toEqual(names(60));
    for (const result of results) expect(["Allocated", "UnAllocated", "Contention"]).toContain(result?.state);
  });

  test("an engine that lost the race takes the next candidate", { tags: "main" }, async () => {
    const world = await openAllocationWorld();
    await world.make(serverOf("a"), serverOf("b"));
    const engine = await world.engine(undefined, blind);
    await change(world, "a", { state: "Allocated" });
    expect(nameOf(await engine.allocate("default", requestOf()))).toBe("b");
  });

  test.each([
    ["taken", (world: AllocationWorld) => change(world, "a", { state: "Allocated" })],
    ["deleted", (world: AllocationWorld) => world.api.client.delete(GAMESERVERS, "default", "a")],
  ])(
    "the result is UnAllocated when the last matching server is %s during the request",
    { tags: "main" },
    async (_, interfere) => {
      const world = await openAllocationWorld();
      await world.make(serverOf("a"));
      const engine = await world.engine(undefined, blind);
      await interfere(world);
      expect(nameOf(await engine.allocate("default", requestOf()))).toBe("UnAllocated");
      expect(nameOf(await engine.allocate("elsewhere", requestOf()))).toBe("UnAllocated");
    },
  );

  test("the result is Contention when every update of a matching server conflicts", { tags: "main" }, async () => {
    const world = await openAllocationWorld();
    await world.make(serverOf("a"));
    const engine = await world.engine((client) =>
      withFaults(client, ({ verb }) => (verb === "update" ? { type: "conflict" } : undefined)),
    );
    expect(nameOf(await world.until(engine.allocate("default", requestOf())))).toBe("Contention");
  });

  test("waits for liveness information, then skips a dead server in any state", { tags: "main" }, async () => {
    const world = await openAllocationWorld();
    await world.make(serverOf("a"), serverOf("b"));
    const { promise, resolve } = Promise.withResolvers<void>();
    const living = { reportedOrTimedOut: () => promise, isLiving: ({ metadata }: GameServer) => metadata.name === "b" };
    const engine = await world.engine(undefined, undefined, { living });
    const given = engine.allocate("default", requestOf()).then(nameOf);
    expect(await Promise.race([given, world.settle().then(() => "waits")])).toBe("waits");
    resolve();
    expect(await given).toBe("b");
    expect(nameOf(await engine.allocate("default", requestOf()))).toBe("UnAllocated");
    await change(world, "a", { state: "Allocated" });
    await world.settle();
    const again = requestOf({ selectors: [{ gameServerState: "Allocated" }] });
    expect(nameOf(await engine.allocate("default", again))).toBe("b");
  });

  test("a deleted server that is still cached is skipped", { tags: "main" }, async () => {
    const world = await openAllocationWorld();
    await world.make(serverOf("a"), serverOf("b"));
    const engine = await world.engine(undefined, blind);
    const { metadata } = await world.get("a");
    await world.api.client.update(GAMESERVERS, {
      ...(await world.get("a")),
      metadata: { ...metadata, finalizers: [] },
    });
    await world.api.client.delete(GAMESERVERS, "default", "a");
    expect(nameOf(await engine.allocate("default", requestOf()))).toBe("b");
  });
});

describe("an Allocated server with spare capacity", () => {
  const selector = (gameServerState: string): GameServerSelector => ({
    matchLabels: { "agones.dev/fleet": "arena" },
    gameServerState,
    counters: { rooms: { minAvailable: 1n } },
  });
  const dense = requestOf({
    selectors: [selector("Allocated"), selector("Ready")],
    counters: { rooms: { action: "Increment", amount: 1n } },
  });
  const rooms = (capacity: bigint) => ({ counters: { rooms: { count: 0n, capacity } } });

  test("serves all concurrent requests, and the Ready server stays unused", { tags: "main" }, async () => {
    const world = await openAllocationWorld();
    await world.make(serverOf("busy", { state: "Allocated", ...rooms(1_000_000n) }), serverOf("idle", rooms(10n)));
    const engine = await world.engine();
    const results = await Promise.all(Array.from({ length: 50 }, () => engine.allocate("default", dense)));
    expect(new Set(results.map(nameOf))).toEqual(new Set(["busy"]));
    expect((await world.get("busy")).status?.counters?.rooms?.count).toBe(50n);
    expect((await world.get("idle")).status?.state).toBe("Ready");
    const counts = results.map((each) => each.state === "Allocated" && each.gameServer.status?.counters?.rooms?.count);
    expect(new Set(counts).size).toBe(50);
  });

  test("serves all requests while its game and another engine keep updating it", { tags: "main" }, async () => {
    const world = await openAllocationWorld();
    await world.make(serverOf("busy", { state: "Allocated", ...rooms(1_000_000n) }), serverOf("idle", rooms(10n)));
    const engines = [await world.engine(), await world.engine()];
    let completed = 0;
    const requests = Array.from({ length: 40 }, (_, each) =>
      engines[each % 2]?.allocate("default", dense).finally(() => completed++),
    );
    while (completed < requests.length) {
      await change(world, "busy", { players: { count: BigInt(completed) } }).catch(() => {});
      await world.settle();
    }
    const results = await Promise.all(requests);
    expect(new Set(results.map((result) => result && nameOf(result)))).toEqual(new Set(["busy"]));
    expect((await world.get("busy")).status?.counters?.rooms?.count).toBe(40n);
  });

  test("is used until it is full, and then a Ready server is used", { tags: "main" }, async () => {
    const world = await openAllocationWorld();
    await world.make(serverOf("busy", { state: "Allocated", ...rooms(3n) }), serverOf("idle", rooms(10n)));
    const engine = await world.engine();
    const results = await Promise.all(Array.from({ length: 5 }, () => engine.allocate("default", dense)));
    expect(results.map(nameOf)).toEqual(["busy", "busy", "busy", "idle", "idle"]);
  });
});

describe("a request", () => {
  test("with dryRun returns a result and changes nothing", async () => {
    const world = await openAllocationWorld();
    await world.make(serverOf("a"));
    const engine = await world.engine();
    const before = await world.get("a");
    const result = await engine.allocate("default", requestOf(), { dryRun: true });
    expect(result).toMatchObject({ state: "Allocated", gameServer: { status: { state: "Allocated" } } });
    expect(await world.get("a")).toEqual(before);
    expect(world.recorder.events).toEqual([]);
  });

  test("that is already aborted allocates nothing", async () => {
    const world = await openAllocationWorld();
    await world.make(serverOf("a"));
    const engine = await world.engine();
    const gone = AbortSignal.abort(new Error("gone"));
    const result = engine.allocate("default", requestOf(), { signal: gone });
    await expect(result).rejects.toThrow("gone");
    await expect(result).rejects.toMatchObject({ outcomeUnknown: false });
    expect((await world.get("a")).status?.state).toBe("Ready");
  });

  test("waits for the first list of servers", async () => {
    const world = await openAllocationWorld();
    await world.make(serverOf("a"));
    const gameServers = createInformer(world.api.client, GAMESERVERS, { clock: world.clock, log });
    const result = (await world.engine(undefined, undefined, { gameServers })).allocate("default", requestOf());
    await world.settle();
    const stop = new AbortController();
    onTestFinished(() => stop.abort());
    void gameServers.run(stop.signal);
    expect(nameOf(await result)).toBe("a");
  });

  test("returns the stored server, and records a Warning for each failed action", async () => {
    const world = await openAllocationWorld();
    await world.make(serverOf("a", { counters: { rooms: { count: 1n, capacity: 5n } } }));
    const engine = await world.engine();
    const result = await engine.allocate(
      "default",
      requestOf({
        metadata: { labels: { mode: "duel" } },
        counters: { rooms: { action: "Increment", amount: 2n }, none: { capacity: 1n } },
        lists: { none: { addValues: ["x"] } },
      }),
    );
    expect(result).toEqual({ state: "Allocated", gameServer: await world.get("a") });
    expect((await world.get("a")).status?.counters).toEqual({ rooms: { count: 3n, capacity: 5n } });
    expect(world.recorder.events.map(({ type, reason }) => `${type} ${reason}`)).toEqual([
      "Normal Allocated",
      "Warning CounterActionError",
      "Warning ListActionError",
    ]);
  });

  test("selects on the current state, just after an allocation or a return to Ready", async () => {
    const world = await openAllocationWorld();
    await world.make(serverOf("a"));
    const engine = await world.engine();
    const again = requestOf({ selectors: [{ gameServerState: "Allocated" }] });
    expect(nameOf(await engine.allocate("default", again))).toBe("UnAllocated");
    expect(nameOf(await engine.allocate("default", requestOf()))).toBe("a");
    expect(nameOf(await engine.allocate("default", again))).toBe("a");
    await change(world, "a", { state: "Ready" });
    await world.settle();
    expect(nameOf(await engine.allocate("default", again))).toBe("UnAllocated");
    expect(nameOf(await engine.allocate("default", requestOf()))).toBe("a");
    expect(world.recorder.events.map(({ type }) => type)).not.toContain("Warning");
  });
});

test.each<[string, number, GameServerAllocationSpec, CallOptions & { leavesAtMs?: number; serverAtMs?: number }]>([
  ["finds no server", 1, {}, {}],
  ["gets a server", 0, { waitSeconds: 1 }, { serverAtMs: 10 }],
  ["leaves while it waits", 1, { waitSeconds: 1 }, { leavesAtMs: 50 }],
  ["leaves before it has looked", 0, {}, { signal: AbortSignal.abort() }],
  ["will come back", 0, {}, { willReturn: true }],
  ["only joins a world", 0, { exclusiveKey: "castle", selectors: [{ gameServerState: "Allocated" }] }, {}],
])("a request that %s counts as %i refusals for an adaptive buffer", async (_, count, spec, options) => {
  const { leavesAtMs, serverAtMs, ...call } = options;
  const world = await openAllocationWorld();
  const autoscaler = { metadata: { namespace: "default" }, spec: { behavior: { adaptiveBuffer: {} } } };
  const addHandler = (handler: InformerHandler<FleetAutoscaler>) => {
    handler.add?.(autoscaler as FleetAutoscaler);
    return () => {};
  };
  const engine = await world.engine(undefined, undefined, { autoscalers: { addHandler } });
  const caller = new AbortController();
  if (leavesAtMs) world.clock.after(leavesAtMs, () => caller.abort());
  if (serverAtMs) world.clock.after(serverAtMs, () => void world.api.client.create(GAMESERVERS, serverOf("a")));
  engine.allocate("default", requestOf(spec), { signal: caller.signal, ...call }).catch(() => {});
  await world.clock.advance(500);
  const { items } = await world.api.client.list(ALLOCATIONDEMANDS);
  expect(items.flatMap(({ spec }) => spec.refused ?? [])).toHaveLength(count);
});

describe("packing", () => {
  test("fills one node before the next, and starts with a node that has the most Ready servers", async () => {
    const world = await openAllocationWorld();
    const on = (node: string, count: number, from: number) =>
      names(60)
        .slice(from, from + count)
        .map((name) => serverOf(name, { nodeName: node }));
    // Names are ordered differently from nodes, so that ordering by name alone would fail.
    await world.make(...on("n3", 4, 0), ...on("n1", 4, 20), ...on("n2", 2, 40));
    const engine = await world.engine();
    const results = await Promise.all(Array.from({ length: 8 }, () => engine.allocate("default", requestOf())));
    const used = results.map((result) => result.state === "Allocated" && result.gameServer.status?.nodeName);
    expect(used).toEqual(["n3", "n3", "n3", "n3", "n1", "n1", "n1", "n1"]);
  });

  test("moves to a node that other fleets have filled meanwhile", async () => {
    const world = await openAllocationWorld();
    await world.make(...names(40).map((name, each) => serverOf(name, { nodeName: each < 20 ? "n1" : "n2" })));
    const engine = await world.engine();
    expect(nameOf(await engine.allocate("default", requestOf()))).toBe("s-000");
    await world.make(...["x", "y"].map((name) => serverOf(name, { state: "Allocated", nodeName: "n2" }, {})));
    expect(nameOf(await engine.allocate("default", requestOf()))).toBe("s-020");
  });
});

describe("distribution", () => {
  test("gives every matching server the same chance", async () => {
    const world = await openAllocationWorld();
    await world.make(
      ...names(20).map((name, each) =>
        serverOf(name, { nodeName: each < 15 ? "n1" : "n2" }, { even: `${each % 2 === 0}` }),
      ),
    );
    const engine = await world.engine();
    const request = requestOf({ scheduling: "Distributed", selectors: [{ matchLabels: { even: "true" } }] });
    const drawn = new Map<string | undefined, number>();
    for (let each = 0; each < 4000; each++) {
      const name = nameOf(await engine.allocate("default", request, { dryRun: true }));
      drawn.set(name, (drawn.get(name) ?? 0) + 1);
    }
    expect(drawn.size).toBe(10);
    // 400 expected; five standard deviations are 95.
    for (const count of drawn.values()) expect(Math.abs(count - 400)).toBeLessThan(95);
  });
});

test("explain counts each server under the first clause that it fails, before the allocation", async () => {
  const world = await openAllocationWorld();
  const rooms = (count: bigint) => ({ counters: { rooms: { count, capacity: 2n } } });
  await world.make(
    serverOf("other", {}, {}),
    serverOf("starting", { state: "Scheduled" }),
    serverOf("bare"),
    serverOf("full", rooms(2n)),
    serverOf("free", rooms(0n)),
  );
  const engine = await world.engine();
  const selectors = [
    { matchLabels: { "agones.dev/fleet": "arena" }, counters: { rooms: { minAvailable: 1n, maxCount: 0n } } },
  ];
  const expected = (notReady: number, matched: number) => [
    {
      candidates: 5,
      clauses: [
        { clause: "label agones.dev/fleet=arena", removed: 1 },
        { clause: "state Ready", removed: notReady },
        { clause: "counter rooms minAvailable=1", removed: 2 },
      ],
      matched,
    },
  ];
  const explained = requestOf({ selectors, explain: true });
  expect((await engine.allocate("default", requestOf({ selectors }), { dryRun: true })).explanation).toEqual(
    expected(1, 1),
  );
  expect(await engine.allocate("default", explained)).toMatchObject({
    state: "Allocated",
    explanation: expected(1, 1),
  });
  expect(await engine.allocate("default", explained)).toEqual({ state: "UnAllocated", explanation: expected(2, 0) });
  expect(await engine.allocate("default", requestOf({ selectors }))).toEqual({ state: "UnAllocated" });
});

test("replicas that have seen each other's allocations fill the same node without a conflict", async () => {
  const world = await openAllocationWorld();
  await world.make(...names(120).map((name, each) => serverOf(name, { nodeName: `n${each % 2}` })));
  let writes = 0;
  const engines = await Promise.all(
    [1, 2, 3].map(() =>
      world.engine((client) => withFaults(client, () => void writes++), undefined, { replicated: true }),
    ),
  );
  const round = () => engines.map((engine) => engine.allocate("default", requestOf()));
  const results = await Promise.all(round());
  await world.settle();
  writes = 0;
  results.push(...(await Promise.all(Array.from({ length: 10 }, round).flat())));
  expect(writes).toBe(30);
  expect(new Set(results.map((each) => each.state === "Allocated" && each.gameServer.status?.nodeName))).toEqual(
    new Set(["n0"]),
  );
});

test("replicas that share Allocated servers take one API call per request, even with more requests than servers", async () => {
  const world = await openAllocationWorld();
  await world.make(...names(12).map((name) => sharedServer(name, 1000n)));
  let calls = 0;
  const replica = () =>
    world.engine((client) => withFaults(client, () => void calls++), undefined, { replicated: true });
  const engines = [await replica(), await replica(), await replica()];
  const send = (count: number) =>
    Promise.all(names(count).flatMap(() => engines.map((engine) => engine.allocate("default", roomRequest()))));
  await send(1);
  await world.settle();
  calls = 0;
  expect(new Set((await send(20)).map(({ state }) => state))).toEqual(new Set(["Allocated"]));
  expect(calls).toBe(60);
});

test("busy replicas do not conflict when they move from node to node, and still pack", async () => {
  const world = await openAllocationWorld();
  await world.make(...names(160).map((name, each) => serverOf(name, { nodeName: `n${each % 20}` })));
  let writes = 0;
  const replica = () =>
    world.engine((client) => withFaults(client, () => void writes++), undefined, { replicated: true });
  const engines = [await replica(), await replica()];
  const send = (count: number) =>
    Promise.all(names(count).flatMap(() => engines.map((engine) => engine.allocate("default", requestOf()))));
  const results = await send(1);
  await world.settle();
  writes = 0;
  results.push(...(await send(40)));
  expect(writes).toBe(80);
  const nodes = new Set(results.map((each) => each.state === "Allocated" && each.gameServer.status?.nodeName));
  // 82 servers fill 11 nodes.
  expect(nodes.size).toBeLessThanOrEqual(13);
});
