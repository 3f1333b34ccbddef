/**
 * `JoinMatch` in one cluster.
 * @module-tag extra
 */
import { describe, expect, test } from "vitest";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { MAX_CLAIM_EXTENSION_MS, MAX_HELD_BYTES, MAX_HOLD_SECONDS } from "#api/allocation/limits.ts";
import { statusError } from "#api/meta/status.ts";
import { readMatch } from "#rules/match/read.ts";
import { transition } from "#rules/match/transition.ts";
import { currentAllocation, hasUnseenAllocation } from "#rules/match/write-ids.ts";
import { blind, change, names, removeServer, serverOf } from "#tests/controller-harness/allocation.ts";
import { JOIN, LOADED, lagging, lobbyServer, openMatches, withoutHolds } from "#tests/controller-harness/matches.ts";
import { cordon, SPOT_TAINT, taint } from "#tests/controller-harness/node-changes.ts";
import { Nodes } from "#tests/controller-harness/nodes.ts";

const match = { fleet: "arena", matchId: "m-1" };
const ANA = { players: ["ana"] };
const seats = (...addValues: string[]) => ({ lists: { players: { addValues, holdSeconds: 30 } } });

async function open(...servers: GameServer[]) {
  const rig = await openMatches(...(servers.length > 0 ? servers : [lobbyServer("a"), lobbyServer("b")]));
  const stateOf = async (name = "a") => readMatch(await rig.world.get(name));
  const seated = async (name = "a") => (await rig.world.get(name)).status?.lists?.players?.values ?? [];
  /** Starts a match, and returns the name that its stored result has. */
  const begin = async (spec = {}) => {
    const { gameServerName, metadata } = await rig.allocate({ matchId: "m-1", ...spec });
    return { gameServerName, matchUid: metadata?.annotations?.["stadion.dev/match-id"] };
  };
  /** The game calls `Ready()`. */
  const finish = async (name: string) => {
    await rig.client.update(GAMESERVERS, transition(await rig.world.get(name), { type: "End", state: "Ready" }));
    await rig.world.settle();
  };
  return { ...rig, stateOf, seated, begin, finish };
}

