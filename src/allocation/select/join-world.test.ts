/** A request gets the world, the fleet and the party that it asked for, and never a server that it excludes. */
import { expect, test } from "vitest";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import {
  blind,
  nameOf,
  openAllocationWorld,
  removeServer,
  requestOf,
  serverOf,
} from "#tests/controller-harness/allocation.ts";

const FLEET = { "agones.dev/fleet": "arena" };
const RUNNING = { matchLabels: FLEET, gameServerState: "Allocated" };
const LOBBY = { selectors: [RUNNING, { matchLabels: FLEET }] };
const seats = (...addValues: string[]) => ({ lists: { players: { addValues, holdSeconds: 30 } } });
const lobby = (name: string): GameServer => serverOf(name, { lists: { players: { capacity: 4n, values: [] } } });

async function open() {
  const world = await openAllocationWorld();
  await world.make(lobby("a"), lobby("b"), lobby("c"));
  const engine = await world.engine();
  const send = async (spec: GameServerAllocationSpec, to = engine) => {
    await world.settle();
    const result = await world.until(to.allocate("default", requestOf(spec)));
    if (result.state !== "UnAllocated") return nameOf(result);
    return `${result.errorInfo?.reason}: ${result.errorInfo?.metadata?.message}`;
  };
  return { world, engine, send };
}

test("a world does not open on a public lobby, even the only one of its mode", async () => {
  const { send } = await open();
  const labels = { mode: "duel" };
  expect(await send({ ...LOBBY, metadata: { labels } })).toBe("a");
  expect(await send({ ...LOBBY, exclusiveKey: "guild" })).toBe("b");
  const selectors = [{ ...RUNNING, matchLabels: labels }, { matchLabels: FLEET }];
  expect(await send({ selectors, metadata: { labels }, exclusiveKey: "clan" })).toBe("c");
  expect(await send({ selectors: selectors.slice(0, 1), exclusiveKey: "typo" })).toMatch(/^WORLD_NOT_FOUND/);
});

test("a world opens on a match that the request names", async () => {
  const { send } = await open();
  await send({ metadata: { labels: { match: "m1" } } });
  expect(await send({ selectors: [{ ...RUNNING, matchLabels: { match: "m1" } }], exclusiveKey: "guild" })).toBe("a");
});

test("a world opens on a server whose name the request selects", async () => {
  const { send } = await open();
  await send({ metadata: { labels: { server: "a" } } });
  expect(await send({ selectors: [{ ...RUNNING, matchLabels: { server: "a" } }], exclusiveKey: "guild" })).toBe("a");
});

const byLabel = (matchLabels: Record<string, string>) => ({ ...RUNNING, matchLabels: { ...FLEET, ...matchLabels } });
const ROOM = { room: "r1" };
const WITH_ROOM = { lists: { players: { minAvailable: 1n } } };

test.each<GameServerAllocationSpec>([
  { exclusiveKey: "r1", selectors: [byLabel(ROOM), {}] },
  { exclusiveKey: "r1", selectors: [{ ...byLabel(ROOM), ...WITH_ROOM }, {}], metadata: { labels: ROOM } },
  { exclusiveKey: "castle", selectors: [byLabel(ROOM), {}] },
])("a world does not open on a match merely because no other has its label (%#)", async (spec) => {
  const { send } = await open();
  await send({ metadata: { labels: { room: "r0" } } });
  const host = await send({ metadata: { labels: ROOM } });
  expect([host, await send(spec)]).toEqual(["b", "c"]);
});

test.each<[string, GameServerAllocationSpec]>([
  ["the fleet that the world is named after", { exclusiveKey: "arena", selectors: [RUNNING, {}] }],
  ["a search for room", { selectors: [{ ...byLabel({ mode: "duel" }), ...WITH_ROOM }, {}] }],
  [
    "a label that a new server needs too",
    { selectors: [byLabel({ mode: "duel" }), { matchLabels: { mode: "duel" } }, {}] },
  ],
  ["a flag", { selectors: [byLabel({ open: "true" }), {}] }],
  ["a label of the game", { selectors: [byLabel({ "agones.dev/sdk-map": "dunes" }), {}] }],
])("a world does not take over a lobby through %s", async (_, spec) => {
  const { send } = await open();
  await send({ metadata: { labels: { mode: "duel", open: "true", "agones.dev/sdk-map": "dunes" } } });
  expect(await send({ exclusiveKey: "guild", ...spec })).toBe("b");
});

