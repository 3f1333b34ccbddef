import { expect, test } from "vitest";
import { endedBy } from "#api/endings/end-reason.ts";
import { namesOf } from "#rules/match/decide-match.ts";
import { matchSuffix, NONE_CONFIRMED } from "#rules/match/seats.ts";
import { transition } from "#rules/match/transition.ts";
import { decideList } from "../counts/decide-list.ts";
import { openLobby, signal } from "../testing/lobby-fixture.ts";

async function open() {
  const lobby = await openLobby();
  const { sdk, api, call, stored, allocate } = lobby;
  const update = (mask: string[], values: string[], capacity = 0n) =>
    call(sdk.session.count(signal, (seen) => decideList(seen, { list: { name: "players", capacity, values }, mask })));
  return {
    ...lobby,
    update,
    roster: (...values: string[]) => update(["values"], values),
    claim: (...addValues: string[]) => allocate({ addValues, holdSeconds: 30 }, { claimTimeoutSeconds: 20 }),
    end: (reason: "ClaimTimeout" | "LoadTimeout") => api.create(endedBy(stored(), "Shutdown", reason)),
    warnings: () => sdk.events.filter((event) => event.startsWith("Warning")),
  };
}

const warning = (text: string) =>
  expect.stringMatching(new RegExp(`^Warning UpdateListWithSeats: UpdateList .*"players".*${text}.*AppendListValue`));
const EXPIRED = warning("its expiry");

test("a roster keeps the seats that it leaves out until their holds end, without a warning", async () => {
  const { clock, hold, append, roster, seats, warnings } = await open();
  hold(["a", "b"]);
  await append("a");
  await roster("a");
  await clock.advance(1000);
  expect(seats()).toEqual(["a", "b?"]);
  await roster();
  await clock.advance(1000);
  expect(seats()).toEqual(["b?"]);
  await clock.advance(60_000);
  expect([seats(), warnings()]).toEqual([[], []]);
});

test("a match warns only once", async () => {
  const { clock, allocate, roster, warnings } = await open();
  allocate({ addValues: ["a"], holdSeconds: 30 }, {}, 1000);
  await roster("a");
  await clock.advance(31_000);
  // This join also gives the match a UID.
  allocate({ addValues: ["c"], holdSeconds: 30 }, { idempotencyKey: "join" }, 40_000);
  await roster("c");
  await clock.advance(60_000);
  expect(warnings()).toEqual([EXPIRED]);
});

test("a seat that a roster left out can still be deleted", async () => {
  const { clock, hold, roster, remove, seats } = await open();
  hold(["a", "b"]);
  await roster();
  await remove("a");
  await clock.advance(1000);
  expect(seats()).toEqual(["b?"]);
});

test.for<[bigint, string[], string[]]>([
  [3n, ["c", "d"], ["a?", "b?", "c"]],
  [4n, ["d", "e", "f"], ["a?", "b?", "d", "e"]],
  [2n, ["c"], ["a?", "c"]],
  [0n, [], []],
])("with two held seats and a player, the capacity %s and the roster %j leave %j", async ([capacity, values, left]) => {
  const { clock, hold, append, update, seats } = await open();
  await update(["capacity"], [], 3n);
  await clock.advance(1000);
  hold(["a", "b"]);
  await append("c");
  await update(["capacity", "values"], values, capacity);
  await clock.advance(1000);
  expect(seats()).toEqual(left);
});

test("a seat that a roster kept warns at its expiry, and the warning changes nothing on the server", async () => {
  const { api, clock, hold, roster, warnings } = await open();
  hold(["a", "b"]);
  await roster("a", "b");
  await clock.advance(1000);
  const writes = api.patches.length;
  await roster("a", "b");
  await clock.advance(28_000);
  expect([api.patches.length, warnings()]).toEqual([writes, []]);
  await clock.advance(1000);
  expect([api.patches.length, warnings()]).toEqual([writes + 1, [EXPIRED]]);
});

