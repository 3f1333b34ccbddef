/** @module-tag extra */
import { createHash } from "node:crypto";
import { describe, expect, test } from "vitest";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { ALLOCATIONKEYS } from "#api/allocation/coordination.ts";
import { outcomeBetween } from "#rules/endings/testing/match-end.ts";
import { withDrainWarning } from "#rules/gameserver/drain.ts";
import { readMatch } from "#rules/match/read.ts";
import { blind, names, removeServer, serverOf } from "#tests/controller-harness/allocation.ts";
import { JOIN, lagging, lobbyServer, matchCaller, openMatches } from "#tests/controller-harness/matches.ts";
import { ENDED_MS } from "./match-index.ts";

const match = { fleet: "arena", matchId: "m-1" };
const seat = (player: string) => ({ lists: { players: { addValues: [player], holdSeconds: 30 } } });
const ROOM = { counters: { rooms: { action: "Increment", amount: 1n } } };
const digest = (text: string): string => createHash("sha256").update(text).digest("hex").slice(0, 32);

test("a read or a join by ID names two servers of equal rank, which a confirmation and an end both reach", async () => {
  const { allocate, call, world, stateOf } = await openMatches(lobbyServer("a"), lobbyServer("b"));
  for (const idempotencyKey of ["one", "two"]) await allocate({ matchId: "m-1", idempotencyKey });
  await world.settle();
  const tie = /^INVALID_REQUEST: .* a and b/;
  await expect(call("getMatch", match)).rejects.toThrow(tie);
  await expect(call("joinMatch", { ...match, players: ["ana"] })).rejects.toThrow(tie);
  expect(await call("joinMatch", { ...match, gameServerName: "a", players: ["ana"] })).toMatchObject({
    gameServerName: "a",
  });
  await call("confirmMatch", match);
  await call("endMatch", match);
  expect([await stateOf("a"), await stateOf("b")]).toEqual(["Shutdown", "Shutdown"]);
});

test("a running match is found in the cache, long after its key has expired", { tags: "main" }, async () => {
  const { allocate, call, client, clock, requests } = await openMatches("a", "b");
  const { gameServerName, metadata } = await allocate({ matchId: "m-1" });
  for (const key of (await client.list(ALLOCATIONKEYS)).items)
    await client.delete(ALLOCATIONKEYS, "default", key.metadata.name ?? "");
  await clock.advance(1000);
  requests.length = 0;
  const matchUid = metadata?.annotations?.["stadion.dev/match-id"];
  const expected = {
    ...match,
    state: "Running",
    gameServerName,
    matchUid,
    address: "10.0.0.1",
    ports: [{ port: 7000 }],
  };
  for (const fields of [match, { matchId: "m-1" }, { gameServerName, matchUid }])
    expect(await call("getMatch", fields)).toMatchObject(expected);
  expect((await call("listMatches", {})).matches).toMatchObject([expected]);
  // Each lookup by ID checks its server.
  expect(requests).toEqual(["get", "get"]);
  for (const other of [{ fleet: "duel" }, { namespace: "other" }, { matchId: "m-2" }, { gameServerName: "c" }])
    await expect(call("getMatch", { ...match, ...other })).rejects.toThrow("MATCH_NOT_FOUND");
});

test.each(["m-1", "party of ana & ben ✓"])(
  "the request of a client that sets the label and key itself for %j is the same match",
  async (matchId) => {
    const { allocate, call } = await openMatches("a", "b");
    const { gameServerName } = await allocate({
      idempotencyKey: digest(`default\narena\n${matchId}`),
      metadata: { labels: { match: matchId === "m-1" ? matchId : digest(matchId) }, annotations: { match: matchId } },
    });
    expect(await call("getMatch", { matchId })).toMatchObject({ matchId, gameServerName });
    expect(await allocate({ matchId })).toMatchObject({ gameServerName, replayed: true });
  },
);

test("a replica whose watch has stalled finds, confirms and ends what another has just made", {
  tags: "main",
}, async () => {
  const { allocate, replica, world, stateOf } = await openMatches("a", "b");
  const { call } = await replica(blind);
  const { gameServerName } = await allocate({ matchId: "m-1", claimTimeoutSeconds: 30 });
  await allocate({ exclusiveKey: "castle/1" });
  expect(await call("getMatch", match)).toMatchObject({ state: "Running", gameServerName });
  expect(await call("getMatch", { world: "castle/1" })).toMatchObject({ state: "Running", world: "castle/1" });
  expect(await call("confirmMatch", match)).toMatchObject({ gameServerName });
  expect(readMatch(await world.get(gameServerName)).pendingClaim).toBeUndefined();
  expect(await call("endMatch", match)).toMatchObject({ result: "Ended" });
  expect(await stateOf(gameServerName)).toBe("Shutdown");
});

