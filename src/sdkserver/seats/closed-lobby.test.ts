/** A game lowers a capacity just before or just after an allocation. */
import { describe, expect, test } from "vitest";
import { featureGates } from "#api/agones/feature-gates.ts";
import { appendListValues } from "#api/agones/gameserver/counters-and-lists.ts";
import type { GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import { roomMatcher } from "#rules/allocation/decide-world.ts";
import { seatsMatcher, withRequestedHolds } from "#rules/allocation/hold-seats.ts";
import { selectorMatcher } from "#rules/allocation/selectors.ts";
import { type CounterRequest, decideCounter } from "../counts/decide-counter.ts";
import { decideList } from "../counts/decide-list.ts";
import { openLobby, signal } from "../testing/lobby-fixture.ts";

/** A match with the player `ana`, who is also counted. The game's next calls return before they are written. */
async function runningMatch() {
  const lobby = await openLobby({ capacity: 4n });
  const { sdk, api, clock, call, allocate, stored } = lobby;
  api.write({ status: { counters: { guests: { count: 0n, capacity: 4n } } } });
  const join = (amount = 1n, action = "Increment") =>
    allocate({}, { counters: { guests: { action, amount } } }, tick());
  let now = 0;
  const tick = () => ++now;
  const hold = (addValues: string[], holdSeconds = 30) => allocate({ addValues, holdSeconds }, {}, tick());
  const add = (addValues: string[]) => allocate({ addValues }, {}, tick());
  const delayWrites = async () => {
    await clock.advance(1000);
    await call(sdk.session.setLabel("time", `${tick()}`));
  };
  add(["ana"]);
  join();
  await delayWrites();
  return {
    ...lobby,
    join,
    hold,
    add,
    delayWrites,
    update: (fields: { capacity?: bigint; values?: string[] }) => {
      const list = { name: "players", capacity: 0n, values: [], ...fields };
      return call(sdk.session.count(signal, (seen) => decideList(seen, { list, mask: Object.keys(fields) })));
    },
    count: (fields: Partial<CounterRequest>) =>
      call(sdk.session.count(signal, (seen) => decideCounter(seen, { name: "guests", countDiff: 0n, ...fields }))),
    list: async (ms = 1000) => {
      await clock.advance(ms);
      return `${lobby.seats()?.join(" ")} of ${stored().status?.lists?.players?.capacity}`;
    },
    counter: async () => {
      await clock.advance(1000);
      const { count, capacity } = stored().status?.counters?.guests ?? {};
      return `${count} of ${capacity}`;
    },
  };
}

describe("a capacity that is set after the allocation", () => {
  test.each([
    ["hold", "ana bo? of 2"],
    ["add", "ana bo of 2"],
  ] as const)("cuts the list from the end (%s)", async (how, left) => {
    const match = await runningMatch();
    match[how](["bo", "cy"]);
    await match.update({ capacity: 2n });
    expect(await match.list()).toBe(left);
  });

  test("cuts a player who is returning", async () => {
    const match = await runningMatch();
    match.add(["bo"]);
    match.hold(["bo"]);
    await match.update({ capacity: 1n });
    expect(await match.list()).toBe("ana of 1");
  });

  test("cuts a count", async () => {
    const match = await runningMatch();
    match.join(2n);
    await match.count({ capacity: 2n });
    expect(await match.counter()).toBe("2 of 2");
  });
});

describe("a list whose capacity was lowered before the allocation", () => {
  async function overfull() {
    const match = await runningMatch();
    await match.update({ capacity: 1n });
    match.hold(["bo", "cy"]);
    expect(await match.list()).toBe("ana bo? cy? of 1");
    return match;
  }

  test.each(["at once", "late", "after a restart", "before a restart", "after a lost request"])(
    "keeps the seats of an allocation that is seen %s",
    async (when) => {
      const match = await runningMatch();
      if (when === "after a lost request") match.api.faults.push("unreachable", "unreachable");
      await match.update({ capacity: 1n });
      if (when === "after a lost request") await match.clock.advance(500);
      match.api.live = when === "at once" || when === "before a restart";
      match.hold(["bo"]);
      await match.clock.advance(0);
      if (when.endsWith("restart")) match.sdk.restart();
      if (when === "late") await match.clock.advance(2000);
      match.api.show();
      expect(await match.list(10_000)).toBe("ana bo? of 1");
    },
  );

  test.each([false, true])("keeps an expired seat that a retry holds again (restart: %s)", async (restarts) => {
    const match = await runningMatch();
    match.hold(["bo"], 1);
    expect(await match.list(2000)).toBe("ana of 4");
    await match.delayWrites();
    await match.update({ capacity: 1n });
    // A retry is not another allocation.
    const [before, lists] = [match.stored(), { players: { addValues: ["bo"], holdSeconds: 30 } }];
    match.api.live = !restarts;
    match.api.create(withRequestedHolds(before, appendListValues(before, "players", ["bo"]).gameServer, { lists }));
    if (restarts) match.sdk.restart();
    match.api.show();
    expect(await match.list(10_000)).toBe("ana bo? of 1");
  });

  test("keeps values without a hold and the game's own addition, but not what the game has cut", async () => {
    const match = await runningMatch();
    await match.update({ values: ["ana", "bot", "spare"] });
    await match.update({ capacity: 2n });
    match.add(["bo"]);
    expect(await match.list()).toBe("ana bo bot of 2");
  });

  test("keeps its values through the game's later calls, and a restart", async () => {
    const match = await overfull();
    expect(await match.append("bo")).toBe("ok");
    match.sdk.restart();
    expect(await match.update({ values: ["ana", "bo", "cy", "di"] })).toBe("ok");
    expect(await match.list()).toBe("ana bo cy? of 1");
    expect(await match.remove("ana")).toBe("ok");
    expect(await match.list()).toBe("bo cy? of 1");
  });

  test("loses only the seat that expires", async () => {
    const match = await overfull();
    await match.append("cy");
    expect(await match.list(31_000)).toBe("ana cy of 1");
  });

  test("takes a new player only once it is below its capacity", async () => {
    const match = await overfull();
    const hasSeat = () => seatsMatcher({ lists: { players: { addValues: ["di"], holdSeconds: 5 } } })?.(match.stored());
    for (const leaving of ["cy", "ana", "bo"]) {
      expect([hasSeat(), await match.append("di")]).toEqual([false, expect.stringMatching(/No available capacity/)]);
      await match.remove(leaving);
      await match.list();
    }
    expect([hasSeat(), await match.append("di")]).toEqual([true, "ok"]);
    expect(await match.list()).toBe("di of 1");
  });

  test("is not cut by later allocations, unless they set a capacity", async () => {
    const match = await overfull();
    match.add(["bo", "di"]);
    match.hold(["ana"]);
    expect(await match.list()).toBe("ana bo cy? of 1");
    match.allocate({ capacity: 2n });
    expect(await match.list()).toBe("ana bo of 2");
  });

  test.each([
    [{ addValues: ["ana", "cy"] }, true],
    [{ addValues: ["ana", "cy"], holdSeconds: 5 }, true],
    [{ addValues: ["cy"], deleteValues: ["bo"], holdSeconds: 5 }, true],
    [{ addValues: ["ana", "di"] }, false],
    [{ addValues: ["ana", "di"], holdSeconds: 5 }, false],
    [{ addValues: ["di"], deleteValues: ["bo"], holdSeconds: 5 }, false],
    [{ addValues: ["ana"], capacity: 2n }, false],
    [{ addValues: ["ana"], capacity: 2n, holdSeconds: 5 }, false],
  ])("has room for %o: %s", async (players, hasRoom) => {
    const spec: GameServerAllocationSpec = { selectors: [{}], lists: { players } };
    expect(roomMatcher(spec, featureGates())((await overfull()).stored())).toBe(hasRoom);
  });

  test("is selected like a full list", async () => {
    const server = (await overfull()).stored();
    const selects = (players: object) => selectorMatcher({ lists: { players } }, featureGates())(server);
    expect([selects({ containsValue: "cy" }), selects({ minAvailable: 1n })]).toEqual([true, false]);
  });
});

describe("a counter whose capacity was lowered before the allocation", () => {
  async function overfull() {
    const match = await runningMatch();
    await match.count({ capacity: 1n });
    match.join();
    match.join();
    expect(await match.counter()).toBe("3 of 1");
    return match;
  }

  test("keeps the increment after a restart, and cuts only what the game had counted", async () => {
    const match = await runningMatch();
    await match.count({ count: 3n });
    await match.count({ capacity: 2n });
    match.join();
    await match.clock.advance(0);
    match.sdk.restart();
    expect(await match.counter()).toBe("3 of 2");
  });

  test("does not gain an increment that fitted neither capacity", async () => {
    const match = await runningMatch();
    match.join(2n);
    await match.count({ capacity: 2n });
    match.join(3n);
    expect(await match.counter()).toBe("3 of 2");
  });

  test("counts down one by one, and never up", async () => {
    const match = await overfull();
    match.join();
    expect(await match.count({ countDiff: 1n })).toMatch(/Found Count: 4, Capacity: 1$/);
    expect([await match.count({ count: 3n }), await match.counter()]).toEqual(["ok", "3 of 1"]);
    expect([await match.count({ countDiff: -1n }), await match.counter()]).toEqual(["ok", "2 of 1"]);
  });

  test("applies a decrement of the game and one of an allocation once each", async () => {
    const match = await overfull();
    await match.delayWrites();
    await match.count({ countDiff: -1n });
    match.join(1n, "Decrement");
    expect(await match.counter()).toBe("1 of 1");
  });

  test("is not selected by its count, as in Agones", async () => {
    const server = (await overfull()).stored();
    const selects = (guests: object) => selectorMatcher({ counters: { guests } }, featureGates())(server);
    expect([selects({ minCount: 3n }), selects({ minAvailable: 1n })]).toEqual([false, false]);
  });
});

test.each([
  [1n, false, "ana of 1"],
  [1n, true, "ana of 1"],
  [2n, false, "ana bo? of 2"],
  [2n, true, "ana bo? of 2"],
])("a later capacity of %i cuts what an earlier one has left (written: %s)", async (capacity, isWritten, left) => {
  const match = await runningMatch();
  await match.update({ capacity: 1n });
  await match.count({ capacity: 1n });
  match.hold(["bo", "cy"]);
  match.join(2n);
  if (isWritten) await match.delayWrites();
  await match.update({ capacity });
  await match.count({ capacity });
  expect([await match.list(), await match.counter()]).toEqual([left, `${capacity} of ${capacity}`]);
});
