import { describe, expect, test } from "vitest";
import { featureGates } from "#api/agones/feature-gates.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { applyAllocation } from "#rules/allocation/apply.ts";
import { HELD_SEATS_ANNOTATION } from "#rules/match/keys.ts";
import { readMatch } from "#rules/match/read.ts";
import { expiredSeats, whySeatsAreKept } from "#rules/match/seats.ts";
import { decideList } from "../counts/decide-list.ts";
import { openLobby, signal } from "../testing/lobby-fixture.ts";

test("appending confirms a seat once, even in a full list, and the others expire on time in one write", async () => {
  const { sdk, api, clock, stored, hold, append, seats } = await openLobby();
  hold(["a", "b", "c"]);
  expect(await append("b")).toBe("ok");
  await clock.advance(29_999);
  expect(seats()).toEqual(["a?", "b", "c?"]);
  const writes = api.patches.length;
  await clock.advance(1);
  expect(seats()).toEqual(["b"]);
  expect(api.patches.length).toBe(writes + 1);
  expect(expiredSeats(stored())).toBe(2);
  expect(stored().metadata.annotations).not.toHaveProperty([HELD_SEATS_ANNOTATION]);
  expect(sdk.events).toContain("Normal SeatsExpired: Removed 2 unconfirmed seats");
  expect(await append("b")).toMatch(/^already exists/);
});

test("a party that arrives in full costs no write at the end of its hold", async () => {
  const { api, clock, hold, append } = await openLobby();
  hold(["a"]);
  await append("a");
  const writes = api.patches.length;
  await clock.advance(60_000);
  expect(api.patches.length).toBe(writes);
});

test.each(["the game has loaded", "a request joins without waiting"])(
  "with loadSeconds, a hold starts when %s, because the players have no address before",
  async (event) => {
    const { sdk, clock, allocate, seats } = await openLobby();
    allocate({ addValues: ["a"], holdSeconds: 30 }, { loadSeconds: 120 });
    await clock.advance(100_000);
    if (event === "the game has loaded") void sdk.session.setAnnotation("loaded", "true");
    else allocate({}, {}, 100_000);
    await clock.advance(29_000);
    expect(seats()).toEqual(["a?"]);
    await clock.advance(2000);
    expect(seats()).toEqual([]);
  },
);

describe("a confirmation holds", () => {
  test("before the watch has shown the hold", async () => {
    const { api, clock, hold, append, seats } = await openLobby();
    api.live = false;
    hold(["a", "b"]);
    expect(await append("a")).toBe("ok");
    await clock.advance(60_000);
    api.show();
    await clock.advance(29_000);
    expect(seats()).toEqual(["a", "b?"]);
  });

  test("while the watch still shows the list without capacity", async () => {
    const { api, allocate, append, seats } = await openLobby({ capacity: 0n });
    api.live = false;
    allocate({ capacity: 2n, addValues: ["a", "b"], holdSeconds: 30 });
    expect(await append("a")).toBe("ok");
    expect(seats()).toEqual(["a", "b?"]);
  });

  test("while the watch still shows the player whose seat it took", async () => {
    const { api, clock, hold, allocate, append, seats } = await openLobby();
    hold(["a", "b", "c"]);
    api.live = false;
    allocate({ deleteValues: ["c"], addValues: ["d"], holdSeconds: 30 });
    expect(await append("d")).toBe("ok");
    await clock.advance(1000);
    expect(seats()).toEqual(["a?", "b?", "d"]);
  });

  test.each([false, true])("just before the timer while the API server is down (crash: %s)", async (crashes) => {
    const { sdk, api, clock, hold, append, seats } = await openLobby();
    hold(["a", "b"]);
    await clock.advance(29_999);
    api.faults.push(...Array(15).fill("unreachable"));
    expect(await append("a")).toBe("ok");
    if (crashes) sdk.restart();
    await sdk.endErrors();
    expect(seats()).toEqual(["a"]);
  });

  test("when the SDK server crashes with an expiry that it has not journaled", async () => {
    const { sdk, api, clock, hold, append, seats } = await openLobby({ diskMs: 20 });
    hold(["a", "b", "c"]);
    api.faults.push("held", "unreachable", "unreachable");
    await clock.advance(30_010);
    sdk.restart();
    expect(await append("a")).toBe("ok");
    const before = api.effects.length;
    await sdk.endErrors();
    expect(seats()).toEqual(["a"]);
    for (const { after } of api.effects.slice(before)) expect(after.status?.lists?.players?.values).toContain("a");
  });

  test("when the value is held again", async () => {
    const { clock, hold, append, seats } = await openLobby();
    hold(["a"]);
    await append("a");
    hold(["a", "b"]);
    await clock.advance(30_000);
    expect(seats()).toEqual(["a"]);
  });

  test("against the claim timeout of the same allocation", async () => {
    const { stored, allocate, append } = await openLobby();
    allocate({ addValues: ["a"], holdSeconds: 30 }, { claimTimeoutSeconds: 60 });
    expect(readMatch(stored()).pendingClaim).toBeDefined();
    await append("a");
    expect(readMatch(stored()).pendingClaim).toBeUndefined();
  });
});