test("a replica whose watch has stalled finds an ID whose label the next player has replaced", async () => {
  const { allocate, replica } = await openMatches("a");
  const { call } = await replica(blind);
  for (const matchId of ["m-1", "m-2"]) await allocate({ ...JOIN, matchId });
  expect(await call("getMatch", match)).toMatchObject({ ...match, state: "Running", shared: true });
});

test("a confirmation reaches the replacement that the cache has not seen", { tags: "main" }, async () => {
  const { allocate, replica, world, call } = await openMatches("a", "b");
  const lost = await allocate({ matchId: "m-1" });
  const stalled = await replica(blind);
  const { gameServerName } = await allocate({ matchId: "m-1", idempotencyKey: "second", claimTimeoutSeconds: 30 });
  await stalled.call("confirmMatch", match);
  expect(readMatch(await world.get(gameServerName)).pendingClaim).toBeUndefined();
  expect(gameServerName).not.toBe(lost.gameServerName);
  await expect(call("getMatch", match)).rejects.toThrow("INVALID_REQUEST");
  await call("endMatch", { ...match, gameServerName: lost.gameServerName });
  expect(await call("getMatch", match)).toMatchObject({ gameServerName });
});

test("a confirmation that is too late, or was not written, fails", { tags: "main" }, async () => {
  const { allocate, call, edit, faults } = await openMatches("a");
  await expect(call("confirmMatch", match)).rejects.toThrow("MATCH_NOT_FOUND");
  await allocate({ matchId: "m-1", claimTimeoutSeconds: 30 });
  faults.plan = ({ verb }) => (verb === "update" ? { type: "refuse" } : undefined);
  await expect(call("confirmMatch", match)).rejects.toThrow("UNAVAILABLE: the API server failed");
  await edit("a", { state: "Shutdown" }, { "stadion.dev/end-reason": "ClaimTimeout" });
  await expect(call("confirmMatch", match)).rejects.toThrow(/SERVER_ENDED.*ClaimTimeout/);
});

describe("an ID with a second server", () => {
  /** Server `a` was taken first, and `b` has this generation. Neither is confirmed. */
  async function open(generation: number, host?: object) {
    const rig = await openMatches("a", "b");
    if (host) await rig.allocate(host);
    await rig.allocate({ ...JOIN, matchId: "m-1", claimTimeoutSeconds: 30 });
    const { metadata } = await rig.allocate({ matchId: "m-1", idempotencyKey: "second", claimTimeoutSeconds: 30 });
    const second = { ...match, gameServerName: "b", matchUid: metadata?.annotations?.["stadion.dev/match-id"] };
    await rig.call("markMatch", { ...second, generation });
    return { ...rig, second };
  }

  test.each([
    ["confirms the first too after a failover, because it may have players", 1, "Running", false],
    ["lets the first time out after a replacement", 2, "Replaced", true],
  ])("%s", async (_, generation, state, isPending) => {
    const { call, world } = await open(generation);
    expect(await call("confirmMatch", match)).toMatchObject({ gameServerName: "b", generation });
    const pending = async (name: string) => readMatch(await world.get(name)).pendingClaim !== undefined;
    expect([await pending("a"), await pending("b")]).toEqual([isPending, false]);
    const { servers } = await call("resolveMatch", { ...match, forwarded: {} });
    expect(servers.map((each) => `${each.gameServerName} ${each.state}`).sort()).toEqual([`a ${state}`, "b Running"]);
  });

  test("does not return to its shared first server once it has ended", async () => {
    const { call, stateOf } = await open(2, { matchId: "host" });
    expect(await call("endMatch", match)).toMatchObject({ result: "Ended", gameServerName: "b", generation: 2 });
    expect([(await call("getMatch", match)).state, await stateOf("a")]).toEqual(["Ended", "Allocated"]);
    expect(await call("endMatch", match)).toMatchObject({ result: "AlreadyEnded", gameServerName: "b" });
  });

  test("is not outranked by a server that has ended, at a replica whose watch has stalled", async () => {
    const { call, edit, replica, second } = await open(2);
    const stalled = await replica(blind);
    await edit("b", { state: "Unhealthy" });
    const resolved = await stalled.call("resolveMatch", { ...match, forwarded: { cacheOnly: true } });
    expect(resolved).toMatchObject({ state: "Running", gameServerName: "a", generation: 0 });
    await expect(call("markMatch", { ...second, replaced: true })).rejects.toThrow("MATCH_NOT_FOUND");
  });
});

