import { describe, expect, test, vi } from "vitest";
import type { GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { NODES } from "#api/core/resources.ts";
import type { Client } from "#kube/client.ts";
import type { InformerHandler } from "#kube/runtime/informer.ts";
import { explanationLines } from "#rules/allocation/explain.ts";
import { OPEN_UNTIL_TERMINATION_ANNOTATION } from "#rules/match/keys.ts";
import {
  nameOf,
  names,
  openAllocationWorld,
  requestOf,
  roomRequest,
  serverOf,
  sharedServer,
} from "#tests/controller-harness/allocation.ts";
import { gates } from "#tests/controller-harness/embedded-api.ts";
import { openFakeClusters } from "#tests/controller-harness/fake-clusters.ts";
import { cordon, restore, SPOT_TAINT, setReady, taint } from "#tests/controller-harness/node-changes.ts";
import { Nodes } from "#tests/controller-harness/nodes.ts";
import { fromRequest } from "../protocol/request.ts";
import { CandidateIndex } from "./candidate-index.ts";

const on = (nodeName: string, server: GameServer): GameServer => ({
  ...server,
  status: { ...server.status, nodeName },
});

async function open(servers: GameServer[], options = {}, wrapClient?: (client: Client) => Client) {
  const world = await openAllocationWorld();
  const { client } = world.api;
  for (const node of ["node-1", "node-2"]) await new Nodes(client).add(node);
  await world.make(...servers);
  const engine = await world.engine(wrapClient, undefined, options);
  const allocate = async (request = requestOf()) => {
    await world.settle();
    return nameOf(await engine.allocate("default", request));
  };
  const allocateMany = async (count: number, request = requestOf()) => {
    const given = [];
    while (given.length < count) given.push(await allocate(request));
    return given;
  };
  return { world, client, engine, allocate, allocateMany };
}

/** Packed scheduling prefers node-1. */
const defaultServers = () => [serverOf("a"), serverOf("match", { state: "Allocated" }), on("node-2", serverOf("b"))];

test.each([
  ["cordoned", (client: Client) => cordon(client, "node-1"), "a"],
  ["disrupted by Karpenter", (client: Client) => taint(client, "node-1", "karpenter.sh/disrupted"), "a"],
  ["NotReady", (client: Client) => setReady(client, "node-1", "False"), "a"],
  ["interrupted", (client: Client) => taint(client, "node-1", SPOT_TAINT), "UnAllocated"],
  ["missing heartbeats", (client: Client) => setReady(client, "node-1", "Unknown"), "a"],
  [
    "unreachable",
    (client: Client) => taint(client, "node-1", "node.kubernetes.io/unreachable", { effect: "NoExecute" }),
    "UnAllocated",
  ],
  ["deleted", (client: Client) => client.delete(NODES, "", "node-1"), "UnAllocated"],
])("a server on a node that is %s is allocated last or never", async (_, change, last) => {
  for (const scheduling of ["Packed", "Distributed"] as const) {
    const { client, allocateMany } = await open(defaultServers());
    await change(client);
    expect(await allocateMany(3, requestOf({ scheduling }))).toEqual(["b", last, "UnAllocated"]);
  }
});

test("a new engine avoids an interrupted node from its first allocation, even if listing nodes is slow", async () => {
  const { world, client } = await open(defaultServers());
  await taint(client, "node-1", SPOT_TAINT);
  const slowNodes = (inner: Client): Client => ({
    ...inner,
    list: async (type, options) => {
      if (type.plural === "nodes") await world.clock.sleep(500);
      return inner.list(type, options);
    },
  });
  const engine = await world.engine(undefined, slowNodes);
  expect(nameOf(await world.until(engine.allocate("default", requestOf())))).toBe("b");
});

test("a later selector on a healthy node wins over free slots on a leaving node", async () => {
  const merging = { "stadion.dev/merge-allocations": "true" };
  const { client, allocateMany } = await open([sharedServer("shared", 2n, merging), on("node-2", serverOf("b"))]);
  await taint(client, "node-1", "karpenter.sh/disrupted");
  const selectors = [...(roomRequest().spec?.selectors ?? []), { gameServerState: "Ready" }];
  expect(await allocateMany(4, roomRequest({ selectors }))).toEqual(["b", "shared", "shared", "UnAllocated"]);
});

test("requests queue for a busy server on a healthy node instead of using a leaving node", async () => {
  const { world, client, engine } = await open([sharedServer("a", 9n), on("node-2", sharedServer("b", 3n))]);
  await cordon(client, "node-1");
  await world.settle();
  const results = await Promise.all(names(5).map(() => engine.allocate("default", roomRequest())));
  expect(results.map(nameOf).sort()).toEqual(["a", "a", "b", "b", "b"]);
});

test("a canary's weight does not send a match to a leaving node", async () => {
  const version = (name: string) =>
    serverOf(name, {}, { "agones.dev/fleet": "arena", "agones.dev/gameserverset": name });
  const labels = { "agones.dev/fleet": "arena", "stadion.dev/allocation-weight": "100" };
  const addHandler = (handler: InformerHandler<GameServerSet>) =>
    handler.add?.({ metadata: { name: "canary", namespace: "default", labels } } as unknown as GameServerSet);
  const { client, allocateMany } = await open([version("canary"), on("node-2", version("stable"))], {
    weightedSets: { addHandler },
  });
  await cordon(client, "node-1");
  expect(await allocateMany(2)).toEqual(["stable", "canary"]);
});

test.each([
  ["returns", restore],
  ["is only cordoned", (client: Client, node: string) => cordon(client, node).then(() => taint(client, node, "other"))],
])("a waiting request is served when an interrupted node %s", async (_, change) => {
  const { world, client, engine } = await open([serverOf("a")]);
  await taint(client, "node-1", SPOT_TAINT);
  await world.settle();
  const served = vi.fn();
  void engine
    .allocate("default", requestOf({ waitSeconds: 30 }))
    .then(nameOf)
    .then(served);
  await world.clock.advance(1000);
  expect(served).not.toHaveBeenCalled();
  await change(client, "node-1");
  await world.clock.advance(10);
  expect(served).toHaveBeenCalledWith("a");
});

test.each([
  ["interrupted", (client: Client) => taint(client, "node-1", SPOT_TAINT)],
  ["cordoned", (client: Client) => cordon(client, "node-1")],
])("a keyed request selects again if the node is %s while the key is written", async (_, change) => {
  const release = Promise.withResolvers<void>();
  const slowKeys = (inner: Client): Client => ({
    ...inner,
    create: (...request) => release.promise.then(() => inner.create(...request)),
  });
  const { world, client, engine } = await open(defaultServers(), {}, slowKeys);
  const result = engine.allocate("default", requestOf({ idempotencyKey: "match-1" }));
  await world.settle();
  await change(client);
  await world.settle();
  release.resolve();
  expect(nameOf(await world.until(result))).toBe("b");
});

test("the explanation has clauses for leaving and terminating nodes", async () => {
  const { world, client, engine } = await open([serverOf("a"), on("node-2", serverOf("b"))]);
  const explain = async () => {
    await world.settle();
    const request = requestOf({ selectors: [{ gameServerState: "Ready" }] });
    return explanationLines((await engine.allocate("default", request, { dryRun: true })).explanation ?? []);
  };
  await cordon(client, "node-1");
  expect(await explain()).toEqual([
    "selectors[0] matched 1 of 2 (state Ready removed 0, node is not leaving removed 1)",
  ]);
  await taint(client, "node-2", SPOT_TAINT);
  expect(await explain()).toEqual([
    "selectors[0] matched 1 of 2 (state Ready removed 0, node is in service removed 1, " +
      "last resort: node is leaving removed 0)",
  ]);
});

test("a cordon reindexes only that node's servers, and a heartbeat or an unrelated taint reindexes none", async () => {
  const { world, client } = await open([serverOf("a"), ...names(40).map((name) => on("node-2", serverOf(name)))]);
  using added = vi.spyOn(CandidateIndex.prototype, "add");
  await setReady(client, "node-2", "True");
  await taint(client, "node-2", "unrelated");
  await cordon(client, "node-1");
  await world.settle();
  expect(added.mock.calls.map(([server]) => server.metadata.name)).toEqual(["a"]);
});

describe("without safeguards, a server on a terminating node", () => {
  const annotations = { [OPEN_UNTIL_TERMINATION_ANNOTATION]: "true" };
  const unguarded = (server: GameServer) => ({ ...server, metadata: { ...server.metadata, annotations } });
  const hint = { id: "call", next: "url", followsOverload: false } as const;

  test("comes after every other last resort", async () => {
    const { client, allocateMany } = await open([unguarded(serverOf("a")), on("node-2", serverOf("b"))]);
    await taint(client, "node-1", SPOT_TAINT);
    await setReady(client, "node-2", "False");
    expect(await allocateMany(3)).toEqual(["b", "a", "UnAllocated"]);
  });

  test.each([
    ["waits", { waitSeconds: 1 }, {}],
    ["has another URL", {}, { hint }],
    ["opens a world", { exclusiveKey: "world" }, {}],
  ])("is not given to a request that %s", async (_, spec, call) => {
    const { world, client, engine } = await open([unguarded(serverOf("a"))]);
    await taint(client, "node-1", SPOT_TAINT);
    await world.settle();
    const result = await world.until(engine.allocate("default", requestOf({ ...spec, explain: true }), call));
    expect(nameOf(result)).toBe("UnAllocated");
    expect(explanationLines(result.explanation ?? [])[0]).toContain("node is in service removed 1");
  });

  test.each([0, 1])("is reached by its room code, with a wait of %i s", async (waitSeconds) => {
    const room = unguarded(serverOf("a", { state: "Allocated" }, { room: "r1" }));
    const { client, allocate } = await open([room, on("node-2", serverOf("b"))]);
    await taint(client, "node-1", SPOT_TAINT);
    const selectors = [{ gameServerState: "Allocated", matchLabels: { room: "r1" } }, { gameServerState: "Ready" }];
    expect(await allocate(requestOf({ selectors, waitSeconds }))).toBe("a");
  });

  test("is taken only in the last cluster that a request tries", async () => {
    const { world, client, endpoint, send } = await openFakeClusters(["near", "local", "far"]);
    await new Nodes(client).add("node-1");
    await world.make(unguarded(serverOf("a")));
    await taint(client, "node-1", SPOT_TAINT);
    await world.settle();
    endpoint("near").behavior = "empty";
    expect((await send()).outcome).toBe("far");
    // This cluster now gets what the first and the last one were sent.
    const outcomes = [];
    for (const { request } of [...endpoint("near").calls, ...endpoint("far").calls]) {
      const multiClusterSetting = { ...fromRequest(request, gates).spec?.multiClusterSetting, enabled: false };
      outcomes.push((await send({ multiClusterSetting })).status?.state);
    }
    expect(outcomes).toEqual(["UnAllocated", "Allocated"]);
  });
});

describe("on a node that the Cluster Autoscaler is removing", () => {
  const scaleDown = (client: Client, node = "node-1") => taint(client, node, "ToBeDeletedByClusterAutoscaler");
  const evictable = (server: GameServer): GameServer => ({
    ...server,
    spec: { ...server.spec, eviction: { safe: "Always" } },
    status: { ...server.status, eviction: { safe: "Always" } },
  });
  const waiting = requestOf({ waitSeconds: 1, explain: true });

  test.each([
    ["waits", waiting, {}],
    ["has another URL", requestOf({ explain: true }), { hint: { id: "call", next: "url", followsOverload: false } }],
  ] as const)("an evictable Ready server is not given to a request that %s", async (_, request, call) => {
    const { world, client, engine } = await open([evictable(serverOf("a"))]);
    await scaleDown(client);
    await world.settle();
    const result = await world.until(engine.allocate("default", request, call));
    expect(nameOf(result)).toBe("UnAllocated");
    expect(explanationLines(result.explanation ?? [])[0]).toContain("is not about to be evicted removed 1");
  });

  test.each([{}, { exclusiveKey: "world" }])("it is the last resort of the request %j", async (spec) => {
    const { client, allocate } = await open([evictable(serverOf("a")), on("node-2", serverOf("b"))]);
    await scaleDown(client);
    await cordon(client, "node-2");
    expect([await allocate(), await allocate(requestOf(spec))]).toEqual(["b", "a"]);
  });

  test("a request fails over to another cluster", async () => {
    const { world, client, send } = await openFakeClusters(["local", "far"]);
    await new Nodes(client).add("node-1");
    await world.make(evictable(serverOf("a")));
    await scaleDown(client);
    await world.settle();
    expect((await send()).outcome).toBe("far");
  });

  test("a waiting request gets it as soon as the autoscaler keeps the node", async () => {
    const { world, client, engine } = await open([evictable(serverOf("a"))]);
    await scaleDown(client);
    await world.settle();
    const served = vi.fn();
    void engine
      .allocate("default", requestOf({ waitSeconds: 30 }))
      .then(nameOf)
      .then(served);
    await world.clock.advance(1000);
    expect(served).not.toHaveBeenCalled();
    await restore(client, "node-1");
    await world.clock.advance(10);
    expect(served).toHaveBeenCalledWith("a");
  });

  test("a waiting request still gets a protected server, and an evictable one that Karpenter is replacing", async () => {
    const { client, allocateMany } = await open([serverOf("a"), on("node-2", evictable(serverOf("b")))]);
    await scaleDown(client);
    await taint(client, "node-2", "karpenter.sh/disrupted");
    expect((await allocateMany(2, waiting)).sort()).toEqual(["a", "b"]);
  });

  test("a waiting request still joins a running match or world", async () => {
    const { client, allocate } = await open([evictable(sharedServer("room", 2n)), evictable(serverOf("world"))]);
    const world = requestOf({ exclusiveKey: "world", waitSeconds: 1 });
    expect(await allocate(world)).toBe("world");
    await scaleDown(client);
    expect([await allocate(world), await allocate(roomRequest({ waitSeconds: 1 }))]).toEqual(["world", "room"]);
  });
});
