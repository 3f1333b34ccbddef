/** The match service on servers with `spec.reuse`. */
import { expect, test } from "vitest";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { outcomeBetween } from "#rules/endings/testing/match-end.ts";
import { runOf } from "#rules/gameserver/reuse.ts";
import { LAST_RUN_ANNOTATION } from "#rules/match/keys.ts";
import { transition } from "#rules/match/transition.ts";
import { blind } from "#tests/controller-harness/allocation.ts";
import { JOIN, LOADED, lobbyServer, openMatches } from "#tests/controller-harness/matches.ts";

const SET = { apiVersion: "agones.dev/v1", kind: "GameServerSet", name: "set", uid: "1", controller: true };
const [first, second] = [{ matchId: "m-1" }, { matchId: "m-2" }];

function reusing(name: string, maxMatches = 9): GameServer {
  const server = lobbyServer(name);
  const metadata = { ...server.metadata, ownerReferences: [SET] };
  return { ...server, metadata, spec: { ...server.spec, reuse: { maxMatches } } };
}

async function open(...servers: GameServer[]) {
  const rig = await openMatches(...servers);
  const { world, client, clock } = rig;
  const shutDown = async (name: string): Promise<void> => {
    await client.update(GAMESERVERS, transition(await world.get(name), { type: "Reset", now: clock.now() }));
    await world.settle();
  };
  return { ...rig, shutDown };
}

test("endMatch ends the run, and a repeat leaves the next match alone, even on a replica whose watch has stalled", async () => {
  const { allocate, call, edit, replica, world, stateOf } = await open(reusing("a"));
  const { metadata } = await allocate(first);
  const [before, stalled] = [await world.get("a"), await replica(blind)];
  expect(await call("endMatch", first)).toMatchObject({ result: "Ended" });
  const after = await world.get("a");
  expect([after.status?.state, runOf(after)]).toEqual(["Scheduled", 2]);
  expect(outcomeBetween(before, after, { pod: undefined, node: "unknown" })).toBe("Completed");
  await edit("a", { state: "Ready" });
  await allocate(second);
  for (const name of [first, { gameServerName: "a", matchUid: metadata?.annotations?.["stadion.dev/match-id"] }]) {
    for (const each of [call, stalled.call])
      expect(await each("endMatch", name)).toMatchObject({ result: "AlreadyEnded" });
    expect(await call("getMatch", name)).toMatchObject({ endReason: "MatchEnded", endedBy: "token:backend" });
  }
  expect(await stateOf("a")).toBe("Allocated");
});

test("each match of a server keeps its own end", async () => {
  const { allocate, call, edit, shutDown } = await open(reusing("a"));
  const ends = [() => call("endMatch", { matchId: "0" }), () => shutDown("a"), () => edit("a", { state: "Unhealthy" })];
  for (const [index, end] of ends.entries()) {
    await edit("a", { state: "Ready" });
    await allocate({ matchId: `${index}` });
    await end();
  }
  const found = [];
  for (const index of ends.keys()) found.push(await call("getMatch", { matchId: `${index}` }));
  expect(found).toMatchObject([
    { state: "Ended", endReason: "MatchEnded", endedBy: "token:backend" },
    { state: "Ended", endReason: "Completed", endedBy: "" },
    { state: "Ended", endReason: "Unhealthy", endedBy: "" },
  ]);
});

test("a replica that has missed a reset does not give a match the failure of the next run", async () => {
  const { allocate, edit, replica, shutDown } = await open(reusing("a"));
  await allocate(first);
  const { call } = await replica(blind);
  await shutDown("a");
  await edit("a", { state: "Unhealthy" });
  await expect(call("confirmMatch", first)).rejects.toThrow("has ended: Completed");
});

test.each([
  ["has reached maxMatches", 1, {}, {}],
  ["is marked for its last run", 9, {}, { [LAST_RUN_ANNOTATION]: "OldRevision" }],
  ["holds a seat", 9, { lists: { players: { addValues: ["ana"], holdSeconds: 30 } } }, {}],
])("endMatch shuts down a server that %s", async (_, maxMatches, spec, annotations) => {
  const { allocate, call, edit, stateOf } = await open(reusing("a", maxMatches));
  await allocate({ ...first, ...spec });
  await edit("a", {}, annotations);
  await call("endMatch", first);
  expect(await stateOf("a")).toBe("Shutdown");
  expect(await call("getMatch", first)).toMatchObject({ endReason: "MatchEnded", endedBy: "token:backend" });
});

test("an ended world stays taken while its process saves it", async () => {
  const { allocate, call } = await open(reusing("a"), reusing("b"));
  await allocate({ exclusiveKey: "castle" });
  await call("endMatch", { world: "castle" });
  expect(await call("getMatch", { world: "castle" })).toMatchObject({ endReason: "MatchEnded" });
  await expect(allocate({ exclusiveKey: "castle" })).rejects.toThrow(/WORLD/);
});

test("a call that waits for the load takes no other server after endMatch", async () => {
  const { start, call, clock, world } = await open(reusing("a"), reusing("b"));
  const waiting = start.allocate({ ...first, loadSeconds: 10 }).catch(String);
  await clock.advance(100);
  await call("endMatch", first);
  expect(await world.until(waiting)).toContain("SERVER_ENDED");
});

test("a reset removes the IDs, the load and its limit", async () => {
  const { start, allocate, edit, clock, shutDown, world } = await open(reusing("a"));
  const loading = start.allocate({ ...first, loadSeconds: 10 });
  await clock.advance(100);
  await edit("a", {}, { ...LOADED, "stadion.dev/ended-by": "token:backend" });
  await world.until(loading);
  await allocate({ ...JOIN, ...second });
  await shutDown("a");
  const { labels, annotations } = (await world.get("a")).metadata;
  expect(Object.keys({ ...labels, ...annotations }).filter((key) => /match|load|ended/.test(key))).toEqual([]);
});