test("it also warns if a request has held that seat again", async () => {
  const { clock, hold, roster, warnings } = await open();
  hold(["a"]);
  await roster("a");
  hold(["a"]);
  await clock.advance(31_000);
  expect(warnings()).toEqual([EXPIRED]);
});

test.each([
  ["ClaimTimeout", [warning("the claim timeout")]],
  ["LoadTimeout", []],
] as const)("a kept seat at the end of a match by %s", async (reason, expected) => {
  const { clock, claim, roster, end, warnings } = await open();
  claim("a");
  await roster("a");
  await clock.advance(20_000);
  end(reason);
  await clock.advance(60_000);
  expect(warnings()).toEqual(expected);
});

test("a check that the match survives is no claim timeout", async () => {
  const { api, clock, stored, claim, roster, append, warnings } = await open();
  claim("a");
  await roster("a");
  api.create(transition(stored(), { type: "CheckSdk" }));
  await append("a");
  await clock.advance(60_000);
  expect(warnings()).toEqual([]);
});

test("the server's next match gets its own warning, and none for the last one's roster", async () => {
  const { sdk, api, clock, stored, call, allocate, roster, warnings } = await open();
  const suffixes: string[] = [];
  for (const [match, sendsRoster] of [true, false, true].entries()) {
    allocate({ addValues: ["a"], holdSeconds: 30 }, {}, (match + 1) * 100_000);
    if (sendsRoster) {
      suffixes.push(matchSuffix(namesOf(stored()).matchUids[0] ?? ""));
      await roster("a");
    }
    await clock.advance(31_000);
    await call(sdk.session.ready());
    await clock.advance(1000);
    api.write({ status: { state: "Ready" } });
  }
  expect(new Set(suffixes).size).toBe(2);
  expect(warnings()).toEqual(suffixes.map((suffix) => expect.stringContaining(suffix)));
});

test("a game that writes back its list and appends its players gets no warning, even if a later party stays away", async () => {
  const { clock, claim, hold, roster, append, remove, seats, warnings } = await open();
  claim("a", "b");
  await roster("a", "b");
  await clock.advance(29_900);
  // The second is still waiting for its write when the hold ends.
  for (const player of ["a", "b"]) await append(player);
  await clock.advance(1000);
  await remove("b");
  await clock.advance(1000);
  hold(["b", "c"]);
  await clock.advance(60_000);
  expect([seats(), warnings()]).toEqual([["a"], []]);
});

test("setting a capacity and deleting a value give no warning", async () => {
  const { clock, claim, update, remove, end, seats, warnings } = await open();
  claim("a", "b", "c");
  await update(["capacity"], ["a", "b"], 2n);
  await update([], [], 2n);
  await remove("b");
  await clock.advance(1000);
  expect(seats()).toEqual(["a?"]);
  end("ClaimTimeout");
  await clock.advance(60_000);
  expect(warnings()).toEqual([]);
});

test("a roster neither frees nor keeps the seat of a returning player whom it leaves out", async () => {
  const { clock, hold, append, roster, seats, warnings } = await open();
  hold(["a"]);
  await append("a");
  await clock.advance(1000);
  hold(["a"]);
  await roster();
  await roster();
  await clock.advance(1000);
  expect(seats()).toEqual(["a?"]);
  await clock.advance(60_000);
  expect([seats(), warnings()]).toEqual([[], []]);
});

test.each([
  ["nobody arrives", true, [], true],
  ["one player arrives", true, ["a"], false],
  ["there is no claim", false, [], false],
])("an expiry says whether the match is unconfirmed, when %s", async (_, isClaim, arrivals, expected) => {
  const { sdk, clock, claim, hold, append } = await open();
  if (isClaim) claim("a", "b");
  else hold(["a", "b"]);
  for (const player of arrivals) await append(player);
  await clock.advance(31_000);
  const expiries = sdk.events.filter((event) => event.startsWith("Normal SeatsExpired"));
  expect(expiries.map((event) => event.endsWith(NONE_CONFIRMED))).toEqual([expected]);
});
