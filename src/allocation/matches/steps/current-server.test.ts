/**
 * tests/clients/scenarios/current-server.ts has the cases with several clusters.
 * @module-tag extra
 */
import { expect, test } from "vitest";
import { WORLD_LABEL } from "#api/agones/constants.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { ALLOCATIONKEYS } from "#api/allocation/coordination.ts";
import { matchKeyOf } from "#rules/match/names.ts";
import { readMatch } from "#rules/match/read.ts";
import { blind, serverOf } from "#tests/controller-harness/allocation.ts";
import { JOIN, lagging, lobbyServer, openMatches } from "#tests/controller-harness/matches.ts";

const match = { matchId: "m" };
const FROM_CLIENT = { hint: { id: matchKeyOf("default", "arena", "m"), next: undefined, followsOverload: false } };

test("a repeat of an ended match says so, and only a client's new call starts another", { tags: "main" }, async () => {
  const { allocate, call, replica } = await openMatches("a", "b");
  const { gameServerName } = await allocate(match);
  const stalled = await replica(blind);
  await call("endMatch", match);
  for (const repeat of [allocate, stalled.allocate, (await replica()).allocate])
    expect(await repeat(match)).toMatchObject({ gameServerName, replayed: true, ended: true });
  const next = await allocate(match, FROM_CLIENT);
  expect(next.gameServerName).not.toBe(gameServerName);
  for (const repeat of [allocate, stalled.allocate])
    expect(await repeat(match)).toMatchObject({ gameServerName: next.gameServerName });
});

test("a repeat of a replacement does not restart its ended match", { tags: "main" }, async () => {
  const { allocate, call } = await openMatches("a", "b", "c");
  const request = { ...match, excludeServers: [(await allocate(match)).gameServerName] };
  const { gameServerName } = await allocate(request);
  await call("endMatch", match);
  expect(await allocate(request)).toMatchObject({ gameServerName, ended: true });
});

test("a dry run gets the current server of a running match, and changes nothing", async () => {
  const { allocate, call, requests, world } = await openMatches("a", "b", "c");
  const preview = async (spec: object) => {
    await world.settle();
    const before = requests.length;
    const { gameServerName, replayed, ended } = await allocate(spec, { dryRun: true });
    expect(requests.slice(before).filter((verb) => verb !== "get" && verb !== "list")).toEqual([]);
    return ended ? "an ended match" : replayed ? gameServerName : "an idle server";
  };
  const { gameServerName: first } = await allocate(match);
  const replacing = { ...match, excludeServers: [first] };
  expect(await preview(match)).toBe(first);
  for (const other of [replacing, { matchId: "other" }, { ...match, idempotencyKey: "0".repeat(32) }])
    expect(await preview(other)).toBe("an idle server");
  const { gameServerName: second } = await allocate(replacing);
  const fromClient = { ...replacing, idempotencyKey: matchKeyOf("default", "arena", `m\n${first}\n0`) };
  for (const repeat of [match, replacing, fromClient]) expect(await preview(repeat)).toBe(second);
  await call("endMatch", match);
  expect(await preview(match)).toBe("an ended match");
});

const seated = (...addValues: string[]) => ({ lists: { players: { addValues, holdSeconds: 30 } } });
const OWN_KEY = { idempotencyKey: "k" };

