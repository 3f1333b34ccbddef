/**
 * What `CheckMatches` concludes in one cluster, with the real controllers. Time is virtual.
 * @module-tag extra
 */
import { expect, test } from "vitest";
import { featureGates } from "#api/agones/feature-gates.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { MAX_MATCH_ID_LENGTH } from "#api/allocation/limits.ts";
import { MAX_HOLD_MS } from "#rules/match/decide-match.ts";
import { matchMetadata } from "#rules/match/names.ts";
import { withoutWatchOf } from "#tests/controller-harness/late-cache.ts";
import { openMatchEnds } from "#tests/controller-harness/match-ends.ts";
import { openMatches } from "#tests/controller-harness/matches.ts";
import { CHECKS_PER_SECOND } from "../budgets.ts";
import { MAX_CHECKED } from "../service.ts";

const READY = { type: "End", state: "RequestReady" } as const;
const OPEN = { ended: [], missing: [], errors: [] };

test("a match is open while it runs, and its end is repeated without a request", { tags: "main" }, async () => {
  const { allocate, replica, setState, world } = await openMatchEnds();
  const match = await allocate({ metadata: matchMetadata({ secret: "1" }, {}, "m-1") });
  const { check, requests } = await replica();
  expect(await check(match)).toMatchObject(OPEN);
  await setState(match, "Shutdown");
  for (const _ of ["while the server is deleted", "when it is gone"]) {
    const { ended } = await check(match);
    expect(ended).toMatchObject([{ ...match, matchId: "m-1", state: "Ended", outcome: "Completed", address: "" }]);
    expect(ended[0]?.labels).toEqual({});
    await world.pass(1000);
  }
  expect(requests).toEqual([]);
  const restarted = await replica();
  expect(await restarted.check(match)).toMatchObject({ ended: [], missing: [match.matchUid] });
  await expect(restarted.get(match)).rejects.toThrow("MATCH_NOT_FOUND");
});

test.each([
  [true, 0, { endReason: "Completed", endCause: "Completed", outcome: "Completed" }],
  [false, 0, { endReason: "Unhealthy", endCause: "Completed", outcome: "Completed" }],
  [false, 1, { endReason: "Unhealthy", endCause: "Crashed", outcome: "Failed" }],
])(
  "with SidecarContainers=%s, an exit with %i gives %j",
  { tags: "main" },
  async (SidecarContainers, exitCode, expected) => {
    const gates = { ...featureGates(), SidecarContainers };
    const { allocate, replica, exit, world } = await openMatchEnds({}, { gates });
    const match = await allocate();
    const { check } = await replica();
    await exit(match, exitCode);
    await world.pass(3000);
    expect((await check(match)).ended).toMatchObject([expected]);
    if (!SidecarContainers) expect(await (await replica()).get(match)).toMatchObject(expected);
  },
);

test("a server that has gone on has completed the matches that no replica remembers", async () => {
  const { allocate, replica, apply, clock, world } = await openMatchEnds({ reuse: { maxMatches: 9 } });
  const first = await allocate();
  await apply(first, READY);
  const second = await allocate();
  await apply(second, { type: "Reset", now: clock.now() });
  await world.pass(1000);
  const third = await allocate();
  expect(third.gameServerName).toBe(first.gameServerName);
  const { check, get, call } = await replica();
  const ends = [first, second].map((match) => ({ ...match, outcome: "Completed" }));
  expect(await check(first, second, third)).toMatchObject({ ended: ends, missing: [] });
  expect(await get(first)).toMatchObject({ ...first, outcome: "Completed" });
  expect(await call("getMatch", { ...first, fleet: "arena" })).toMatchObject({ outcome: "Completed" });
  for (const other of [{ fleet: "duel" }, { matchUid: first.matchUid.replace(/\/.*/, "/t1") }])
    await expect(call("getMatch", { ...first, ...other })).rejects.toThrow("MATCH_NOT_FOUND");
});

test("a reset waits a moment, in case its game called Shutdown because its Pod was deleted", async () => {
  const { allocate, replica, apply, clock } = await openMatchEnds({ reuse: { maxMatches: 9 } });
  const match = await allocate();
  const { check } = await replica();
  await apply(match, { type: "Reset", now: clock.now() });
  expect(await check(match)).toMatchObject(OPEN);
  await clock.advance(500);
  expect((await check(match)).ended).toMatchObject([{ outcome: "Completed" }]);
});

test.each([
  ["Shutdown", { ended: [{ outcome: "Completed" }] }],
  ["Unhealthy", { ended: [], missing: [expect.any(String)] }],
] as const)("without a controller, the state %s is reported after a limit", async (state, expected) => {
  const { allocate, replica, setState, clock, world } = await openMatchEnds();
  const match = await allocate();
  const { check, get } = await replica();
  await world.stopControllers();
  await setState(match, state);
  await clock.advance(MAX_HOLD_MS - 100);
  expect(await check(match)).toMatchObject(OPEN);
  await clock.advance(100);
  expect(await check(match)).toMatchObject(expected);
  expect((await get(match)).outcome).toBe(state === "Shutdown" ? "Completed" : "Unknown");
});

