/**
 * A drain waits for a match, so the players whom that match still lists can return to it.
 * @module-tag extra
 */
import { describe, expect, test } from "vitest";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import type { Taint } from "#api/core/node.ts";
import { NODES } from "#api/core/resources.ts";
import { decideDrain } from "#controllers/drain/decide-drain.ts";
import { drainWarning, retired, withDrainWarning } from "#rules/gameserver/drain.ts";
import { readMatch } from "#rules/match/read.ts";
import { blind, names } from "#tests/controller-harness/allocation.ts";
import { JOIN, lobbyServer, openMatches, withoutHolds } from "#tests/controller-harness/matches.ts";
import { restore, SPOT_TAINT } from "#tests/controller-harness/node-changes.ts";
import { Nodes } from "#tests/controller-harness/nodes.ts";

const MAINTENANCE: Taint = { key: "stadion.dev/maintenance", value: "1900000000", effect: "NoSchedule" };
const SPOT: Taint = { key: SPOT_TAINT, effect: "NoSchedule" };
const UNREACHABLE: Taint = { key: "node.kubernetes.io/unreachable", effect: "NoExecute" };
const MATCH = { matchId: "m-1" };
const WORLD = { world: "castle" };
const SEATS = { lists: { players: { addValues: ["ana", "ben"], holdSeconds: 30 } } };

/** A match on the server `a` and a world on `b`, both with the players ana and ben. */
async function playing() {
  const rig = await openMatches(lobbyServer("a"), lobbyServer("b"));
  const { client, world } = rig;
  await new Nodes(client).add("node-1");
  await rig.allocate({ ...MATCH, ...SEATS });
  await rig.allocate({ exclusiveKey: WORLD.world, ...SEATS });
  const update = async (change: (server: GameServer) => GameServer, servers = ["a", "b"]) => {
    for (const name of servers) await client.update(GAMESERVERS, change(await world.get(name)));
    await world.settle();
  };
  const taint = async (...taints: Taint[]) => {
    await client.patch(NODES, "", "node-1", { type: "merge", patch: { spec: { taints } } as never });
    await world.settle();
  };
  const join = (name: object, players: string[], call = rig.call) =>
    call("joinMatch", { ...name, players }).then(
      ({ state }) => state,
      ({ message }) => message.split(":")[0],
    );
  const both = async (...players: string[]) => [await join(MATCH, players), await join(WORLD, players)];
  return { ...rig, update, taint, join, both };
}
type Rig = Awaited<ReturnType<typeof playing>>;

const ADMITTED = ["Running", "Running"];
const REFUSED = ["MATCH_UNAVAILABLE", "MATCH_UNAVAILABLE"];