test.for<[string, object, "runs" | "has ended" | "has lost its key", object, object | string]>([
  ["the same ID", match, "runs", match, { gameServerName: "a", replayed: true }],
  ["the same ID", match, "has ended", match, { gameServerName: "a", ended: true }],
  ["the same ID", match, "has lost its key", match, { gameServerName: "a", replayed: true }],
  ["other labels", match, "runs", { ...match, metadata: { labels: { mode: "duel" } } }, 'KEY_REUSED: the match ID "m"'],
  ["other seats", match, "has lost its key", { ...match, ...seated("ben") }, { gameServerName: "a", replayed: true }],
  ["a key of its own", match, "runs", { ...match, ...OWN_KEY }, { gameServerName: "b" }],
  [
    "the same ID and key",
    { ...match, ...OWN_KEY },
    "runs",
    { ...match, ...OWN_KEY },
    { gameServerName: "a", replayed: true },
  ],
  [
    "the same key",
    { ...OWN_KEY, ...seated("ana"), claimTimeoutSeconds: 60 },
    "runs",
    { ...OWN_KEY, ...seated("ana"), claimTimeoutSeconds: 60 },
    { replayed: true },
  ],
  ["the same key", OWN_KEY, "has ended", OWN_KEY, { gameServerName: "a", ended: true }],
  ["the key and other seats", OWN_KEY, "runs", { ...OWN_KEY, ...seated("ben") }, "KEY_REUSED: spec.idempotencyKey"],
  ["the key, excluding its server", OWN_KEY, "runs", { ...OWN_KEY, excludeServers: ["a"] }, "KEY_REUSED"],
  ["a replacement", match, "runs", { ...match, excludeServers: ["a"] }, { gameServerName: "b" }],
])(
  "a dry run with %s writes nothing, and gets what the real request gets (%#)",
  async ([, first, state, next, expected]) => {
    const { allocate, client, clock, edit } = await openMatches(lobbyServer("a"), lobbyServer("b"));
    await allocate(first);
    if (state === "has ended") await edit("a", { state: "Shutdown" });
    if (state === "has lost its key")
      for (const { metadata } of (await client.list(ALLOCATIONKEYS)).items)
        await client.delete(ALLOCATIONKEYS, "default", metadata.name ?? "");
    await clock.advance(10_000);
    const stored = async () => [(await client.list(GAMESERVERS)).items, (await client.list(ALLOCATIONKEYS)).items];
    for (const dryRun of [true, false]) {
      const before = await stored();
      const outcome = allocate(next, { dryRun });
      if (typeof expected === "string") await expect(outcome).rejects.toThrow(expected);
      else expect(await outcome).toMatchObject(expected);
      if (dryRun) expect(await stored()).toEqual(before);
    }
  },
);

test("a normal match takes one request for its server", { tags: "main" }, async () => {
  const { allocate, requests } = await openMatches("a");
  await allocate(match);
  expect(requests).toEqual(["update"]);
});

test("replicas whose watches have stalled agree on a replacement", async () => {
  const { allocate, replica } = await openMatches("a", "b", "c");
  const before = await replica(blind);
  const lost = await allocate(match);
  const [maker, other] = [await replica(blind), await replica(blind)];
  const { gameServerName } = await maker.allocate({ ...match, excludeServers: [lost.gameServerName] });
  expect(gameServerName).not.toBe(lost.gameServerName);
  expect(await maker.call("getMatch", match)).toMatchObject({ gameServerName });
  for (const each of [before, other]) expect(await each.allocate(match)).toMatchObject({ gameServerName });
});

test("two reports of a second crash get one server, although a replica has restarted since the first", async () => {
  const { allocate, start, client, replica, world } = await openMatches("a", "b", "c", "d");
  const first = (await allocate(match)).gameServerName;
  const second = (await allocate({ ...match, excludeServers: [first] })).gameServerName;
  await client.delete(GAMESERVERS, "default", first);
  const restarted = await replica();
  const reports = [start, restarted.start].map(({ allocate }) =>
    allocate({ ...match, excludeServers: [first, second] }),
  );
  const [one, other] = await world.until(Promise.all(reports));
  expect(one?.gameServerName).toBe(other?.gameServerName);
});

const BY_LABEL = { gameServerState: "Allocated" as const, matchLabels: { match: "m" } };

test("a selector for a match that a cache lacks waits for it, and is never told that there is no server", async () => {
  const { allocate, replica, clock } = await openMatches("a");
  const [late, stalled] = [await replica(lagging(clock, 500)), await replica(blind)];
  await allocate(match);
  expect(await late.allocate({ selectors: [BY_LABEL] })).toMatchObject({ gameServerName: "a" });
  await expect(stalled.allocate({ selectors: [BY_LABEL] })).rejects.toThrow(/^UNAVAILABLE/);
});

test("a selector for a match reads nothing if the match is full, or if the request found its fleet empty", {
  tags: "main",
}, async () => {
  const { allocate, requests, world } = await openMatches(lobbyServer("a"));
  await allocate(match);
  await world.settle();
  const full = { ...BY_LABEL, lists: { players: { minAvailable: 9n } } };
  const unknown = { ...BY_LABEL, matchLabels: { match: "other" } };
  for (const selectors of [[full], [unknown, { matchLabels: { "agones.dev/fleet": "arena" } }]])
    await expect(allocate({ selectors })).rejects.toThrow("NO_SERVER");
  expect(requests).toEqual(["update"]);
});

test("a selector for an unknown match gets no server, also while reads fail", async () => {
  const { allocate, faults } = await openMatches("a");
  await expect(allocate({ selectors: [BY_LABEL] })).rejects.toThrow("NO_SERVER");
  faults.plan = () => ({ type: "refuse" });
  await expect(allocate({ selectors: [BY_LABEL] })).rejects.toThrow("NO_SERVER");
});