test("a server whose seats all expire stays Allocated, and its claim timeout runs until a player arrives", async () => {
  const { sdk, clock, stored, allocate, append, seats } = await openLobby();
  allocate({ addValues: ["a"], holdSeconds: 30 }, { claimTimeoutSeconds: 60 });
  await clock.advance(30_000);
  expect([sdk.state, seats()]).toEqual(["Allocated", []]);
  expect(readMatch(stored()).pendingClaim).toBeDefined();
  expect(await append("a")).toBe("ok");
  expect(readMatch(stored()).pendingClaim).toBeUndefined();
});

test("a late expiry does not remove a newer hold of the same value", async () => {
  const { api, clock, hold, seats } = await openLobby();
  hold(["a", "b"]);
  api.live = false;
  hold(["a"]);
  await clock.advance(31_000);
  api.show();
  await clock.advance(29_000);
  expect(seats()).toEqual(["a?"]);
  await clock.advance(1000);
  expect(seats()).toEqual([]);
});

test("a value that expired can be held again", async () => {
  const { clock, hold, seats } = await openLobby();
  hold(["a"]);
  await clock.advance(30_000);
  hold(["a"], 10);
  await clock.advance(9999);
  expect(seats()).toEqual(["a?"]);
  await clock.advance(1);
  expect(seats()).toEqual([]);
});

test("a late player gets a free place, and is refused if a party has just taken it", async () => {
  const { api, clock, hold, append, seats } = await openLobby();
  hold(["a", "b"]);
  await clock.advance(31_000);
  expect(await append("a")).toBe("ok");
  api.live = false;
  hold(["c", "d"]);
  clock.after(700, () => api.show());
  expect(await append("b")).toMatch(/^out of range/);
  expect(seats()).toEqual(["a", "c?", "d?"]);
});

test("appends get a response while the API server is silent, and refusals share one read", async () => {
  const { sdk, api, hold, append, call } = await openLobby();
  hold(["a", "b"]);
  api.faults.push("held", "held");
  expect(await append("c")).toBe("ok");
  const requests = api.patches.length;
  const refused = ["d", "e", "f"].map((value) => sdk.session.append(signal, "players", value));
  expect(await call(Promise.any(refused))).toBe("All promises were rejected");
  expect(api.patches.length).toBe(requests + 1);
});

test("a player with a seat is admitted at once, even if the watch has not shown it or writes fail", async () => {
  const { api, clock, allocate, append } = await openLobby({ capacity: 0n });
  api.live = false;
  allocate({ capacity: 2n, addValues: ["a"], holdSeconds: 30 });
  api.faults.push(undefined, "held");
  const start = clock.now();
  expect(await append("a")).toBe("ok");
  expect(clock.now() - start).toBeLessThan(500);
});

test("an append succeeds if the game deletes the value before it is written", async () => {
  const { sdk, clock, call, hold, remove, seats } = await openLobby();
  hold(["a"]);
  await call(sdk.session.setLabel("round", "1"));
  const appended = sdk.session.append(signal, "players", "b");
  await remove("b");
  expect(await call(appended)).toBe("ok");
  await clock.advance(1000);
  expect(seats()).toEqual(["a?"]);
});

test("a seat can be cancelled each time that it is held", async () => {
  const { clock, hold, remove, seats } = await openLobby();
  for (const _ of [1, 2]) {
    hold(["a"]);
    await remove("a");
    await clock.advance(1000);
    expect(seats()).toEqual([]);
  }
});

test("a player who leaves before the confirmation is written frees the seat", async () => {
  const { clock, hold, append, remove, seats } = await openLobby();
  hold(["a", "b", "c"]);
  await remove("c");
  await append("a");
  await remove("a");
  await clock.advance(500);
  expect(seats()).toEqual(["b?"]);
});

test("replacing the values confirms none of them, and keeps the holds of those left out", async () => {
  const { sdk, clock, stored, hold, call, seats } = await openLobby();
  hold(["a", "b"]);
  const list = { name: "players", capacity: 0n, values: ["a", "c"] };
  await call(sdk.session.count(signal, (seen) => decideList(seen, { list, mask: ["values"] })));
  expect(seats()).toEqual(["a?", "b?", "c"]);
  await clock.advance(30_000);
  expect([seats(), expiredSeats(stored())]).toEqual([["c"], 2]);
});

