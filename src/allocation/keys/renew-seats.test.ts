/** A call gets seats that its players can use, however long its first response was lost. */
import { expect, test } from "vitest";
import type { GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import { matchKeyOf } from "#rules/match/names.ts";
import { readMatch } from "#rules/match/read.ts";
import { names } from "#tests/controller-harness/allocation.ts";
import { JOIN, lobbyServer, openMatches, withoutHolds } from "#tests/controller-harness/matches.ts";

const SEATS: GameServerAllocationSpec = {
  ...JOIN,
  lists: { players: { addValues: ["ana", "ben"], holdSeconds: 30 } },
  counters: { rooms: { action: "Increment", amount: 1n } },
};
const KEYED = { idempotencyKey: "k" };
const MATCH = { matchId: "m" };
const callOf = (id: string, nonce?: string) => ({ hint: { id, nonce, next: undefined, followsOverload: false } });
const matchCall = (nonce?: string) => callOf(matchKeyOf("default", "arena", "m"), nonce);

async function open(fields: GameServerAllocationSpec = KEYED, call: object = callOf("k")) {
  const { allocate, replica, edit, world, clock } = await openMatches(lobbyServer("a"), lobbyServer("b"));
  const request = { ...SEATS, claimTimeoutSeconds: 60, ...fields };
  const { gameServerName: name } = await allocate(request, call);
  const other = await replica();
  return {
    name,
    clock,
    get: () => world.get(name),
    retry: (from = call) => other.allocate(request, from),
    leaveOnly: (values: string[], expired: number) => edit(name, ...withoutHolds(values, expired)),
  };
}

test("a retry restarts a hold, unless it has only just begun", async () => {
  const { get, retry, clock } = await open();
  const first = await get();
  await retry();
  expect(await get()).toEqual(first);
  await clock.advance(22_000);
  await retry();
  const { holds } = readMatch(await get());
  expect(holds).toMatchObject([{ values: ["ana", "ben"], seconds: 30 }]);
  expect(holds[0]?.id).not.toBe(readMatch(first).holds[0]?.id);
});

test.each([
  ["a lobby", KEYED, callOf("k")],
  ["a world", { ...KEYED, ...MATCH, exclusiveKey: "hall" }, callOf("k")],
  ["a match", MATCH, matchCall("1")],
])("each retry for %s holds expired seats again, and repeats nothing else", async (_, fields, call) => {
  const { get, retry, leaveOnly } = await open(fields, call);
  for (const expired of [2, 4]) {
    await leaveOnly(["zoe"], expired);
    expect((await retry()).lists?.players?.values).toEqual(["zoe", "ana", "ben"]);
    const server = await get();
    const { holds, needsConfirmation, isShared } = readMatch(server);
    expect(holds).toMatchObject([{ values: ["ana", "ben"] }]);
    expect([server.status?.counters?.rooms?.count, needsConfirmation, isShared]).toEqual([1n, true, false]);
  }
});

test.each([
  ["the players have left", MATCH, matchCall("1"), matchCall("1"), [], 0],
  ["the players have arrived", MATCH, matchCall("1"), matchCall("1"), ["ana", "ben"], 2],
  ["it is a later call", MATCH, matchCall("1"), matchCall("2"), [], 2],
  ["a client of 0.4.0 may have made a later call", MATCH, matchCall(), matchCall(), [], 2],
  ["it names no call", KEYED, {}, {}, [], 2],
])("a repeat changes nothing if %s", async (_, fields, first, second, values, expired) => {
  const { get, retry, leaveOnly, clock } = await open(fields, first);
  await clock.advance(32_000);
  await leaveOnly(values, expired);
  const before = await get();
  expect(await retry(second)).toMatchObject({ replayed: true });
  const after = await get();
  expect([after.status, readMatch(after).holds]).toEqual([before.status, []]);
});

test("a player who has left does not cost the others their seats", async () => {
  const { retry, leaveOnly } = await open();
  await leaveOnly([], 1);
  expect((await retry()).lists?.players?.values).toContain("ben");
});

test("a party whose places were taken gets another lobby, once", async () => {
  const { name, retry, leaveOnly } = await open({ ...KEYED, counters: {} });
  await leaveOnly(names(7), 2);
  const { gameServerName, lists } = await retry();
  expect([gameServerName === name, lists?.players?.values]).toEqual([false, ["ana", "ben"]]);
  expect(await retry()).toMatchObject({ gameServerName, replayed: true });
});

test.each([
  ["WORLD_FULL", { ...KEYED, exclusiveKey: "hall" }, callOf("k")],
  ["KEY_REUSED", KEYED, callOf("k")],
  ["KEY_REUSED", MATCH, matchCall("1")],
])("a party that cannot go elsewhere gets %s", async (reason, fields, call) => {
  const { retry, leaveOnly } = await open(fields, call);
  await leaveOnly(names(7), 2);
  await expect(retry()).rejects.toThrow(reason);
});