test("a replaced match is not called ended while its replacement cannot be looked up", async () => {
  const { allocate, call, faults } = await openMatches("a");
  await allocate({ matchId: "m-1" });
  const { gameServerName, matchUid } = await call("getMatch", match);
  await call("markMatch", { ...match, gameServerName, matchUid, replaced: true });
  faults.plan = () => ({ type: "refuse" });
  await expect(call("getMatch", match)).rejects.toThrow("UNAVAILABLE");
});

test("a caller that has ended a match finds it ended, although the watch lags", async () => {
  const { allocate, clock, replica } = await openMatches("a");
  await allocate({ matchId: "m-1" });
  const { start, call } = await replica(lagging(clock, 100));
  const ending = start.call("endMatch", match).then(() => start.call("getMatch", match));
  await clock.advance(1000);
  expect([await ending, await call("listMatches", {})]).toMatchObject([{ state: "Ended" }, { matches: [] }]);
});

test("ending slows down while its writes conflict, and accepts that the server was deleted meanwhile", async () => {
  const { allocate, start, clock, faults, requests, world } = await openMatches("a");
  const { metadata } = await allocate({ matchId: "m-1" });
  const name = { gameServerName: "a", matchUid: metadata?.annotations?.["stadion.dev/match-id"] };
  faults.plan = ({ verb }) => (verb === "update" && requests.length < 100 ? { type: "conflict" } : undefined);
  const ending = start.call("endMatch", name);
  await clock.advance(200);
  expect(requests.length).toBeLessThan(100);
  const deleted = Promise.withResolvers<void>();
  faults.plan = ({ verb }) => (verb === "update" ? { type: "delay", until: deleted.promise } : undefined);
  await clock.advance(1000);
  await removeServer(world, "a");
  deleted.resolve();
  expect(await world.until(ending)).toMatchObject({ result: "AlreadyEnded" });
});

test("ending names the caller, counts as a completed match, and is safe to repeat", async () => {
  const { allocate, call, world, replica } = await openMatches("a");
  await allocate({ matchId: "m-1" });
  const before = await world.get("a");
  expect(await call("endMatch", match)).toMatchObject({ result: "Ended", gameServerName: "a" });
  const ended = { state: "Ended", endReason: "MatchEnded", endedBy: "token:backend", address: "", ports: [] };
  expect(await call("getMatch", match)).toMatchObject(ended);
  expect(await (await replica()).call("getMatch", match)).toMatchObject(ended);
  expect(outcomeBetween(before, await world.get("a"), { pod: undefined, node: undefined })).toBe("Completed");
  expect(await call("endMatch", match)).toMatchObject({ result: "AlreadyEnded" });
  expect(await call("endMatch", { matchId: "m-2" })).toMatchObject({ result: "NotFound" });
  expect((await call("listMatches", {})).matches).toEqual([]);
});

test.each([
  ["Ready", "Completed"],
  ["Scheduled", "Completed"],
  ["Shutdown", "Completed"],
  ["Unhealthy", "Unhealthy"],
] as const)("a match whose server becomes %s has ended as %s", async (state, endReason) => {
  const { allocate, call, edit, faults } = await openMatches("a");
  await allocate({ matchId: "m-1" });
  await edit("a", { state });
  expect(await call("getMatch", match)).toMatchObject({ state: "Ended", endReason, gameServerName: "a" });
  faults.plan = () => ({ type: "refuse" });
  expect(await call("getMatch", match)).toMatchObject({ state: "Ended" });
  await expect(call("getMatch", { matchId: "m-2" })).rejects.toThrow("UNAVAILABLE");
});

test("an ended match is forgotten after an hour", async () => {
  const { allocate, call, edit, clock } = await openMatches("a");
  await allocate({ matchId: "m-1" });
  await edit("a", { state: "Ready" });
  await clock.advance(ENDED_MS + 1);
  await expect(call("getMatch", match)).rejects.toThrow("MATCH_NOT_FOUND");
});

