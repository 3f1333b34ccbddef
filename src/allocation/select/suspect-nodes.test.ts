/** @module-tag extra */
import { expect, test } from "vitest";
import { ALLOCATION_WEIGHT_LABEL, FLEET_LABEL, GAMESERVERSET_LABEL } from "#api/agones/constants.ts";
import type { GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import { conflict, staleVersion } from "#api/meta/status.ts";
import type { Client } from "#kube/client.ts";
import type { InformerHandler } from "#kube/runtime/informer.ts";
import {
  change,
  nameOf,
  openAllocationWorld,
  removeServer,
  requestOf,
  roomRequest,
  serverOf,
} from "#tests/controller-harness/allocation.ts";
import { openMatches } from "#tests/controller-harness/matches.ts";
import { cordon } from "#tests/controller-harness/node-changes.ts";
import { Nodes } from "#tests/controller-harness/nodes.ts";

/** A name such as `a1` ends in the number of its node. */
const server = (name: string, status = {}, labels = {}): GameServer =>
  serverOf(name, { nodeName: `node-${name.at(-1)}`, ...status }, { [FLEET_LABEL]: "arena", ...labels });
const rooms = (capacity: bigint) => ({ counters: { rooms: { count: 0n, capacity } } });
const lobby = (name: string) => server(name, { state: "Allocated", ...rooms(20n) });
const LOST = { excludeServers: ["lost1"] };

/** The match `lost1` makes packing prefer node-1. */
async function open(servers: GameServer[], wrapClient?: (client: Client) => Client, options = {}) {
  const world = await openAllocationWorld();
  for (const node of ["node-1", "node-2", "node-3"]) await new Nodes(world.api.client).add(node);
  await world.make(server("lost1", { state: "Allocated" }), ...servers);
  const engine = await world.engine(wrapClient, undefined, options);
  const allocate = async (spec: GameServerAllocationSpec = {}) => {
    await world.settle();
    return nameOf(await world.until(engine.allocate("default", requestOf({ ...LOST, ...spec }))));
  };
  return { world, engine, allocate };
}

test.for(["Packed", "Distributed"] as const)("%s takes the lost server's node last", async (scheduling) => {
  const { allocate } = await open(["a1", "b1", "c1", "d2", "e2"].map((name) => server(name)));
  const given = [];
  while (given.length < 5) given.push((await allocate({ scheduling }))?.at(-1));
  expect(given).toEqual(["2", "2", "1", "1", "1"]);
});

test("every excluded match counts, and packing orders the other nodes", { tags: "main" }, async () => {
  const { allocate } = await open(["a1", "a2", "b2", "a3", "b3", "c3"].map((name) => server(name)));
  expect(await allocate()).toBe("a3");
  expect(await allocate({ excludeServers: ["lost1", "a3"] })).toBe("a2");
});

test("packing is unchanged by a server that has had no match, or no longer exists", { tags: "main" }, async () => {
  const { world, allocate } = await open(["a1", "b1", "c1", "a2"].map((name) => server(name)));
  expect(await allocate({ excludeServers: ["a1", "unknown"] })).toBe("b1");
  await removeServer(world, "lost1");
  expect(await allocate()).toBe("a1");
});

test.for(["Ready", "Unhealthy", "Shutdown"])("a lost server counts after it has become %s", async (state) => {
  const { world, allocate } = await open(["a1", "b1", "a2"].map((name) => server(name)));
  expect(await allocate({ excludeServers: [] })).toBe("a1");
  await change(world, "a1", { state });
  expect(await allocate({ excludeServers: ["a1"] })).toBe("a2");
});

test("selectors come first", async () => {
  const { allocate } = await open([server("a1", {}, { map: "dust" }), server("a2")]);
  expect(await allocate({ selectors: [{ matchLabels: { map: "dust" } }, {}] })).toBe("a1");
});

test.for(["Packed", "Distributed"] as const)("priorities come first with %s, unless they tie", async (scheduling) => {
  const capacities = { a1: 9n, b1: 5n, c2: 5n, d2: 1n };
  const { allocate } = await open(Object.entries(capacities).map(([name, size]) => server(name, rooms(size))));
  const spec = { scheduling, priorities: [{ type: "Counter", key: "rooms", order: "Descending" }] } as const;
  expect([await allocate(spec), await allocate(spec), await allocate(spec)]).toEqual(["a1", "c2", "b1"]);
});

test("a last resort remains one", { tags: "main" }, async () => {
  const { world, allocate } = await open([server("a1"), server("a2")]);
  await cordon(world.api.client, "node-2");
  expect(await allocate()).toBe("a1");
});

test("a world opens on another node", async () => {
  const { allocate } = await open([server("a1"), server("a2")]);
  expect(await allocate({ exclusiveKey: "north" })).toBe("a2");
});

test("a match ID's replacement is on another node, also for a later report to another replica", async () => {
  const { allocate, replica } = await openMatches(...["a1", "b1", "c1", "d2", "e2"].map((name) => server(name)));
  const match = { matchId: "match-17" };
  const report = { ...match, excludeServers: [(await allocate(match)).gameServerName] };
  const { gameServerName, nodeName } = await allocate(report);
  expect(nodeName).toBe("node-2");
  expect(await (await replica()).allocate(report)).toMatchObject({ gameServerName });
});

test("a canary's weight moves no request to the node", async () => {
  let sets: InformerHandler<GameServerSet> = {};
  const addHandler = (handler: typeof sets) => {
    sets = handler;
    return () => {};
  };
  const ofSet = (name: string) => server(name, {}, { [GAMESERVERSET_LABEL]: name.slice(0, 3) });
  const { allocate } = await open(["new1", "new3", "old2", "old-b2"].map(ofSet), undefined, {
    weightedSets: { addHandler },
  });
  const labels = { [FLEET_LABEL]: "arena", [ALLOCATION_WEIGHT_LABEL]: "100" };
  sets.add?.({ metadata: { namespace: "default", name: "new", labels } } as unknown as GameServerSet);
  expect([await allocate(), await allocate(), await allocate({ excludeServers: [] })]).toEqual([
    "new3",
    "old-b2",
    "new1",
  ]);
});

test("parties that ask together share a lobby on another node", async () => {
  const { world, engine } = await open([lobby("a1"), lobby("a2")]);
  const results = Promise.all([1, 2, 3, 4].map(() => engine.allocate("default", roomRequest(LOST))));
  expect((await world.until(results)).map(nameOf)).toEqual(["a2", "a2", "a2", "a2"]);
});

/** `update` replaces the writes to the server `a2`. */
const writingA2 =
  (update: () => Promise<never>) =>
  (client: Client): Client => ({
    ...client,
    update: (type, object, ...rest) =>
      object.metadata.name === "a2" ? update() : client.update(type, object, ...rest),
  });

test("a request does not wait long for a lobby whose write hangs", async () => {
  const { world, engine } = await open(
    [lobby("a1"), lobby("a2")],
    writingA2(() => new Promise(() => {})),
  );
  void engine.allocate("default", roomRequest(LOST)).catch(() => {});
  await world.settle();
  const second = engine.allocate("default", roomRequest(LOST)).then(nameOf);
  await world.clock.advance(2000);
  expect(await Promise.race([second, "waiting"])).toBe("a1");
});

test("a request is not refused if the other node's server keeps changing", { tags: "main" }, async () => {
  const { allocate } = await open(
    [server("a1"), server("a2")],
    writingA2(() => Promise.reject(conflict("agones.dev", "gameservers", "a2", staleVersion))),
  );
  expect(await allocate()).toBe("a1");
});