test("a world does not take over one of several matches with a label, or a fleet's only server", async () => {
  const { world, send } = await open();
  for (const _ of "ab") await send({ metadata: { labels: ROOM } });
  await world.make(serverOf("d", { state: "Allocated" }, { "agones.dev/fleet": "duel", tier: "small" }));
  const selectors = [byLabel(ROOM), { ...RUNNING, matchLabels: { tier: "small" } }, {}];
  expect(await send({ exclusiveKey: "r1", selectors })).toBe("c");
});

test("a room code joins its world, also through a replica that has not seen it, and a wrong code joins nothing", async () => {
  const { world, send } = await open();
  const late = await world.engine(blind);
  await send(LOBBY);
  expect(await send({ exclusiveKey: "4821" })).toBe("b");
  expect(await send({ selectors: [RUNNING], exclusiveKey: "4821" }, late)).toBe("b");
  expect(await send({ selectors: [RUNNING], exclusiveKey: "4812" })).toMatch(/^WORLD_NOT_FOUND/);
});

test("a join for another fleet is refused without waiting, and the error names the world's fleet", async () => {
  const { world, send } = await open();
  await send({ exclusiveKey: "42" });
  const started = world.clock.monotonic();
  const selectors = [{ matchLabels: { "agones.dev/fleet": "duel" } }];
  expect(await send({ selectors, exclusiveKey: "42", waitSeconds: 30 })).toMatch(/^WORLD_IN_OTHER_FLEET.*"arena"/);
  expect(world.clock.monotonic() - started).toBeLessThan(1000);
  expect(await send({ selectors: [...selectors, { matchLabels: FLEET }], exclusiveKey: "42" })).toBe("a");
});

test.each([
  [{ lists: { playres: { addValues: ["ben"], holdSeconds: 30 } } }, /^NO_SERVER.*no list "playres"/],
  [seats("1", "2", "3", "4", "5"), /^NO_SERVER.*at most 4.*needs 5/],
  [{ selectors: [{ counters: { rooms: { minAvailable: 1n } } }] }, /^NO_SERVER.*no counter "rooms"/],
  [seats("1", "2", "3", "4"), /^WORLD_FULL/],
])("only a world that could have room later is full (%#)", async (spec, expected) => {
  const { send } = await open();
  await send({ exclusiveKey: "guild", ...seats("ana") });
  expect(await send({ exclusiveKey: "guild", ...spec })).toMatch(expected);
});

test("an excluded lobby is skipped, and a key that holds it is refused", async () => {
  const { send } = await open();
  expect(await send({ ...LOBBY, idempotencyKey: "k" })).toBe("a");
  expect(await send({ ...LOBBY, excludeServers: ["a", "b"] })).toBe("c");
  await expect(send({ ...LOBBY, idempotencyKey: "k", excludeServers: ["a"] })).rejects.toThrow(/use a new key/);
});

test("a world whose server is excluded opens elsewhere only when that server is gone", async () => {
  const { world, engine, send } = await open();
  const request = { exclusiveKey: "guild", excludeServers: ["a"] };
  await send({ exclusiveKey: "guild" });
  expect(await send(request)).toMatch(/^WORLD_UNAVAILABLE/);
  const waiting = engine.allocate("default", requestOf({ ...request, waitSeconds: 30 }));
  await world.clock.advance(2000);
  await removeServer(world, "a");
  expect(nameOf(await world.until(waiting))).toBe("b");
});

test("the same party in another order is the same request", async () => {
  const { send } = await open();
  expect(await send({ idempotencyKey: "k", ...seats("cy", "ana", "ben") })).toBe("a");
  expect(await send({ idempotencyKey: "k", ...seats("ben", "cy", "ana") })).toBe("a");
  expect(await send({ idempotencyKey: "k", ...seats("ana", "ben", "cy") })).toBe("a");
  await expect(send({ idempotencyKey: "k", ...seats("ana", "ben") })).rejects.toThrow(/different request/);
});