describe("leaving the match while seats are held", () => {
  /** A party joins the world after the game has found it empty, and before the game's call. */
  async function joinedLate() {
    const lobby = await openLobby();
    lobby.allocate({ addValues: ["a", "b"], holdSeconds: 30 }, { exclusiveKey: "castle" });
    await lobby.call(lobby.sdk.session.ready());
    await lobby.clock.advance(1000);
    return { ...lobby, summary: () => [lobby.sdk.state, readMatch(lobby.stored()).world, lobby.seats()] };
  }

  test("is cancelled by a player who arrives", async () => {
    const { sdk, clock, append, summary } = await joinedLate();
    expect(summary()).toEqual(["Allocated", "castle", ["a?", "b?"]]);
    await append("a");
    await clock.advance(60_000);
    expect(summary()).toEqual(["Allocated", "castle", ["a"]]);
    expect(sdk.events.filter((event) => event.includes("Ready() was ignored"))).toHaveLength(1);
  });

  test("is cancelled by a player who arrives before the call is written", async () => {
    const { sdk, api, stored, hold, append, call, seats } = await openLobby();
    hold(["a"]);
    api.faults.push("unreachable", "unreachable");
    await call(sdk.session.ready());
    await append("a");
    await sdk.endErrors();
    expect([stored().status?.state, seats()]).toEqual(["Allocated", ["a"]]);
  });

  test.each([false, true])("follows the expiry if nobody arrives (restart: %s)", async (restarts) => {
    const { sdk, api, clock, stored, summary } = await joinedLate();
    if (restarts) sdk.restart();
    const writes = api.effects.length;
    await clock.advance(30_500);
    expect(summary()).toEqual(["RequestReady", undefined, []]);
    expect(api.effects.length).toBe(writes + 2);
    expect(stored().metadata.annotations).not.toHaveProperty(["stadion.dev/postponed-state"]);
  });

  test("happens when the game deletes the held values, and leaves the confirmed ones", async () => {
    const { sdk, clock, hold, append, remove, call, seats } = await openLobby();
    hold(["a", "b"]);
    await append("a");
    await clock.advance(1000);
    await call(sdk.session.ready());
    await remove("b");
    await clock.advance(1000);
    expect([sdk.state, seats()]).toEqual(["RequestReady", ["a"]]);
  });

  test("is not cancelled by a player who arrived before the call, in the same write", async () => {
    const { sdk, clock, hold, append, call, seats } = await openLobby();
    hold(["a", "b"]);
    await append("a");
    await append("b");
    await call(sdk.session.ready());
    await clock.advance(1000);
    expect([sdk.state, seats()]).toEqual(["RequestReady", ["a", "b"]]);
  });

  test.each(["an allocation", "Allocate()"])("is cancelled by %s", async (cause) => {
    const { sdk, clock, call, summary } = await joinedLate();
    if (cause === "Allocate()") await call(sdk.session.allocate());
    else sdk.api.create(applyAllocation(sdk.api.stored as GameServer, {}, 1000, featureGates()).gameServer);
    await clock.advance(60_000);
    expect(summary()).toEqual(["Allocated", "castle", []]);
  });

  test("keeps the world if Allocate() follows before the write", async () => {
    const { sdk, clock, call, summary } = await joinedLate();
    await call(Promise.all([sdk.session.setLabel("a", "b"), sdk.session.ready(), sdk.session.allocate()]));
    await clock.advance(1000);
    expect(summary()).toEqual(["Allocated", "castle", ["a?", "b?"]]);
  });

  test("starts the time of a reservation when it happens", async () => {
    const { sdk, clock, call } = await joinedLate();
    await call(sdk.session.reserve(60n));
    await clock.advance(85_000);
    expect(sdk.state).toBe("Reserved");
    await clock.advance(5000);
    expect(sdk.state).toBe("RequestReady");
  });
});

describe("after a restart", () => {
  test("a hold gets its full time again", async () => {
    const { sdk, clock, hold, seats } = await openLobby();
    hold(["a"]);
    await clock.advance(20_000);
    sdk.restart();
    await clock.advance(29_999);
    expect(seats()).toEqual(["a?"]);
    await clock.advance(1);
    expect(seats()).toEqual([]);
  });

  test("with a journal that is lost while no seat is held, the first hold expires", async () => {
    const { sdk, clock, hold, seats } = await openLobby();
    sdk.disk = undefined;
    sdk.restart();
    hold(["a"]);
    await clock.advance(30_000);
    expect(seats()).toEqual([]);
  });

  test("after the journal is lost, only later holds expire", async () => {
    const { sdk, clock, stored, hold, seats } = await openLobby();
    hold(["a"]);
    sdk.kill();
    sdk.disk = undefined;
    sdk.restart();
    await clock.advance(1000);
    hold(["b"]);
    expect(whySeatsAreKept(stored())).toBeUndefined();
    await clock.advance(30_000);
    expect(seats()).toEqual(["a"]);
    expect(sdk.events).toContainEqual(expect.stringMatching(/^Warning SeatsKept/));
  });
});