test("a Ready() that the controller refuses may have followed a crash, so its outcome is unknown", async () => {
  const { allocate, replica, apply, setState, world } = await openMatchEnds();
  const match = await allocate();
  const [watching, relisting] = [await replica(), await replica()];
  await world.stopControllers();
  await relisting.missing(async () => {
    await apply(match, READY);
    expect(await watching.check(match)).toMatchObject(OPEN);
    expect(await (await replica()).check(match)).toMatchObject(OPEN);
    await setState(match, "Unhealthy");
  });
  for (const { get } of [watching, relisting]) expect((await get(match)).outcome).toBe("Unknown");
});

test("a cache that is older than the allocation ends no match", async () => {
  const { allocate, replica, apply, world } = await openMatchEnds();
  const { check, get } = await replica(withoutWatchOf(GAMESERVERS.plural));
  const known = await allocate();
  expect(await check(known)).toMatchObject(OPEN);
  await apply(known, READY);
  await expect(get(known)).rejects.toThrow("UNAVAILABLE");

  await world.api.client.delete(GAMESERVERS, "default", known.gameServerName);
  await world.pass(3000);
  const unseen = await allocate();
  expect((await check(unseen)).missing).toEqual([unseen.matchUid]);
  expect(await get(unseen)).toMatchObject({ state: "Running", outcome: "" });
});

test("a replica whose watch fails concludes nothing until it has listed again", async () => {
  const { allocate, replica, setState, world } = await openMatchEnds();
  const { check, get, missing } = await replica();
  let match = { gameServerName: "", matchUid: "" };
  await missing(async () => {
    match = await allocate();
    await setState(match, "Shutdown");
    await world.pass(1000);
    await expect(check(match)).rejects.toThrow("UNAVAILABLE");
    await expect(get(match)).rejects.toThrow("UNAVAILABLE");
  });
  expect((await check(match)).missing).toEqual([match.matchUid]);
});

test("a server that was replaced and still runs has not ended", async () => {
  const { allocate, replica, apply } = await openMatchEnds();
  const match = await allocate({ metadata: matchMetadata({}, {}, "m-1") });
  const { check, get, call } = await replica();
  await apply(match, { type: "Mark", matchId: "m-1", mark: { replaced: true } });
  expect(await check(match)).toMatchObject(OPEN);
  expect(await get(match)).toMatchObject({ state: "Running" });
  expect(await call("getMatch", { matchId: "m-1" })).toMatchObject({ endReason: "Replaced", outcome: "" });
});

test("a match without a stored UID is followed by the one that a list gives it", async () => {
  const { allocate, replica, exit, world } = await openMatchEnds();
  await allocate({});
  const { check, get, call } = await replica();
  const { gameServerName, matchUid } = (await call("listMatches", {})).matches[0] ?? expect.unreachable();
  const match = { gameServerName, matchUid };
  expect(await check(match)).toMatchObject(OPEN);
  await exit(match, 1);
  for (const _ of ["from its server", "from its record"]) {
    expect((await check(match)).ended).toMatchObject([{ matchUid, outcome: "Failed" }]);
    for (const each of [get, (await replica()).get])
      expect(await each(match)).toMatchObject({ endCause: "Crashed", outcome: "Failed" });
    await world.pass(2000);
  }
});

test.each([
  [MAX_MATCH_ID_LENGTH, MAX_MATCH_ID_LENGTH],
  [MAX_MATCH_ID_LENGTH + 1, 0],
])("the end of an ID of %i characters repeats %i of them, and answers to no other ID", async (length, repeated) => {
  const { allocate, call, edit } = await openMatches("a");
  const { metadata } = await allocate({ idempotencyKey: "k", metadata: matchMetadata({}, {}, "x".repeat(length)) });
  const matchUid = metadata?.annotations?.["stadion.dev/match-id"] ?? "";
  await edit("a", { state: "Ready" });
  expect((await call("checkMatches", { matches: { [matchUid]: "a" } })).ended[0]?.matchId).toHaveLength(repeated);
  await expect(call("getMatch", { gameServerName: "a", matchUid, matchId: "y" })).rejects.toThrow("MATCH_NOT_FOUND");
});

const named = (count: number) => ({
  matches: Object.fromEntries(Array.from({ length: count }, (_, serial) => [`uid/${serial}`, "gone"])),
});

test("a call has a limited size, and a caller a limited rate", async () => {
  const { start, call, clock } = await openMatches();
  expect(await call("checkMatches", named(0))).toMatchObject(OPEN);
  await expect(call("checkMatches", named(MAX_CHECKED + 1))).rejects.toThrow(/INVALID_REQUEST.*at most 500/);
  await clock.advance(1000);
  const full = named(MAX_CHECKED);
  for (let sent = 0; sent < CHECKS_PER_SECOND; sent += MAX_CHECKED)
    expect((await start.call("checkMatches", full)).missing.length).toBe(MAX_CHECKED);
  await expect(start.call("checkMatches", full)).rejects.toThrow("OVERLOADED");
  await clock.advance((1000 * MAX_CHECKED) / CHECKS_PER_SECOND);
  await start.call("checkMatches", full);
});