describe("a party", () => {
  test("gets its seats and the address with one write, by any name of the match", { tags: "main" }, async () => {
    const { begin, call, requests, stateOf, allocate } = await open();
    const result = await begin();
    await allocate({ exclusiveKey: "castle", matchId: "visit" });
    requests.length = 0;
    for (const [at, name] of [match, { matchId: "m-1" }, result, { ...match, ...result }].entries())
      expect(await call("joinMatch", { ...name, players: [`p${at}`] })).toMatchObject({
        ...match,
        ...result,
        state: "Running",
        address: "10.0.0.1",
        lists: { players: { count: at + 1, values: expect.arrayContaining([`p${at}`]) } },
      });
    for (const name of [{ world: "castle" }, { matchId: "visit" }])
      expect(await call("joinMatch", { ...name, ...ANA, holdSeconds: 5 })).toMatchObject({ gameServerName: "b" });
    expect(requests).toEqual(names(6).fill("update"));
    expect((await stateOf("a")).holds.map(({ seconds }) => seconds)).toEqual([30, 30, 30, 30]);
    expect((await stateOf("b")).holds).toMatchObject([{ seconds: 5, values: ["ana"] }]);
  });

  test("gets all of its seats or none, and never another server's", { tags: "main" }, async () => {
    const { begin, call, seated, world } = await open();
    await begin(seats(...names(6)));
    await expect(call("joinMatch", { ...match, players: ["x", "y", "z"] })).rejects.toThrow(/^MATCH_FULL: .* 6 of 8 /);
    expect([(await seated()).length, (await world.get("b")).status?.state]).toEqual([6, "Ready"]);
    await call("joinMatch", { ...match, players: ["x", "y", "y"] });
    expect(await seated()).toHaveLength(8);
  });

  test("takes no further seat by a repeat, even at a replica whose cache shows a full match without it", {
    tags: "main",
  }, async () => {
    const { begin, call, edit, replica, seated } = await open();
    await begin(seats(...names(8)));
    const stalled = await replica(blind);
    await edit("a", ...withoutHolds(names(7), 1));
    for (const each of [call, stalled.call, call]) await each("joinMatch", { ...match, ...ANA });
    expect(await seated()).toEqual([...names(7), "ana"]);
    await expect(stalled.call("joinMatch", { ...match, players: ["ana", "ben"] })).rejects.toThrow("MATCH_FULL");
  });

  test("can return to a list that exceeds its capacity", async () => {
    const { begin, call, edit, seated } = await open();
    await begin(seats("ana", "ben"));
    await edit("a", { lists: { players: { capacity: 1n } } });
    await call("joinMatch", { ...match, ...ANA });
    expect(await seated()).toEqual(["ana", "ben"]);
    await expect(call("joinMatch", { ...match, players: ["cy"] })).rejects.toThrow("MATCH_FULL");
  });

  test.each([
    ["one write each", {}, 8],
    ["merged writes", { "stadion.dev/merge-allocations": "true" }, 3],
  ])("competes fairly with others on two replicas, with %s", async (_, annotations, maxWrites) => {
    const { begin, edit, replica, start, world, seated, stateOf } = await open(lobbyServer("a"));
    await begin();
    await edit("a", {}, annotations);
    const other = await replica();
    const joins = names(20).map((name, at) =>
      (at % 2 ? start : other.start).call("joinMatch", { ...match, players: [name] }),
    );
    const results = await world.until(Promise.allSettled(joins));
    expect((await seated()).toSorted()).toEqual(names(20).filter((_, at) => results[at]?.status === "fulfilled"));
    expect(results.flatMap((each) => (each.status === "rejected" ? each.reason.message.split(":", 1) : []))).toEqual(
      names(12).fill("MATCH_FULL"),
    );
    // The ID of a hold starts with the version that its write replaced.
    const writes = new Set((await stateOf()).holds.map(({ id }) => id.split(".")[0])).size;
    expect(writes).toBeLessThanOrEqual(maxWrites);
    expect((await stateOf()).isShared).toBe(false);
  });
});

describe("the match", () => {
  test.each([
    ["an ID", { matchId: "m-1" }],
    ["only a key", { idempotencyKey: "key" }],
    ["only Agones' fields", {}],
  ])("with %s keeps its names and labels, and can still be ended", { tags: "main" }, async (_, spec) => {
    const { allocate, call, clock } = await open();
    await allocate(spec);
    const listed = async () => (await call("listMatches", {})).matches[0];
    const { lastAllocatedAt, lists, annotations, ...before } = (await listed()) ?? expect.unreachable();
    const name = { gameServerName: before.gameServerName, matchUid: before.matchUid };
    for (const player of ["ana", "ben"]) {
      await clock.advance(1000);
      await call("joinMatch", { ...name, players: [player] });
    }
    expect(await listed()).toMatchObject(before);
    expect((await listed())?.labels).toEqual(before.labels);
    expect(await call("endMatch", name)).toMatchObject({ result: "Ended" });
  });

  test("keeps its name if a direct update has started it", async () => {
    const { call } = await open(serverOf("a", { state: "Allocated", lists: { players: { capacity: 2n } } }));
    const [{ gameServerName, matchUid } = expect.unreachable()] = (await call("listMatches", {})).matches;
    for (const _ of names(2)) await call("joinMatch", { gameServerName, matchUid, ...ANA });
    expect(await call("getMatch", { gameServerName, matchUid })).toMatchObject({ state: "Running", matchUid });
  });

  test("stays shared, and each of its rooms can be joined by its own ID", async () => {
    const { allocate, call } = await open();
    for (const matchId of ["room-1", "room 2"]) await allocate({ ...JOIN, matchId });
    const joined = await call("joinMatch", { matchId: "room-1", ...ANA });
    expect(joined).toMatchObject({ matchId: "room-1", shared: true, annotations: { match: "room 2" } });
    expect(joined.matchIdLabels).toEqual(["room-1", joined.labels.match]);
    expect((await call("listMatches", {})).matches).toMatchObject([{ matchIdLabels: joined.matchIdLabels }]);
    await expect(call("endMatch", { matchId: "room-1" })).rejects.toThrow("SERVER_SHARED");
  });

  test("counts as allocated again, so an earlier Ready() does not end it", { tags: "main" }, async () => {
    const { begin, call, world } = await open();
    await begin();
    const seen = currentAllocation(await world.get("a"));
    await call("joinMatch", { ...match, ...ANA });
    expect(hasUnseenAllocation(await world.get("a"), seen)).toBe(true);
  });
});