test.each([{}, { idempotencyKey: "k" }, { matchId: "m-2" }])(
  "the next match, made with %j, does not answer to the last ID",
  async (next) => {
    const { allocate, call, edit, replica, world, stateOf } = await openMatches("a");
    await allocate({ matchId: "m-1" });
    const { matchUid } = await call("getMatch", match);
    const stalled = await replica(blind);
    await edit("a", { state: "Ready" });
    expect((await world.get("a")).metadata.labels?.match).toBe("m-1");
    const { metadata } = await allocate(next);
    expect([metadata?.labels?.match, metadata?.annotations?.match]).not.toContain("m-1");
    expect(await call("getMatch", match)).toMatchObject({ state: "Ended" });
    for (const each of [{ call }, stalled])
      for (const fields of [match, { gameServerName: "a", matchUid }])
        expect(await each.call("endMatch", fields)).toMatchObject({ result: "AlreadyEnded" });
    expect(await stateOf("a")).toBe("Allocated");
  },
);

test("ending loses the race with a server that goes on to its next match", async () => {
  const { allocate, edit, replica, world, stateOf } = await openMatches("a");
  await allocate({ matchId: "m-1" });
  const ender = await replica();
  const held = Promise.withResolvers<void>();
  ender.faults.plan = ({ verb }) => (verb === "update" ? { type: "delay", until: held.promise } : undefined);
  const ending = ender.start.call("endMatch", match);
  await world.settle();
  expect(ender.requests).toContain("update");
  await edit("a", { state: "Ready" });
  await allocate({ matchId: "m-2" });
  held.resolve();
  expect([(await world.until(ending)).result, await stateOf("a")]).toEqual(["AlreadyEnded", "Allocated"]);
});

test("every ID that joined a lobby finds it, and none ends it", async () => {
  const { allocate, call, replica, stateOf } = await openMatches(lobbyServer("a"));
  for (const player of ["ana", "ben", "cy"]) await allocate({ ...JOIN, ...seat(player), matchId: player });
  const later = await replica();
  for (const matchId of ["ana", "ben", "cy"]) {
    expect(await later.call("getMatch", { matchId })).toMatchObject({ matchId, shared: true, state: "Running" });
    expect(await call("confirmMatch", { matchId })).toMatchObject({ gameServerName: "a" });
    await expect(call("endMatch", { matchId })).rejects.toThrow("SERVER_SHARED");
  }
  expect(await stateOf("a")).toBe("Allocated");
});

test.each([
  ["players who join without an ID", [{ matchId: "m-1" }, seat("ana"), seat("ben")], "Ended"],
  ["a room without an ID", [{ matchId: "m-1" }, ROOM, seat("ana")], "SERVER_SHARED"],
  ["an earlier match without an ID", [{}, { matchId: "m-1" }], "SERVER_SHARED"],
  ["a world", [{ exclusiveKey: "castle" }, { exclusiveKey: "castle", matchId: "m-1" }], "SERVER_SHARED"],
])("ending a match that shares its server with %s", async (_, requests, result) => {
  const { allocate, call } = await openMatches(lobbyServer("a"));
  for (const request of requests) await allocate({ ...JOIN, ...request });
  expect(await call("endMatch", match).then((response) => response.result, String)).toContain(result);
});

test("a server that Agones' allocator has joined counts as shared", async () => {
  const { allocate, call, edit, world } = await openMatches("a");
  await allocate({ matchId: "m-1" });
  const [start, now] = [
    (await world.get("a")).metadata.annotations?.["agones.dev/last-allocated"],
    "2099-01-01T00:00:00.000Z",
  ];
  await edit("a", {}, { "agones.dev/last-allocated": now, "stadion.dev/match-start": `${start}/${now}` });
  await expect(call("endMatch", match)).rejects.toThrow("SERVER_SHARED");
  await allocate(JOIN);
  await expect(call("endMatch", match)).rejects.toThrow("SERVER_SHARED");
});

test("a busy lobby keeps its first and its latest IDs in bounded space", async () => {
  const { start, call, world } = await openMatches("a");
  const idOf = (serial: number): string => `${serial}`.padStart(63, "0");
  for (let serial = 0; serial < 140; serial++) await start.allocate({ ...JOIN, matchId: idOf(serial) });
  await world.settle();
  for (const serial of [0, 40, 139])
    expect(await call("getMatch", { matchId: idOf(serial) })).toMatchObject({ state: "Running" });
  expect((await world.get("a")).metadata.annotations?.["stadion.dev/hosted-matches"]?.length).toBeLessThan(8400);
});