describe.each<[string, (rig: Rig, ...others: Taint[]) => Promise<unknown>]>([
  ["on a node in maintenance", (rig, ...others) => rig.taint(MAINTENANCE, ...others)],
  ["in a retired fleet", (rig, ...others) => rig.taint(...others).then(() => rig.update(retired))],
  ["in both", (rig, ...others) => rig.taint(MAINTENANCE, ...others).then(() => rig.update(retired))],
])("%s", (_, drain) => {
  test("only a party whose players are all listed can join", async () => {
    const rig = await playing();
    await rig.edit("a", ...withoutHolds(["ana", "ben"], 1));
    await drain(rig);
    for (const party of [["ana"], ["ana"], ["ana", "ben"]]) expect(await rig.both(...party)).toEqual(ADMITTED);
    for (const party of [["cy"], ["ana", "cy"]]) expect(await rig.both(...party)).toEqual(REFUSED);
    const server = await rig.world.get("a");
    expect(server.status?.lists?.players?.values).toEqual(["ana", "ben"]);
    expect(readMatch(server).holds.flatMap(({ values }) => values)).toEqual(["ana", "ben"]);
  });

  test("simultaneous joins each get their own result", { tags: "main" }, async () => {
    const rig = await playing();
    await drain(rig);
    const joins = ["ana", "cy", "ben", "ana"].map((player) => rig.join(MATCH, [player], rig.start.call));
    expect(await rig.world.until(Promise.all(joins))).toEqual(["Running", "MATCH_UNAVAILABLE", "Running", "Running"]);
  });

  test("a player whom the game has deleted is a stranger, even to a replica that still lists them", async () => {
    const rig = await playing();
    await drain(rig);
    const stalled = await rig.replica(blind);
    await rig.edit("a", ...withoutHolds(["ben"], 1));
    for (const call of [stalled.call, rig.call]) expect(await rig.join(MATCH, ["ana"], call)).toBe("MATCH_UNAVAILABLE");
    expect((await rig.world.get("a")).status?.lists?.players?.values).toEqual(["ben"]);
  });

  test("a return opens the match to no allocation, and moves no deadline", async () => {
    const rig = await playing();
    await rig.update((server) => withDrainWarning(server, "node", { reason: "NodeTerminating", deadline: 1.9e12 }));
    await drain(rig);
    await rig.clock.advance(5000);
    expect(await rig.both("ana")).toEqual(ADMITTED);
    expect(drainWarning(await rig.world.get("a"))).toEqual({ reason: "NodeTerminating", deadline: 1.9e12 });
    await expect(rig.allocate({ ...JOIN, ...SEATS })).rejects.toThrow("NO_SERVER");
    await expect(rig.allocate({ exclusiveKey: WORLD.world, ...SEATS })).rejects.toThrow("WORLD_UNAVAILABLE");
  });

  test("listed players are refused from the deadline on, and nothing is held for them", { tags: "main" }, async () => {
    const rig = await playing();
    const deadline = rig.clock.now() + 20_000;
    await rig.update((server) => withDrainWarning(server, "node", { reason: "NodeTerminating", deadline }));
    await drain(rig);
    expect(await rig.both("ana")).toEqual(ADMITTED);
    await rig.clock.advance(20_000);
    const before = await rig.world.get("a");
    expect(await rig.both("ana")).toEqual(REFUSED);
    expect(await rig.world.get("a")).toEqual(before);
  });

  test("an unreachable node still refuses", async () => {
    const rig = await playing();
    await drain(rig, UNREACHABLE);
    expect(await rig.both("ana")).toEqual(REFUSED);
  });

  test("a deleted node still refuses", async () => {
    const rig = await playing();
    await drain(rig);
    await rig.client.delete(NODES, "", "node-1");
    await rig.world.settle();
    expect(await rig.both("ana")).toEqual(REFUSED);
  });

  test("a spot notice still closes a world", async () => {
    const rig = await playing();
    await drain(rig, SPOT);
    expect(await rig.both("ana")).toEqual(["Running", "MATCH_UNAVAILABLE"]);
  });

  test("a server that is being deleted still refuses", async () => {
    const rig = await playing();
    await drain(rig);
    await rig.update((server) => ({ ...server, metadata: { ...server.metadata, finalizers: ["example.com/keep"] } }));
    for (const name of ["a", "b"]) await rig.client.delete(GAMESERVERS, "default", name);
    await rig.world.settle();
    expect(await rig.both("ana")).toEqual(["SERVER_ENDED", "SERVER_ENDED"]);
  });
});

test("a node that returns to service takes strangers again, and a later failure closes it to everybody", async () => {
  const rig = await playing();
  await rig.taint(MAINTENANCE);
  await restore(rig.client, "node-1");
  await rig.world.settle();
  expect(await rig.both("cy")).toEqual(ADMITTED);
  await rig.taint(UNREACHABLE);
  expect(await rig.both("ana")).toEqual(REFUSED);
});

test("a list with freeSeats leaves out the matches that a drain has closed, and other lists keep them", async () => {
  const servers = ["deleting", "expiring", "leaving", "plain", "terminating", "unpublished", "unsafe"];
  const { allocate, call, client, world } = await openMatches(...servers.map((name) => lobbyServer(name)));
  for (const _ of names(servers.length)) await allocate();
  const expiring = (server: GameServer) =>
    withDrainWarning(server, "lifetime", { reason: "MaxAllocatedSeconds", deadline: 1.9e12 });
  const terminating = (server: GameServer) => withDrainWarning(server, "node", { reason: "NodeTerminating" });
  for (const [name, warn] of Object.entries({
    deleting: (server: GameServer) => retired(expiring(server)),
    expiring,
    leaving: (server: GameServer) => withDrainWarning(server, "node", { reason: "NodeLeaving" }),
    terminating,
    unsafe: (server: GameServer) => {
      const departure = { cause: "a spot notice", terminating: true };
      return decideDrain({ server, departure, move: undefined, staysOpen: true });
    },
    unpublished: (server: GameServer) => terminating(expiring(server)),
  }))
    await client.update(GAMESERVERS, warn(await world.get(name)));
  await world.settle();
  const listed = async (fields: object) =>
    (await call("listMatches", fields)).matches.map(({ gameServerName }) => gameServerName);
  expect(await listed({ freeSeats: 1 })).toEqual(["expiring", "leaving", "plain", "unsafe"]);
  expect(await listed({ freeSeats: 1, pageSize: 1 })).toEqual(["expiring"]);
  expect(await listed({})).toEqual(servers);
});