describe("a refusal", () => {
  test("tells an ended match from an unknown one, and names a missing list", async () => {
    const { begin, call } = await open();
    const result = await begin();
    await expect(call("joinMatch", { ...match, ...ANA, list: "player" })).rejects.toThrow(
      /^INVALID_REQUEST: .* has no list "player": only "players"/,
    );
    await call("endMatch", match);
    for (const name of [match, result])
      await expect(call("joinMatch", { ...name, ...ANA })).rejects.toThrow(/^SERVER_ENDED: .*MatchEnded/);
    for (const name of [{ matchId: "typo" }, { world: "castle" }, { ...match, fleet: "other" }])
      await expect(call("joinMatch", { ...name, ...ANA })).rejects.toThrow("MATCH_NOT_FOUND");
  });

  test("keeps a party out of the server's next match, even if the cache shows the last one", async () => {
    const { allocate, begin, finish, replica, seated, call } = await open(lobbyServer("a"));
    const result = await begin();
    const [first, second] = [await replica(blind), await replica(blind)];
    await finish("a");
    await allocate({ matchId: "m-2" });
    for (const [each, name] of [
      [first.call, match],
      [second.call, result],
      [call, match],
      [call, result],
    ] as const)
      await expect(each("joinMatch", { ...name, ...ANA })).rejects.toThrow("SERVER_ENDED");
    expect(await seated()).toEqual([]);
    await first.call("joinMatch", { matchId: "m-2", ...ANA });
    expect(await seated()).toEqual(["ana"]);
  });

  test("is not given for a match that the cache does not show yet", async () => {
    const { begin, replica, seated, world, allocate } = await open(lobbyServer("a"));
    const stalled = await replica(blind);
    await stalled.call("joinMatch", { ...(await begin()), ...ANA });
    expect(await seated()).toEqual(["ana"]);
    await world.make(lobbyServer("new"));
    await allocate({ matchId: "m-2" });
    await expect(stalled.call("joinMatch", { matchId: "m-2", ...ANA })).rejects.toThrow(/^UNAVAILABLE: .*cache/);
    expect(stalled.requests.length).toBeLessThan(50);
  });

  test("is not given for a new server that the cache shows a moment later", async () => {
    const { begin, clock, replica, world } = await open(lobbyServer("a"));
    await begin({ matchId: "other" });
    const { call } = await replica(lagging(clock, 200));
    await world.make(lobbyServer("new"));
    await begin();
    expect(await call("joinMatch", { ...match, ...ANA })).toMatchObject({ gameServerName: "new" });
  });

  test.each(["ended", "replaced"])("is not given for an ID that goes on after the cache saw it %s", async (how) => {
    const { begin, call, edit, replica } = await open();
    const first = await begin();
    await (how === "ended"
      ? edit("a", { state: "Shutdown" })
      : call("markMatch", { ...match, ...first, replaced: true }));
    const stalled = await replica(blind);
    const { gameServerName } = await begin({ idempotencyKey: "second" });
    expect(await stalled.call("joinMatch", { ...match, ...ANA })).toMatchObject({ gameServerName });
  });

  test("is given for a deleted server that the cache still shows", async () => {
    const { begin, replica, world } = await open();
    await begin();
    const stalled = await replica(blind);
    await removeServer(world, "a");
    await expect(stalled.call("joinMatch", { ...match, ...ANA })).rejects.toThrow("SERVER_ENDED");
  });

  test("is given for a replaced server, whereas the ID leads to its replacement", async () => {
    const { allocate, begin, call, replica, seated } = await open();
    const lost = await begin();
    const stalled = await replica(blind);
    await allocate({ matchId: "m-1", excludeServers: ["a"] });
    for (const each of [stalled.call, call]) {
      for (const name of [lost, { ...match, ...lost }])
        await expect(each("joinMatch", { ...name, ...ANA })).rejects.toThrow(/^SERVER_ENDED: .*Replaced/);
      expect(await each("joinMatch", { ...match, ...ANA })).toMatchObject({ gameServerName: "b" });
    }
    expect(await seated("a")).toEqual([]);
  });

  test("is given for a replaced server even if it could not be marked", async () => {
    const { allocate, begin, call, faults, world } = await open();
    const lost = await begin();
    const before = await world.get("a");
    faults.plan = ({ verb, name }) => (verb === "update" && name === "a" ? { type: "refuse" } : undefined);
    await allocate({ matchId: "m-1", excludeServers: ["a"] });
    faults.plan = undefined;
    await expect(call("joinMatch", { ...match, ...lost, ...ANA })).rejects.toThrow(/^SERVER_ENDED: .*Replaced/);
    expect(await world.get("a")).toEqual(before);
  });

  test("says that a match has ended, even if a pending write would have filled it", async () => {
    const { begin, start, call, clock, faults, replica } = await open();
    const result = await begin();
    faults.plan = ({ verb }) => (verb === "update" ? { type: "delay", until: clock.sleep(500) } : undefined);
    start.call("joinMatch", { ...result, players: names(8) }).catch(() => {});
    await clock.advance(10);
    await (await replica()).start.allocate({ matchId: "m-1", excludeServers: ["a"] });
    await expect(call("joinMatch", { ...result, ...ANA })).rejects.toThrow(/^SERVER_ENDED: .*Replaced/);
  });

  test("does not blame the match if the API server rejects the write", async () => {
    const { begin, call, faults } = await open();
    await begin();
    const error = statusError("Forbidden", "denied by a webhook");
    faults.plan = ({ verb }) => (verb === "update" ? { type: "refuse", error } : undefined);
    await expect(call("joinMatch", { ...match, ...ANA })).rejects.toThrow(/^UNAVAILABLE: could not update/);
  });

  test("is not given if the seats may be held", async () => {
    const { begin, replica, seated } = await open();
    await begin();
    const { call, faults } = await replica(blind);
    faults.plan = ({ verb }) => ({ type: verb === "update" ? "lose-response" : "refuse" });
    await expect(call("joinMatch", { ...match, ...ANA }, { timeoutMs: 2000 })).rejects.toThrow("OUTCOME_UNKNOWN");
    expect(await seated()).toEqual(["ana"]);
  });

  test("follows a selector that names the match on a leaving or lost node", async () => {
    const { begin, call, client, world, allocate } = await open();
    await new Nodes(client).add("node-1");
    await begin();
    await allocate({ exclusiveKey: "castle" });
    let joins = 0;
    const join = async (name: object) => {
      await world.settle();
      return call("joinMatch", { ...name, players: [`stranger-${++joins}`] }).then(
        ({ state }) => state,
        ({ message }) => message.split(":")[0],
      );
    };
    const both = async () => [await join(match), await join({ world: "castle" })];
    await cordon(client, "node-1");
    expect(await both()).toEqual(["Running", "Running"]);
    await taint(client, "node-1", SPOT_TAINT);
    expect(await both()).toEqual(["Running", "MATCH_UNAVAILABLE"]);
    await taint(client, "node-1", "stadion.dev/maintenance");
    expect(await both()).toEqual(["MATCH_UNAVAILABLE", "MATCH_UNAVAILABLE"]);
  });

  test("names the limit on annotations if the list still has room", async () => {
    const { begin, call, edit } = await open();
    await begin();
    await edit("a", {}, { "example.com/notes": "x".repeat(246 * 1024) });
    await call("joinMatch", { ...match, ...ANA });
    await expect(call("joinMatch", { ...match, players: ["x".repeat(2048)] })).rejects.toThrow(
      /^MATCH_FULL: .* would exceed 248 KiB$/,
    );
  });

  test("names the field of a bad request", async () => {
    const { begin, call } = await open();
    await begin();
    const ofBytes = (bytes: number) => ["x".repeat(bytes - '[""]'.length)];
    for (const [fields, message] of [
      [{ players: [] }, "players: at least one"],
      [{ players: ["ana", ""] }, "players[1]"],
      [{ players: ofBytes(MAX_HELD_BYTES + 1) }, "players: must total"],
      [{ ...ANA, holdSeconds: -1 }, "holdSeconds"],
      [{ ...ANA, holdSeconds: MAX_HOLD_SECONDS + 1 }, "holdSeconds"],
      [{ ...ANA, matchId: "", gameServerName: "a" }, "matchId, world, or gameServerName with matchUid"],
    ] as const)
      await expect(call("joinMatch", { ...match, ...fields, players: [...fields.players] })).rejects.toThrow(
        `INVALID_REQUEST: ${message}`,
      );
    await call("joinMatch", { ...match, players: ofBytes(MAX_HELD_BYTES), holdSeconds: MAX_HOLD_SECONDS });
  });
});