test("a caller replaces a server by its key alone", async () => {
  const { allocate, world } = await openMatches("a", "b", "c");
  const lost = await allocate(match);
  await world.settle();
  const idempotencyKey = matchKeyOf("default", "arena", `m\n${lost.gameServerName}\n0`);
  const { gameServerName } = await allocate({ ...match, idempotencyKey });
  expect(gameServerName).not.toBe(lost.gameServerName);
  expect(await allocate(match)).toMatchObject({ gameServerName });
});

test("a party that leaves a lobby takes only its own ID along", async () => {
  const { allocate, call, stateOf } = await openMatches("a", "b");
  const { gameServerName } = await allocate({ matchId: "host" });
  await allocate({ ...JOIN, ...match });
  await allocate({ ...JOIN, ...match, excludeServers: [gameServerName] });
  expect(await call("endMatch", match)).toMatchObject({ result: "Ended" });
  expect(await call("getMatch", { matchId: "host" })).toMatchObject({ state: "Running", gameServerName });
  expect((await call("listMatches", {})).matches).toMatchObject([{ gameServerName }]);
  expect(await stateOf(gameServerName)).toBe("Allocated");
});

test("a repeat that does not wait for the load cancels its limit", async () => {
  const { start, allocate, clock, world } = await openMatches("a");
  const waiting = start.allocate({ ...match, loadSeconds: 5 });
  await clock.advance(100);
  await allocate(match);
  expect(readMatch(await world.get("a")).pendingLoad).toBeUndefined();
  expect(await world.until(waiting)).toMatchObject({ loaded: false });
});

test.for([undefined, true, false])(
  "neither a dry run nor a different request with an expired key learns a match's parameters (private: %s)",
  async (isPrivate) => {
    const server = serverOf("a");
    const launch = { when: "Allocated" as const, parameters: [{ name: "PASSWORD", private: isPrivate }] };
    const { allocate, client } = await openMatches({ ...server, spec: { ...server.spec, launch } });
    const request = { ...match, parameters: { PASSWORD: "secret" } };
    await allocate(request);
    const selectors = [{ gameServerState: "Allocated" as const, matchLabels: { match: "m" } }];
    expect(JSON.stringify((await allocate({ selectors }, { dryRun: true })).metadata)).not.toContain("secret");
    expect(JSON.stringify((await allocate(request, { dryRun: true })).metadata)).not.toContain("secret");
    await expect(allocate(match, { dryRun: true })).rejects.toThrow("KEY_REUSED");
    for (const { metadata } of (await client.list(ALLOCATIONKEYS)).items)
      await client.delete(ALLOCATIONKEYS, "default", metadata.name ?? "");
    await expect(allocate(match)).rejects.toThrow("KEY_REUSED");
    expect(await allocate(request)).toMatchObject({ gameServerName: "a", replayed: true });
  },
);

test("a confirmation that is forwarded without a mark reaches the replacement", async () => {
  const { allocate, edit } = await openMatches("a", "b");
  await edit((await allocate(match)).gameServerName, { state: "Unhealthy" });
  const { gameServerName } = await allocate(match, FROM_CLIENT);
  const selectors = [{ matchLabels: { "stadion.dev/forwarded-confirmation": "1" } }];
  const idempotencyKey = matchKeyOf("default", "arena", "m");
  expect(await allocate({ ...match, selectors, idempotencyKey, confirm: true })).toMatchObject({ gameServerName });
});

test("a player is not found on the server that their match has left", async () => {
  const { allocate, world } = await openMatches(lobbyServer("a"), lobbyServer("b"));
  const request = { ...match, lists: { players: { addValues: ["ben"] } } };
  const frozen = await allocate(request);
  const { gameServerName } = await allocate({ ...request, excludeServers: [frozen.gameServerName] });
  await world.settle();
  const selectors = [{ gameServerState: "Allocated" as const, lists: { players: { containsValue: "ben" } } }];
  await expect(allocate({ selectors, excludeServers: [gameServerName] })).rejects.toThrow("NO_SERVER");
  expect(await allocate({ selectors })).toMatchObject({ gameServerName });
});

test("a backfill skips a server that its match has left, but a player who had joined it can return", async () => {
  const { allocate, world } = await openMatches(lobbyServer("a"), lobbyServer("b"), lobbyServer("c"));
  await allocate(match);
  await allocate({ ...JOIN, lists: { players: { addValues: ["ben"] } } });
  await allocate({ ...match, excludeServers: ["a"] });
  await world.settle();
  const selectors = [{ gameServerState: "Allocated" as const, lists: { players: { containsValue: "ben" } } }];
  expect(await allocate({ selectors })).toMatchObject({ gameServerName: "a" });
  const backfill = await allocate({ ...JOIN, excludeServers: ["b"], explain: true });
  expect(backfill.gameServerName).toBe("c");
  expect(backfill.explanation?.[0]?.clauses).toContainEqual({ clause: "has not been replaced", removed: 1 });
});

