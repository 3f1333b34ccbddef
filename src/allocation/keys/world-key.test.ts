/** @module-tag extra */
import { describe, expect, test } from "vitest";
import { WORLD_LABEL } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { ALLOCATIONDEMANDS, ALLOCATIONKEYS } from "#api/allocation/coordination.ts";
import type { GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import { statusError } from "#api/meta/status.ts";
import type { Client } from "#kube/client.ts";
import { withFaults } from "#kube/testing/fault-injection.ts";
import { responseError } from "#kube/transport/response-error.ts";
import type { AllocationResult } from "#rules/allocation/response.ts";
import { retired, withDrainWarning } from "#rules/gameserver/drain.ts";
import { readMatch } from "#rules/match/read.ts";
import { seatHolds } from "#rules/match/seats.ts";
import {
  atCall,
  blind,
  change,
  nameOf,
  names,
  openAllocationWorld,
  removeServer,
  requestOf,
  serverOf,
} from "#tests/controller-harness/allocation.ts";
import type { TestEngine } from "#tests/controller-harness/calls.ts";
import { cordon, taint } from "#tests/controller-harness/node-changes.ts";
import { Nodes } from "#tests/controller-harness/nodes.ts";
import { MERGE_ANNOTATION } from "../select/allocation-cache.ts";

const FLEET = { "agones.dev/fleet": "arena" };
const outcomeOf = (result: AllocationResult) =>
  result.state === "UnAllocated" ? (result.errorInfo?.reason ?? "NO_SERVER") : nameOf(result);

function lobby(name: string, capacity = 100n, annotations = {}): GameServer {
  const server = serverOf(name, { lists: { players: { capacity, values: [] } } });
  return { ...server, metadata: { ...server.metadata, annotations } };
}

const joining = (players: string | string[], spec: GameServerAllocationSpec = {}) =>
  requestOf({ exclusiveKey: "castle", lists: { players: { addValues: [players].flat() } }, ...spec });

async function open(servers = [lobby("a"), lobby("b"), lobby("c")]) {
  const world = await openAllocationWorld();
  const { client } = world.api;
  await new Nodes(client).add("node-1");
  await world.make(...servers);
  const calls: string[] = [];
  const counted = (inner: Client) => withFaults(inner, ({ verb, resource }) => void calls.push(`${verb} ${resource}`));
  const engine = await world.engine(counted);
  const send = async (to: TestEngine, ...request: Parameters<typeof joining>) =>
    outcomeOf(await world.until(to.allocate("default", joining(...request))));
  const join = async (...request: Parameters<typeof joining>) => {
    await world.settle();
    return send(engine, ...request);
  };
  const edit = async (name: string, to: (server: GameServer) => GameServer) =>
    client.update(GAMESERVERS, to(await world.get(name)));
  /** The players of each server that has any. */
  const players = async () =>
    (await client.list(GAMESERVERS)).items
      .map(({ status }) => status?.lists?.players?.values)
      .filter((each) => each?.length);
  const replicas = () => Promise.all([1, 2, 3].map(() => world.engine(undefined, undefined, { replicated: true })));
  return { world, client, calls, counted, engine, send, join, edit, players, replicas };
}

describe("three replicas with concurrent callers", () => {
  const selectors = [
    { matchLabels: { world: "castle" }, gameServerState: "Allocated" },
    { matchLabels: FLEET, gameServerState: "Ready" },
  ];
  const serversUsed = async (spec: GameServerAllocationSpec) => {
    const { world, replicas, players } = await open(names(12).map((name) => lobby(name)));
    const engines = await replicas();
    const sending = names(12).map((player, at) => engines[at % 3]?.allocate("default", joining(player, spec)));
    await world.until(Promise.all(sending));
    expect((await players()).flat()).toHaveLength(12);
    return (await players()).length;
  };
  const recipe = { selectors, scheduling: "Distributed", metadata: { labels: { world: "castle" } } } as const;

  test("split a world that only a label names", async () => {
    expect(await serversUsed({ ...recipe, exclusiveKey: "" })).toBeGreaterThan(1);
  });

  test("keep a world on one server", { tags: "main" }, async () => {
    expect(await serversUsed(recipe)).toBe(1);
  });
});

test("opening a world takes two writes, and joining it one, also on a new replica", { tags: "main" }, async () => {
  const { world, calls, counted, send, join } = await open();
  expect(await join("p1")).toBe("a");
  expect(calls.splice(0)).toEqual(["create allocationkeys", "update gameservers"]);
  expect(await send(await world.engine(counted), "p2", { metadata: { labels: { mode: "pvp" } } })).toBe("a");
  expect(calls).toEqual(["update gameservers"]);
  expect((await world.get("a")).metadata.labels).toMatchObject({ [WORLD_LABEL]: "castle", mode: "pvp" });
});

test("keys are separate for each name and namespace, and a server hosts one world", { tags: "main" }, async () => {
  const { world, engine, join } = await open();
  const selectors = [{ gameServerState: "Allocated" }, { gameServerState: "Ready" }];
  expect([await join("p1", { selectors }), await join("p2", { selectors, exclusiveKey: "eu:17/a" })]).toEqual([
    "a",
    "b",
  ]);
  expect(await join("p3", { exclusiveKey: "eu:17/a" })).toBe("b");
  expect((await world.get("b")).metadata).toMatchObject({
    labels: { [WORLD_LABEL]: expect.stringMatching(/^sha256-/) },
    annotations: { [WORLD_LABEL]: "eu:17/a" },
  });
  expect(outcomeOf(await engine.allocate("other", joining("p4")))).toBe("NO_SERVER");
});

test("a request without the key gets a world's server only by naming its label", { tags: "main" }, async () => {
  const { engine, join } = await open([lobby("a"), lobby("b")]);
  const metadata = { labels: { mode: "pvp" } };
  await join("p1", { metadata });
  const stranger = (selector: object, ...others: object[]) => ({
    exclusiveKey: "",
    metadata,
    selectors: [{ ...selector, gameServerState: "Allocated" }, ...others],
  });
  expect(await engine.allocate("default", joining("p2", { ...stranger({}), explain: true }))).toMatchObject({
    state: "UnAllocated",
    explanation: [{ clauses: expect.arrayContaining([{ clause: "hosts no named world", removed: 1 }]) }],
  });
  expect(await join("p2", stranger({ matchLabels: metadata.labels }, {}))).toBe("b");
  expect(await join("p3", stranger({ matchLabels: { [WORLD_LABEL]: "castle" } }))).toBe("a");
  const matchExpressions = [{ key: WORLD_LABEL, operator: "Exists" }];
  expect(await join("p4", stranger({ matchExpressions, lists: { players: { containsValue: "p1" } } }))).toBe("a");
});

test("a replica whose watch has stalled joins the world, and opens it again after it has ended", {
  tags: "main",
}, async () => {
  const { world, send, join, players } = await open();
  const stalled = await world.engine(undefined, blind);
  await join("p1");
  expect(await send(stalled, "p2", { selectors: [{ matchLabels: { other: "fleet" } }] })).toBe("a");
  await removeServer(world, "a");
  expect(await send(stalled, "p3")).toBe("b");
  expect(await players()).toEqual([["p3"]]);
});

/** A replica whose watch delivers one event a second. */
const lateReplica = ({ world }: Opened) =>
  world.engine(undefined, (client) => ({
    ...client,
    watch: async (...request) => {
      const batches = await client.watch(...request);
      return (async function* () {
        for await (const batch of batches)
          for (const event of batch) yield await world.clock.sleep(1000).then(() => [event]);
      })();
    },
  }));

test("a replica that has not seen the world's server yet waits for it", { tags: "main" }, async () => {
  const it = await open([]);
  const late = await lateReplica(it);
  await it.world.make(lobby("a"));
  await it.join("p1");
  expect(await it.send(late, "p2")).toBe("a");
});

test("a replica that sees a world's earlier server end does not open the world beside its new one", async () => {
  const it = await open([lobby("a", 1n), lobby("c")]);
  const late = await lateReplica(it);
  await it.join("p1");
  await removeServer(it.world, "a");
  await it.world.make(lobby("b"));
  expect(await it.join("p2")).toBe("b");
  expect(await it.send(late, "p3", { waitSeconds: 20 })).toBe("b");
});

test("a world is not called full because of an opening that then fails", async () => {
  const { world } = await open([lobby("a", 1n)]);
  const engine = await world.engine(atCall(2, { type: "refuse", error: statusError("Invalid", "no") }));
  const results = ["p1", "p2"].map((each) => engine.allocate("default", joining(each)).then(outcomeOf, () => "failed"));
  expect((await world.until(Promise.all(results)))[1]).toBe("a");
});

test.each([1, 2])("a replica that stalls before write %i joins the server that another has taken", async (call) => {
  const { world, join, players } = await open();
  const gate = Promise.withResolvers<void>();
  const stalling = await world.engine(atCall(call, { type: "delay", until: gate.promise }));
  const first = stalling.allocate("default", joining("p1"));
  const taken = await join("p2", { selectors: [{ matchLabels: FLEET }], scheduling: "Distributed" });
  gate.resolve();
  expect(nameOf(await world.until(first))).toBe(taken);
  expect(await players()).toEqual([["p2", "p1"]]);
});

test.each([1, 2, 3, 4])("with an idempotency key too, a lost response to write %i takes one seat", async (call) => {
  const { world, send, join, players } = await open();
  const losing = await world.engine(atCall(call, { type: "lose-response" }));
  expect(await send(losing, "p1", { idempotencyKey: "k" })).toBe("a");
  expect(await join("p1", { idempotencyKey: "k" })).toBe("a");
  expect(await players()).toEqual([["p1"]]);
  await expect(join("p1", { idempotencyKey: "k", exclusiveKey: "cave" })).rejects.toMatchObject({
    code: "AlreadyExists",
  });
});

test("a full world refuses a whole party, but takes a player who is in it, and replays a key", async () => {
  const { engine, join, players } = await open([lobby("a", 2n), lobby("b")]);
  await join("p1");
  expect(await join(["p2", "p3"])).toBe("WORLD_FULL");
  expect(await join("p2", { selectors: [{ lists: { players: { minAvailable: 2n } } }] })).toBe("WORLD_FULL");
  expect([await join("p2", { idempotencyKey: "k" }), await join("p2", { idempotencyKey: "k" })]).toEqual(["a", "a"]);
  expect(await join("p1")).toBe("a");
  expect(await players()).toEqual([["p1", "p2"]]);
  expect(await engine.allocate("default", joining("p3"), { dryRun: true })).toMatchObject({
    errorInfo: { reason: "WORLD_FULL", metadata: { gameServerName: "a" } },
    explanation: [{ candidates: 2, matched: 0 }],
  });
});

test("a party that joins holds its own seats, and may take those that it frees", async () => {
  const { world, join } = await open([lobby("a", 3n), lobby("b")]);
  const holding = (addValues: string[], deleteValues: string[] = []) =>
    join([], { lists: { players: { addValues, deleteValues, holdSeconds: 30 } } });
  expect([await holding(["p1", "p2"]), await holding(["p3", "p4"])]).toEqual(["a", "WORLD_FULL"]);
  expect(await holding(["p3", "p4"], ["p2"])).toBe("a");
  expect(seatHolds(await world.get("a")).map(({ values }) => values)).toEqual([["p1"], ["p3", "p4"]]);
});

test("a counter that would be clamped makes a world full", async () => {
  const { join } = await open(
    ["a", "b"].map((name) => serverOf(name, { counters: { seats: { count: 0n, capacity: 3n } } })),
  );
  const spec = { lists: {}, counters: { seats: { action: "Increment", amount: 2n } } };
  expect([await join([], spec), await join([], spec)]).toEqual(["a", "WORLD_FULL"]);
});

test("a dry run opens no world", async () => {
  const { engine, calls } = await open();
  expect(nameOf(await engine.allocate("default", joining("p1"), { dryRun: true }))).toBe("a");
  expect(calls).toEqual([]);
});

type Opened = Awaited<ReturnType<typeof open>>;
const inState = (state: string) => (it: Opened) => change(it.world, "a", { state });

test.each<[string, string, (it: Opened) => Promise<unknown>]>([
  ["on a draining node", "a", ({ client }) => cordon(client, "node-1")],
  [
    "near its lifetime limit",
    "a",
    ({ edit }) => edit("a", (server) => withDrainWarning(server, "lifetime", { reason: "MaxAllocatedSeconds" })),
  ],
  [
    "on an unreachable node",
    "WORLD_UNAVAILABLE",
    ({ client }) => taint(client, "node-1", "node.kubernetes.io/unreachable", { effect: "NoExecute" }),
  ],
  ["to be deleted after its match", "WORLD_UNAVAILABLE", ({ edit }) => edit("a", retired)],
  ["Unhealthy", "WORLD_UNAVAILABLE", inState("Unhealthy")],
  ["Shutdown", "WORLD_UNAVAILABLE", inState("Shutdown")],
  ["being deleted", "WORLD_UNAVAILABLE", ({ client }) => client.delete(GAMESERVERS, "default", "a")],
  ["Reserved", "b", inState("Reserved")],
  ["gone", "b", ({ world }) => removeServer(world, "a")],
])("a request for a world whose server is %s gets %s", async (_, outcome, incident) => {
  const elsewhere = { ...lobby("b"), status: { ...lobby("b").status, nodeName: "node-2" } };
  const it = await open([lobby("a")]);
  await new Nodes(it.client).add("node-2");
  await it.join("p1");
  await it.world.make(elsewhere);
  await incident(it);
  expect(await it.join("p2")).toBe(outcome);
});

test("a server that returns to Ready with its marks does not bring its world into its next match", async () => {
  const { world, engine, join } = await open();
  await join("p1");
  await change(world, "a", { state: "Ready" });
  await world.settle();
  expect(nameOf(await engine.allocate("default", requestOf()))).toBe("a");
  expect((await world.get("a")).metadata.labels).toEqual(FLEET);
  expect(await join("p2")).toBe("b");

  await change(world, "b", { state: "Reserved" });
  expect(await join("p3")).toBe("c");
  await change(world, "b", { state: "Allocated" });
  expect((await world.get("b")).metadata.labels).toEqual(FLEET);
});

test("a copy of a world's server, or one that was labelled by hand, holds no key", async () => {
  const { world, engine, join, edit } = await open();
  await join("p1");
  const { metadata, ...original } = await world.get("a");
  const { labels, annotations } = metadata;
  await world.make({ ...original, metadata: { name: "copy", namespace: "default", labels, annotations } });
  await engine.allocate("default", requestOf({ idempotencyKey: "k", metadata: { annotations } }));
  await edit("b", (server) => ({ ...server, metadata: { ...server.metadata, labels } }));
  await removeServer(world, "a");
  expect(await join("p2")).toBe("c");
});

test("a running world survives the loss of its record", async () => {
  const { world, client, send, join } = await open();
  await join("p1");
  for (const { metadata } of (await client.list(ALLOCATIONKEYS)).items)
    await client.delete(ALLOCATIONKEYS, "default", metadata.name ?? "");
  expect(await send(await world.engine(), "p2")).toBe("a");
});

test.each([
  ["may not store keys", statusError("Forbidden", 'User "allocator" cannot create resource "allocationkeys"')],
  ["lacks their CRD", statusError("NotFound", "the server could not find the requested resource")],
  ["lacks their CRD, and is told so in plain text", responseError(404, "404 page not found")],
])("an allocator that %s opens no world", async (_, error) => {
  const { world, send, players } = await open();
  await expect(send(await world.engine(atCall(1, { type: "refuse", error })), "p1")).rejects.toMatchObject({
    message: expect.stringContaining("could not record the world name"),
    reported: { reason: "KEYS_UNAVAILABLE" },
  });
  expect(await players()).toEqual([]);
});

test("a second player cancels the first one's claim timeout, and its server is no longer abandoned", async () => {
  const { world, join } = await open();
  const gate = Promise.withResolvers<void>();
  const caller = new AbortController();
  const slow = await world.engine(atCall(2, { type: "delay", until: gate.promise }));
  const first = slow.allocate("default", joining("p1", { claimTimeoutSeconds: 10 }), { signal: caller.signal });
  await world.settle();
  caller.abort();
  gate.resolve();
  await first;
  await world.clock.advance(10);
  const state = async () =>
    world.get("a").then((server) => [readMatch(server).isAbandoned, readMatch(server).pendingClaim !== undefined]);
  expect(await state()).toEqual([true, true]);
  await join("p2", { claimTimeoutSeconds: 10 });
  expect(await state()).toEqual([false, false]);
});

describe("with merged writes", () => {
  const merging = () => ["a", "b"].map((name) => lobby(name, 10n, { [MERGE_ANNOTATION]: "true" }));

  test("concurrent requests open a world in one update, up to its capacity", async () => {
    const { world, engine, calls, players } = await open(merging());
    const results = await world.until(Promise.all(names(12).map((each) => engine.allocate("default", joining(each)))));
    expect(results.map(outcomeOf)).toEqual([...Array(10).fill("a"), "WORLD_FULL", "WORLD_FULL"]);
    expect(calls).toEqual(["create allocationkeys", "update gameservers"]);
    expect(await players()).toEqual([names(10)]);
  });

  test("requests with conflicting labels are written separately", async () => {
    const { world, engine, calls } = await open(merging());
    const send = (party: string) => engine.allocate("default", joining(party, { metadata: { labels: { party } } }));
    await world.until(Promise.all(["p1", "p2"].map(send)));
    expect(calls.filter((call) => call === "update gameservers")).toHaveLength(2);
  });

  test("requests that followed an opening which lost go to the winner's server", async () => {
    const { world, send, players } = await open(merging());
    const stalled = await world.engine(undefined, blind);
    await change(world, "a", { state: "Reserved" });
    await send(await world.engine(), "first");
    await change(world, "a", { state: "Ready" });
    await world.until(Promise.all(names(3).map((each) => stalled.allocate("default", joining(each)))));
    expect((await players()).map((each) => each?.length)).toEqual([4]);
  });
});

describe("waiting", () => {
  const demandOf = async ({ world, client }: Opened) => {
    await world.clock.advance(200);
    return (await client.list(ALLOCATIONDEMANDS)).items.flatMap(({ spec }) => spec.requests);
  };

  test("fifty waiters on three replicas name their world in their demand, and share the first server", async () => {
    const it = await open([]);
    const engines = await it.replicas();
    const waiting = names(50).map((each, at) =>
      engines[at % 3]?.allocate("default", joining(each, { waitSeconds: 20 })),
    );
    expect((await demandOf(it)).map(({ exclusiveKey }) => exclusiveKey)).toEqual(["castle", "castle", "castle"]);
    await it.world.make(lobby("a"), lobby("b"), lobby("c"));
    await it.world.until(Promise.all(waiting));
    expect((await it.players()).map((each) => each?.length)).toEqual([50]);
  });

  test("a waiter for a full world is no demand, and gets the next seat", async () => {
    const it = await open([lobby("a", 2n), lobby("b")]);
    await it.join(["p1", "p2"]);
    const party = it.engine.allocate("default", joining(["p3", "p4"], { waitSeconds: 5 }));
    const single = it.engine.allocate("default", joining("p5", { waitSeconds: 5 }));
    expect(await demandOf(it)).toEqual([]);
    await change(it.world, "a", { lists: { players: { capacity: 2n, values: ["p1"] } } });
    expect(nameOf(await single)).toBe("a");
    expect(outcomeOf(await it.world.until(party))).toBe("WORLD_FULL");
  });

  test("a waiter that cannot open its world is no demand, and joins when another opens it", async () => {
    const it = await open();
    const selectors = [{ matchLabels: FLEET, gameServerState: "Allocated" }];
    const waiting = it.engine.allocate("default", joining("p2", { selectors, waitSeconds: 20 }));
    expect(await demandOf(it)).toEqual([]);
    await it.join("p1");
    expect(nameOf(await waiting)).toBe("a");
  });

  test("a waiter becomes demand when its world's server ends, and opens the world once that is gone", async () => {
    const it = await open([lobby("a", 1n)]);
    await it.join("p1");
    const waiting = it.engine.allocate("default", joining("p2", { waitSeconds: 20 }));
    await it.world.settle();
    await change(it.world, "a", { state: "Shutdown" });
    expect(await demandOf(it)).toHaveLength(1);
    await it.world.make(lobby("b"));
    expect(await it.players()).toEqual([["p1"]]);
    await removeServer(it.world, "a");
    expect(nameOf(await waiting)).toBe("b");
  });
});