describe("a pending claim", () => {
  async function claimed() {
    const rig = await open();
    const began = rig.clock.now();
    const request = { matchId: "m-1", claimTimeoutSeconds: 60 };
    await rig.start.allocate(request);
    const dueAfterJoin = async (atSeconds: number, holdSeconds: number) => {
      await rig.clock.advance(began + atSeconds * 1000 - rig.clock.now());
      await rig.start.call("joinMatch", { ...match, ...ANA, holdSeconds });
      return due();
    };
    const due = async () => (((await rig.stateOf()).pendingClaim?.deadline ?? Number.NaN) - began) / 1000;
    return { ...rig, request, dueAfterJoin, due };
  }

  test("is not confirmed, and moves only later, up to its limit", async () => {
    const { dueAfterJoin, call, clock } = await claimed();
    const limit = 60 + MAX_CLAIM_EXTENSION_MS / 1000;
    expect(await dueAfterJoin(10, 30)).toBe(60);
    expect(await dueAfterJoin(50, 30)).toBe(80);
    expect(await dueAfterJoin(51, 1)).toBe(80);
    expect(await dueAfterJoin(79, 3600)).toBe(limit);
    expect(await dueAfterJoin(limit - 1, 30)).toBe(limit);
    await clock.advance(1000);
    await expect(call("joinMatch", { ...match, ...ANA })).rejects.toThrow(/^MATCH_UNAVAILABLE: .*claim timeout/);
  });

  test("is not kept for longer by joins and repeats in turn", async () => {
    const { dueAfterJoin, due, start, request } = await claimed();
    const limit = 60 + MAX_CLAIM_EXTENSION_MS / 1000;
    for (let at = 20; at < limit; at += 20) {
      await dueAfterJoin(at, 30);
      await start.allocate(request);
    }
    expect(await due()).toBe(limit);
  });

  test("can be confirmed afterwards, and then does not start again", async () => {
    const { dueAfterJoin, call, stateOf } = await claimed();
    await dueAfterJoin(10, 30);
    await call("confirmMatch", match);
    await call("joinMatch", { ...match, ...ANA });
    expect((await stateOf()).pendingClaim).toBeUndefined();
  });
});

