import { describe, expect, test, vi } from "vitest";
import { HELD_SEATS_ANNOTATION } from "#rules/match/keys.ts";
import { readMatch } from "#rules/match/read.ts";
import { decideList } from "../counts/decide-list.ts";
import { openLobby, signal } from "../testing/lobby-fixture.ts";
import { Departures, LIMIT } from "./departures.ts";

describe("a returning player", () => {
  /** The pause between writes has just begun. */
  async function playing() {
    const lobby = await openLobby();
    lobby.hold(["a"]);
    await lobby.append("a");
    await lobby.clock.advance(1000);
    await lobby.call(lobby.sdk.session.setLabel("round", "1"));
    return lobby;
  }

  test.each([0, 1000])("keeps a seat granted %i ms after leaving, through a cleared list and Ready()", async (ms) => {
    const { sdk, clock, call, hold, append, remove, seats } = await playing();
    await remove("a");
    await clock.advance(ms);
    hold(["a"]);
    const list = { name: "players", capacity: 0n, values: [] };
    await call(sdk.session.count(signal, (seen) => decideList(seen, { list, mask: ["values"] })));
    await call(sdk.session.ready());
    await clock.advance(29_000);
    expect([sdk.state, seats()]).toEqual(["Allocated", ["a?"]]);
    expect(await append("a")).toBe("ok");
    await clock.advance(60_000);
    expect([sdk.state, seats()]).toEqual(["Allocated", ["a"]]);
  });

  test("who asks before the game notices the drop has the seat until the hold ends", async () => {
    const { sdk, clock, call, hold, remove, seats } = await playing();
    hold(["a"]);
    await remove("a");
    await call(sdk.session.ready());
    await clock.advance(29_000);
    expect([sdk.state, seats()]).toEqual(["Allocated", ["a?"]]);
    await clock.advance(2000);
    expect([sdk.state, seats()]).toEqual(["RequestReady", []]);
  });

  test("keeps a seat granted while the write of the earlier arrival is in doubt", async () => {
    const { api, clock, allocate, hold, append, remove, seats } = await openLobby();
    allocate({});
    api.faults.push("unreachable");
    await append("a");
    await remove("a");
    hold(["a"]);
    await clock.advance(29_000);
    expect(seats()).toEqual(["a?"]);
  });

  test("who is still listed is admitted once more, and is not in the record of unconfirmed seats", async () => {
    const { stored, hold, append } = await playing();
    hold(["a"]);
    expect(stored().metadata.annotations).not.toHaveProperty([HELD_SEATS_ANNOTATION]);
    expect(await append("a")).toBe("ok");
    expect(await append("a")).toMatch(/^already exists/);
  });
});

describe.each(["unreachable", "held", "lost-response"] as const)(
  "after a postponed Ready(), with the fault %s",
  (fault) => {
    test.each([
      ["the expiry is admitted, and keeps the world", [fault], "ok", ["Allocated", "castle", ["a"]]],
      ["Ready() is refused", [undefined, fault], "the server is leaving", ["RequestReady", undefined, []]],
    ])("a player who comes during the write of %s", async (_, faults, response, end) => {
      const { sdk, api, clock, stored, call, allocate, append, seats } = await openLobby();
      allocate({ addValues: ["a"], holdSeconds: 30 }, { exclusiveKey: "castle" });
      await call(sdk.session.ready());
      api.live = false;
      api.faults.push(...faults, ...Array(20).fill("unreachable"));
      await clock.advance(35_000);
      expect(await append("a")).toContain(response);
      await sdk.endErrors();
      expect([sdk.state, readMatch(stored()).world, seats()]).toEqual(end);
    });
  },
);

test("a player is refused if a read shows that a postponed Ready() has been written", async () => {
  const { sdk, api, clock, call, hold, append, seats } = await openLobby();
  hold(["a"]);
  await call(sdk.session.ready());
  api.live = false;
  api.faults.push(undefined, "lost-response");
  await clock.advance(30_500);
  expect(await append("a")).toContain("the server is leaving");
  await clock.advance(10_000);
  expect([sdk.state, seats()]).toEqual(["RequestReady", []]);
});

test("an append that lost the last place confirms a seat that is held for its player since", async () => {
  const { sdk, api, clock, call, hold, allocate, seats } = await openLobby();
  hold(["a", "b"]);
  const appended = sdk.session.append(signal, "players", "late");
  hold(["c"]);
  api.onPatched = () => {
    api.onPatched = () => {};
    allocate({ deleteValues: ["c"], addValues: ["late"], holdSeconds: 30 });
  };
  expect(await call(appended)).toBe("ok");
  await clock.advance(31_000);
  expect(seats()).toEqual(["late"]);
});

test("only the latest departures are remembered", () => {
  const departures = new Departures();
  const leave = (...remove: string[]) => departures.record({ type: "list", key: "players", add: [], remove });
  const hasLeft = ["regular", "once", "recent"].map((value) => departures.watch("players", value));
  leave("regular", "once", "recent", "regular");
  leave(...Array.from({ length: LIMIT - 2 }, (_, index) => `other-${index}`));
  expect(hasLeft.map((check) => check())).toEqual([true, false, true]);
});

test("an append fails if a party took the last place, even if another player has left since", async () => {
  const { sdk, api, clock, call, hold, remove, seats } = await openLobby();
  hold(["a", "b"]);
  await clock.advance(1000);
  api.faults.push("held", "held");
  const appended = sdk.session.append(signal, "players", "late");
  await call(sdk.session.setLabel("round", "1"));
  hold(["c"]);
  api.arrive();
  await clock.advance(0);
  await remove("a");
  api.arrive();
  expect(await call(appended)).toMatch(/^out of range/);
  await clock.advance(1000);
  expect(seats()).toEqual(["b?", "c?"]);
});

test.each([0, 100, 250, 400, 700])(
  "a seat that the watch has not shown admits its player, %i ms after a stranger asked for one",
  async (ms) => {
    const { sdk, api, clock, call, hold, allocate, append } = await openLobby({ capacity: 1n });
    hold(["a"]);
    await clock.advance(1000);
    api.live = false;
    // A response shows the server as it was 300 ms earlier.
    const patch = api.patch.bind(api);
    vi.spyOn(api, "patch").mockImplementation((...request) => patch(...request).finally(() => clock.sleep(300)));
    const stranger = sdk.session.append(signal, "players", "stranger");
    stranger.catch(() => {});
    await clock.advance(ms);
    allocate({ capacity: 2n, addValues: ["b"], holdSeconds: 30 });
    expect(await append("b")).toBe("ok");
    expect(await call(stranger)).toMatch(/capacity/);
  },
);
