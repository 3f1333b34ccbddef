/**
 * A call gets seats that its players can use, however long its first response was lost.
 * @module-tag extra
 */
import { expect, test } from "vitest";
import type { GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import { notFound, statusError } from "#api/meta/status.ts";
import { CLAIMED_ANNOTATION } from "#rules/match/keys.ts";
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
    faults: other.faults,
    retry: (from = call, more = {}) => other.allocate({ ...request, ...more }, from),
    join: (player: string) => allocate({ ...JOIN, lists: { players: { addValues: [player], holdSeconds: 30 } } }),
    confirm: () => edit(name, {}, { [CLAIMED_ANNOTATION]: "true" }),
    leaveOnly: (values: string[], expired: number) => edit(name, ...withoutHolds(values, expired)),
  };
}

test("a retry restarts a hold, unless it has only just begun", { tags: "main" }, async () => {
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
  [0, 22_000, true],
  [11_000, 11_000, true],
  [22_000, 0, true],
  [0, 0, false],
])(
  "a hold's age is its own, if another player joins after %i ms and the retry follows after %i ms",
  { tags: "main" },
  async (...row) => {
    const [joinMs, retryMs, isRestarted] = row;
    const { name, get, retry, join, clock } = await open();
    const holdOfParty = async () => readMatch(await get()).holds.find(({ values }) => values.includes("ana"));
    const first = await holdOfParty();
    await clock.advance(joinMs);
    expect(await join("zoe")).toMatchObject({ gameServerName: name });
    await clock.advance(retryMs);
    await retry();
    const hold = await holdOfParty();
    expect([hold?.values, hold?.id !== first?.id]).toEqual([["ana", "ben"], isRestarted]);
  },
);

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
  ["a client without nonces may have made a later call", MATCH, matchCall(), matchCall(), [], 2],
  ["it names no call", KEYED, {}, {}, [], 2],
])("a repeat changes nothing in a confirmed match if %s", async (_, fields, first, second, values, expired) => {
  const { get, retry, leaveOnly, confirm, clock } = await open(fields, first);
  await confirm();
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
  ["KEY_REUSED", { ...MATCH, counters: {} }, matchCall("1")],
])("a party that cannot go elsewhere gets %s", async (reason, fields, call) => {
  const { retry, leaveOnly } = await open(fields, call);
  await leaveOnly(names(7), 2);
  await expect(retry()).rejects.toThrow(reason);
});

test("a later call gets seats while the claim shows that nobody has arrived", async () => {
  const { get, retry, leaveOnly } = await open(MATCH, matchCall("1"));
  await leaveOnly([], 2);
  await retry(matchCall("2"));
  expect(readMatch(await get()).holds).toMatchObject([{ values: ["ana", "ben"] }]);
});

test("a server that is deleted during the renewal has ended", { tags: "main" }, async () => {
  const { name, retry, faults, clock } = await open();
  let isGone = false;
  await clock.advance(22_000);
  faults.plan = ({ verb }) => {
    isGone ||= verb === "update";
    return isGone ? { type: "refuse", error: notFound("agones.dev", "gameservers", name) } : undefined;
  };
  expect(await retry()).toMatchObject({ ended: true });
});

test.each(["TooManyRequests", "InternalError"] as const)("a renewal is retried after one %s", async (reason) => {
  const { get, retry, faults, clock } = await open();
  const { holds } = readMatch(await get());
  await clock.advance(22_000);
  const once = [{ type: "refuse" as const, error: statusError(reason, "") }];
  faults.plan = ({ verb }) => (verb === "update" ? once.pop() : undefined);
  await retry();
  expect(readMatch(await get()).holds[0]?.id).not.toBe(holds[0]?.id);
});

test("while updates fail, a retry succeeds only if its seats are still held", async () => {
  const { name, retry, leaveOnly, faults, clock } = await open();
  await clock.advance(22_000);
  faults.plan = ({ verb }) => (verb === "update" ? { type: "refuse" } : undefined);
  expect(await retry()).toMatchObject({ gameServerName: name });
  await leaveOnly([], 2);
  await expect(retry()).rejects.toThrow("OUTCOME_UNKNOWN");
});

test.each([{ type: "delay", until: new Promise(() => {}) }, { type: "conflict" }] as const)(
  "a retry whose seats are still held succeeds despite an endless $type",
  async (fault) => {
    const { name, retry, faults, clock } = await open();
    await clock.advance(22_000);
    faults.plan = ({ verb }) => (verb === "update" ? fault : undefined);
    expect(await retry()).toMatchObject({ gameServerName: name });
  },
);

test("a late replacement gets the running match, although a no-show's seat has been filled", async () => {
  const { name, retry, leaveOnly, confirm } = await open({ ...MATCH, counters: {} }, matchCall("1"));
  await confirm();
  await leaveOnly(["ana", ...names(7)], 1);
  expect(await retry(matchCall("2"), { excludeServers: ["crashed"] })).toMatchObject({ gameServerName: name });
});

test("a later call holds seats again on a replacement that was never delivered", async () => {
  const { allocate, replica, edit, world } = await openMatches(lobbyServer("a"), lobbyServer("b"));
  await allocate({ ...SEATS, ...MATCH }, matchCall("1"));
  const replacement = { ...SEATS, ...MATCH, excludeServers: ["a"] };
  const dying = await replica();
  let writes = 0;
  dying.faults.plan = ({ verb, name }) =>
    verb === "update" && name === "b" && ++writes > 1 ? { type: "delay", until: new Promise(() => {}) } : undefined;
  dying.start.allocate(replacement, matchCall("2")).catch(() => {});
  await world.clock.advance(100);
  await edit("b", ...withoutHolds([], 2));
  expect(await allocate(replacement, matchCall("3"))).toMatchObject({ gameServerName: "b" });
  expect(readMatch(await world.get("b")).holds).toMatchObject([{ values: ["ana", "ben"] }]);
});