describe("a match that is loading", () => {
  async function loading(...servers: Parameters<typeof open>) {
    const rig = await open(...servers);
    await rig.startLoadController();
    const allocating = rig.start.allocate({ matchId: "m-1", loadSeconds: 30, ...seats("first") });
    allocating.catch(() => {});
    await rig.clock.advance(100);
    return { ...rig, allocating };
  }

  test("is waited for, and keeps its limit", async () => {
    const { start, clock, stateOf, edit, world, allocating, seated, requests } = await loading();
    let isJoined = false;
    const joining = start.call("joinMatch", { ...match, ...ANA }).finally(() => (isJoined = true));
    await clock.advance(20_000);
    expect([isJoined, (await stateOf()).pendingLoad?.seconds]).toEqual([false, 30]);
    expect(requests.length).toBeLessThan(50);
    await edit("a", {}, LOADED);
    await clock.advance(50);
    expect(isJoined).toBe(true);
    expect(await joining).toMatchObject({ state: "Running", address: "10.0.0.1" });
    expect(await world.until(allocating)).toMatchObject({ loaded: true, gameServerName: "a" });
    expect([await seated(), (await stateOf()).loadLimit?.seconds]).toEqual([["first", "ana"], 30]);
  });

  test("refuses before the deadline without holding a seat, and at once if it is full", async () => {
    const { call, clock, seated, stateOf } = await loading();
    const began = clock.now();
    await expect(call("joinMatch", { ...match, players: names(8) })).rejects.toThrow("MATCH_FULL");
    await expect(call("joinMatch", { ...match, ...ANA }, { timeoutMs: 6000 })).rejects.toThrow(
      /^MATCH_UNAVAILABLE: .*loading/,
    );
    expect(clock.now() - began).toSatisfy((ms: number) => ms > 4000 && ms < 6000);
    expect([await seated(), (await stateOf()).pendingLoad?.seconds]).toEqual([["first"], 30]);
  });

  test("is not called full because of a pending write, which may fail", async () => {
    const { start, clock, faults, edit, world, seated } = await loading();
    const rejection = Promise.withResolvers<void>();
    faults.plan = ({ verb }) => (verb === "update" ? { type: "delay", until: rejection.promise } : undefined);
    start.allocate({ ...JOIN, ...seats(...names(7)) }).catch(() => {});
    await clock.advance(10);
    faults.plan = undefined;
    const joining = start.call("joinMatch", { ...match, ...ANA });
    joining.catch(() => {});
    await clock.advance(100);
    rejection.reject(statusError("Forbidden", "denied by a webhook"));
    await edit("a", {}, LOADED);
    expect(await world.until(joining)).toMatchObject({ gameServerName: "a" });
    expect(await seated()).toEqual(["first", "ana"]);
  });

  test("is followed to its next server if the first fails to load", async () => {
    const { start, world, clock, edit, allocating } = await loading(lobbyServer("a"), lobbyServer("b"));
    const joining = start.call("joinMatch", { ...match, ...ANA });
    joining.catch(() => {});
    await clock.advance(100);
    await change(world, "a", { state: "Unhealthy" });
    await clock.advance(1000);
    await edit("b", {}, LOADED);
    const loadedAt = clock.now();
    await world.until(joining);
    expect(clock.now() - loadedAt).toBeLessThan(500);
    expect(await world.until(Promise.all([joining, allocating]))).toMatchObject(Array(2).fill({ gameServerName: "b" }));
  });

  test("ends the wait if its game crashes", async () => {
    const { start, world, stateOf } = await loading();
    const joining = start.call("joinMatch", { gameServerName: "a", matchUid: (await stateOf()).uid, ...ANA });
    joining.catch(() => {});
    await change(world, "a", { state: "Unhealthy" });
    await expect(world.until(joining)).rejects.toThrow("SERVER_ENDED");
  });
});

test("a list can be limited to matches with free seats", async () => {
  const { allocate, call } = await open(lobbyServer("a"), lobbyServer("b"), serverOf("c"));
  await allocate(seats(...names(6)));
  await allocate(seats(...names(8)));
  await allocate();
  const listed = async (fields: object) =>
    (await call("listMatches", fields)).matches.map((each) => each.gameServerName);
  expect(await listed({})).toEqual(["a", "b", "c"]);
  expect([await listed({ freeSeats: 2, pageSize: 1 }), await listed({ freeSeats: 3 })]).toEqual([["a"], []]);
  expect(await listed({ freeSeats: 1, list: "constructor" })).toEqual([]);
  await expect(listed({ freeSeats: -1 })).rejects.toThrow("INVALID_REQUEST: freeSeats");
  await expect(listed({ list: "players" })).rejects.toThrow("needs freeSeats");
});