test("a stored result finds and ends its world after the server has dropped that visit's ID", async () => {
  const { start, call, world } = await openMatches("a");
  const idOf = (serial: number): string => `${serial}`.padStart(63, "0");
  for (let serial = 0; serial < 140; serial++) await start.allocate({ exclusiveKey: "castle", matchId: idOf(serial) });
  await world.settle();
  const { gameServerName, matchUid } = await call("getMatch", { world: "castle" });
  const visit = { matchId: idOf(1), world: "castle", gameServerName };
  await expect(call("getMatch", visit)).rejects.toThrow("MATCH_NOT_FOUND");
  expect(await call("getMatch", { ...visit, matchUid })).toMatchObject({ ...visit, state: "Running" });
  await expect(call("endMatch", { ...visit, matchUid, world: "" })).rejects.toThrow("SERVER_SHARED");
  expect(await call("endMatch", { ...visit, matchUid })).toMatchObject({ result: "Ended" });
});

test("a world is ended by its name, whoever visited it, and a stored matchUid spares its next session", async () => {
  const { allocate, call, edit, stateOf } = await openMatches("a", "b");
  for (const matchId of ["ana", "ben"]) await allocate({ exclusiveKey: "castle", matchId });
  const { gameServerName, matchUid, shared } = await call("getMatch", { world: "castle" });
  expect(shared).toBe(false);
  await edit(gameServerName, { state: "Ready" });
  const next = await allocate({ exclusiveKey: "castle" });
  await allocate({ exclusiveKey: "castle" });
  expect(await call("endMatch", { world: "castle", matchUid })).toMatchObject({ result: "AlreadyEnded" });
  expect(await stateOf(next.gameServerName)).toBe("Allocated");
  expect(await call("endMatch", { world: "castle" })).toMatchObject({ result: "Ended" });
});

test("an ID in two fleets needs its fleet", async () => {
  const { allocate, call, stateOf } = await openMatches("a", serverOf("b", {}, { "agones.dev/fleet": "duel" }));
  await allocate({ matchId: "m-1" });
  await allocate({ matchId: "m-1", selectors: [{ matchLabels: { "agones.dev/fleet": "duel" } }] });
  for (const method of ["getMatch", "endMatch"] as const)
    await expect(call(method, { matchId: "m-1" })).rejects.toThrow(/INVALID_REQUEST.*several fleets/);
  await call("endMatch", match);
  expect([await stateOf("a"), await stateOf("b")]).toEqual(["Shutdown", "Allocated"]);
});

test("a match on a leaving node is found and says so", async () => {
  const { allocate, call, client, world } = await openMatches("a");
  await allocate({ matchId: "m-1" });
  await client.update(GAMESERVERS, withDrainWarning(await world.get("a"), "node", { reason: "NodeLeaving" }));
  await world.settle();
  expect(await call("getMatch", match)).toMatchObject({ state: "Running", draining: true });
  expect(await call("endMatch", match)).toMatchObject({ result: "Ended" });
});

test("a list shows no seat unless asked, even in an annotation", async () => {
  const { allocate, call } = await openMatches(lobbyServer("a"));
  await allocate({ ...seat("secret-ticket"), matchId: "m-1" });
  const { matches } = await call("listMatches", {});
  expect(matches).toMatchObject([{ lists: { players: { count: 1, capacity: 8, values: [] } } }]);
  expect(JSON.stringify(matches, (_, value) => (typeof value === "bigint" ? 0 : value))).not.toContain("secret-ticket");
  expect((await call("listMatches", { includeValues: true })).matches[0]?.lists.players?.values).toEqual([
    "secret-ticket",
  ]);
  expect((await call("getMatch", match)).lists.players?.values).toEqual(["secret-ticket"]);
});