test("a replaced server is reached by its name, but not by a label that only it has, a game mode or its match's ID", async () => {
  const { allocate, world } = await openMatches("a", "b", "c");
  await allocate({ ...match, metadata: { labels: { code: "AB12", mode: "duel", host: "a" } } });
  await allocate({ ...match, excludeServers: ["a"], metadata: { labels: { mode: "duel" } } });
  await world.settle();
  const by = (matchLabels: Record<string, string>) =>
    allocate({ selectors: [{ gameServerState: "Allocated", matchLabels }], excludeServers: ["b"] });
  expect(await by({ host: "a" })).toMatchObject({ gameServerName: "a" });
  await expect(by({ code: "AB12" })).rejects.toThrow("NO_SERVER");
  await expect(by({ mode: "duel" })).rejects.toThrow("NO_SERVER");
  await expect(by({ match: "m" })).rejects.toThrow("NO_SERVER");
  const matchExpressions = [{ key: WORLD_LABEL, operator: "DoesNotExist" as const }];
  const noWorld = allocate({ selectors: [{ gameServerState: "Allocated", matchExpressions }], excludeServers: ["b"] });
  await expect(noWorld).rejects.toThrow("NO_SERVER");
});

const code = { "agones.dev/sdk-room": "AB12" };
const ALLOCATED = { gameServerState: "Allocated" as const };
const room = { players: { minAvailable: 1 } };
const oneOf = (key: string, ...values: string[]) => [{ key, operator: "In" as const, values }];
const codes = { matchExpressions: oneOf("agones.dev/sdk-room", "XY", "AB12") };

/** The match has left `a`, which alone has the room code and the flag `open`. Its replacement is `b`, and `c` is Ready. */
async function replaceRoom() {
  const { allocate, world } = await openMatches(lobbyServer("a"), lobbyServer("b"), lobbyServer("c"));
  await allocate({ ...match, metadata: { labels: { ...code, open: "true", mode: "duel" } } });
  await allocate({ ...match, excludeServers: ["a"], metadata: { labels: { mode: "duel" } } });
  await world.settle();
  return async (selector: object, request = {}) => {
    const selectors = [{ ...ALLOCATED, ...selector }, {}];
    return (await allocate({ selectors, excludeServers: ["b"], ...request })).gameServerName;
  };
}

test.for([
  ["with a fallback", { matchLabels: code }],
  ["with free room", { matchLabels: code, lists: room }],
  ["in an expression", codes],
  ["that a world's request sets", { matchLabels: code }, { exclusiveKey: "AB12", metadata: { labels: code } }],
  ["beside empty YAML keys", { matchLabels: code, matchExpressions: null, lists: null }],
] as const)("a room code %s skips a replaced server", async ([, selector, request]) => {
  expect(await (await replaceRoom())(selector, request)).toBe("c");
});

test.for([
  ["a flag", { matchLabels: { open: "true" } }],
  ["a flag in an expression", { matchExpressions: oneOf("open", "true") }],
  ["modes, of which no server has one", { matchExpressions: oneOf("mode", "duel", "ctf") }],
  ["a label that a new server would get", { matchLabels: code }, { metadata: { labels: code } }],
  [
    "a label that Ready servers may have",
    {},
    { selectors: [{ ...ALLOCATED, matchLabels: code }, { matchLabels: code }, {}] },
  ],
  ["an expression for Ready servers too", {}, { selectors: [{ ...ALLOCATED, ...codes }, codes, {}] }],
  ["an empty YAML key", { matchLabels: null }],
  ["a label that the request changes", { matchLabels: code }, { metadata: { labels: { "agones.dev/sdk-room": "" } } }],
] as const)("a backfill by %s skips a replaced server", async ([, selector, request]) => {
  expect(await (await replaceRoom())(selector, request)).toBe("c");
});

test("a backfill reaches a shared server while one of its rooms goes on", async () => {
  const { allocate, world } = await openMatches(lobbyServer("a"), lobbyServer("b"), lobbyServer("c"));
  await allocate(match);
  await allocate({ ...JOIN, matchId: "other" });
  await allocate({ ...match, excludeServers: ["a"] });
  await world.settle();
  expect(await allocate({ ...JOIN, excludeServers: ["b"] })).toMatchObject({ gameServerName: "a" });
});