test("pages return each match that keeps running once, while others end", async () => {
  const labelsOf = (at: number) => ({ "agones.dev/fleet": at % 5 ? "arena" : "duel", mode: at % 2 ? "duel" : "siege" });
  const all = names(60);
  const { call, edit } = await openMatches(
    "idle",
    ...all.map((name, at) => serverOf(name, { state: "Allocated" }, labelsOf(at))),
  );
  expect((await call("listMatches", { pageSize: 5, forwarded: {} })).matches).toHaveLength(5);
  const seen: string[] = [];
  let pageToken = "";
  do {
    const page = await call("listMatches", { fleet: "arena", labels: { mode: "duel" }, pageSize: 5, pageToken });
    expect(page.matches.length).toBeLessThanOrEqual(5);
    seen.push(...page.matches.map(({ gameServerName }) => gameServerName));
    await edit(seen.at(-1) ?? "", { state: "Shutdown" });
    pageToken = page.nextPageToken;
  } while (pageToken);
  expect(seen).toEqual(all.filter((_, at) => at % 5 && at % 2));
});

test("a page of large matches ends early", async () => {
  const { call, edit } = await openMatches(...names(8));
  for (const name of names(8)) await edit(name, { state: "Allocated" }, { map: "x".repeat(250_000) });
  const { matches, nextPageToken: pageToken } = await call("listMatches", {});
  expect(matches.length).toBeLessThan(6);
  expect(matches.length + (await call("listMatches", { pageToken })).matches.length).toBe(8);
});

test("a flood of misses costs few API requests, and delays neither a confirmation nor another namespace", async () => {
  const { allocate, start, requests, clock, world } = await openMatches("a");
  await allocate({ matchId: "m-1", claimTimeoutSeconds: 30 });
  requests.length = 0;
  const timed = async (call: Promise<unknown>): Promise<number> => {
    const started = clock.monotonic();
    await call.catch(() => {});
    return clock.monotonic() - started;
  };
  const flood = names(1000)
    .flatMap((name) => [{ matchId: name }, { matchId: name, gameServerName: name }])
    .map((each) => timed(start.call("getMatch", each)));
  await world.settle();
  const others = [
    timed(start.call("confirmMatch", match)),
    timed(start.call("getMatch", { ...match, namespace: "other" })),
  ];
  await clock.advance(1000);
  expect(requests.length).toBeLessThan(120);
  const [confirmMs, otherMs] = await Promise.all(others);
  expect([confirmMs, (otherMs ?? 0) < 500]).toEqual([0, true]);
  await clock.advance(10_000);
  await Promise.all(flood);
});

test("a flood of lists is slowed and then refused, while another caller is served at once", async () => {
  const { start, pipeline, clock } = await openMatches("a");
  const results: string[] = [];
  for (let count = 0; count < 600; count++)
    void start
      .call("listMatches", { pageSize: 1 })
      .then(() => "page", String)
      .then((result) => results.push(result));
  await Promise.all([matchCaller(pipeline.matches, clock, "token:other")("listMatches", {}), clock.advance(10)]);
  expect(results.length).toBeLessThan(500);
  await clock.advance(2000);
  expect(results).toHaveLength(600);
  expect(new Set(results)).toEqual(new Set(["page", expect.stringContaining("OVERLOADED")]));
});

test("lists that arrive together get no more matches than the budget has", async () => {
  const { start, world } = await openMatches(...names(50).map((name) => serverOf(name, { state: "Allocated" })));
  const pages = Array.from({ length: 400 }, () => start.call("listMatches", { pageSize: 50 }).catch(() => {}));
  const listed = (await world.until(Promise.all(pages))).flatMap((page) => page?.matches ?? []).length;
  expect(listed).toBeGreaterThan(4000);
  expect(listed).toBeLessThanOrEqual(8000);
});

test.each([
  ["getMatch", {}, "matchId, world, or gameServerName with matchUid is required"],
  ["endMatch", { gameServerName: "a" }, "matchId, world, or gameServerName with matchUid is required"],
  ["endMatch", { ...match, namespace: "" }, "namespace is required"],
  ["getMatch", { ...match, gameServerName: "../a" }, "gameServerName"],
  ["getMatch", { matchId: "x".repeat(262_145) }, "at most 262144"],
  ["markMatch", { ...match, gameServerName: "a" }, "matchId, gameServerName and matchUid are required"],
  ["markMatch", { ...match, matchUid: "uid/1" }, "matchId, gameServerName and matchUid are required"],
  ["listMatches", { pageSize: 501 }, "pageSize"],
  ["listMatches", { pageToken: "?" }, "pageToken"],
  ["listMatches", { labels: { "a b": "c" } }, "labels"],
] as const)("%s refuses an invalid request (%#)", async (method, fields, message) => {
  const { call } = await openMatches();
  await expect(call(method, fields as never)).rejects.toThrow(new RegExp(`^INVALID_REQUEST: .*${message}`));
});
