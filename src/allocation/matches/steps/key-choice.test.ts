/** Which key and cluster a request with a match ID gets, given what the clusters report. Time is virtual. */
import { describe, expect, test } from "vitest";
import type { GameServerAllocationSpec, GameServerAllocationStatus } from "#api/allocation/gameserverallocation.ts";
import { MAX_EXCLUDED_SERVERS } from "#api/allocation/limits.ts";
import { KeyChain } from "#rules/allocation/key-chain.ts";
import { withMatchId } from "#rules/allocation/request-match-id.ts";
import { MATCH_UID_ANNOTATION } from "#rules/match/keys.ts";
import { MATCH_LABEL } from "#rules/match/names.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { names, requestOf } from "#tests/controller-harness/allocation.ts";
import { type CallOptions, callFor } from "#tests/controller-harness/calls.ts";
import {
  type Script,
  type ScriptedPlace,
  type ServerFields,
  SILENT,
  scriptedPlace,
  servers,
  timed,
} from "#tests/controller-harness/scripted-places.ts";
import { allocatedAs } from "#tests/process-harness/allocator-fixtures.ts";
import { badPolicy, type Failure, failure, noServer } from "../../failure.ts";
import { type Allocate, allocated, refused } from "../../outcome.ts";
import type { FindPlaces } from "../clusters/places.ts";
import { refusal } from "../service.ts";
import { currentServer } from "./current-server.ts";

const chain = new KeyChain("default", "arena", "m");
const FIRST = chain.first;
const keyAfter = (name: string, times?: number): string => chain.avoiding(name, times);
const fromClient = (more = {}): CallOptions => ({
  hint: { id: FIRST, next: undefined, followsOverload: false, nonce: "own", ...more },
});

const on = (gameServerName: string, more: ServerFields = {}): ServerFields => ({ gameServerName, ...more });
const ended = (name: string, more: ServerFields = {}) => on(name, { state: "Ended", endReason: "Crashed", ...more });
const has = (...all: ServerFields[]): Script => ({ resolveMatch: servers(...all) });
/** A cluster whose cache does not show these servers yet. */
const hasUncached = (...all: ServerFields[]): Script => ({
  resolveMatch: ({ forwarded }) => (forwarded?.cacheOnly ? servers() : servers(...all)),
});

const KEY_TAKEN = failure("AlreadyExists", "the key was used for another request");
const UNKNOWN_KEY = refusal("NotFound", "UNKNOWN_KEY", "unknown key").failure;
const hasEnded = (name: string) =>
  refusal("Gone", "SERVER_ENDED", `the match on game server ${name} has ended`).failure;

type Result = Partial<GameServerAllocationStatus> | Failure;

/**
 * Sends one multi-cluster request for the match `m`. `results` has what each key leads to, or a list for its
 * successive uses. Other keys take the server `new` in the cluster `us`.
 */
async function allocate(
  scripts: { local?: Script; us?: Script; asia?: Script },
  spec: GameServerAllocationSpec = {},
  {
    results = {},
    onSend,
    ...options
  }: CallOptions & { results?: Record<string, Result | Result[]>; onSend?: () => void } = {},
) {
  const clock = new FakeClock();
  const places = Object.entries({ local: {}, us: {}, ...scripts }).map(([name, each]) =>
    scriptedPlace(name, each, clock),
  );
  const sent: { key?: string; home?: string; excluded?: readonly string[]; ms: number }[] = [];
  const calls: Parameters<Allocate>[1][] = [];
  const next: Allocate = async (request, call) => {
    const { idempotencyKey: key = "", excludeServers: excluded } = request.spec ?? {};
    if (sent.push({ key, excluded, home: (call.home as ScriptedPlace)?.cluster, ms: clock.monotonic() }) > 10)
      throw new Error("the request goes round in circles");
    calls.push(call);
    onSend?.();
    const given = results[key];
    const result = (Array.isArray(given) ? given.shift() : given) ?? {};
    if ("code" in result) return refused(result);
    const { gameServerName = "new" } = result;
    const metadata = { annotations: { [MATCH_UID_ANNOTATION]: `${gameServerName}-uid` } };
    return allocated({ ...request, status: { state: "Allocated", gameServerName, source: "us", metadata, ...result } });
  };
  const given = requestOf({ matchId: "m", multiClusterSetting: { enabled: true }, ...spec });
  const request = withMatchId({ ...given, metadata: { namespace: "default" } });
  const placesOf: FindPlaces = async (_, { caller }) =>
    places.filter(({ namespace }) => caller.namespaces?.includes(namespace) ?? true);
  const running = currentServer(placesOf)(request, callFor(request, clock, options), next).then((outcome) =>
    outcome.type === "allocated"
      ? { server: outcome.response.status?.gameServerName }
      : { reason: outcome.failure.info.reason, message: outcome.failure.message },
  );
  const result = await timed<{ server?: string; reason?: string; message?: string }>(clock, running);
  const marks = places.flatMap(({ cluster, got }) => got("markMatch").map((mark) => ({ cluster, ...mark })));
  const lookups = places.flatMap(({ cluster, got }) => got("resolveMatch").map(() => cluster));
  return { ...result, sent, keys: sent.map(({ key }) => key), calls, marks, lookups };
}

describe("a repeat", () => {
  test("goes to the cluster of the current server with that server's key, and writes no mark", async () => {
    const [key, results] = [keyAfter("a"), { [keyAfter("a")]: { gameServerName: "b", replayed: true } }];
    const us = has(on("b", { key, generation: 2 }));
    expect(await allocate({ local: has(ended("a")), us }, {}, { results })).toMatchObject({
      server: "b",
      sent: [{ key, home: "us" }],
      marks: [],
    });
  });

  test.each([
    ["a replacement", 2, [{ cluster: "local", gameServerName: "a", matchUid: "a-uid", replaced: true }]],
    ["a failover, after which it may still have players", 1, []],
  ])("marks the older server as replaced only for %s", async (_, generation, marks) => {
    const results = { [FIRST]: { gameServerName: "b" } };
    const scripts = { local: has(on("a")), us: has(on("b", { generation })) };
    expect(await allocate(scripts, {}, { results })).toMatchObject({ sent: [{ home: "us" }], marks });
  });

  test.each([
    ["another call's unconfirmed server", { nonce: "other" }, 30, [{ gameServerName: "a", replayed: true }]],
    ["its own server", { nonce: "own" }, 30, []],
    ["a server that two calls have had", { nonce: "" }, 30, []],
    ["a server that was delivered", { nonce: "other", generation: 1 }, 30, []],
    ["a server without a claim", { nonce: "other" }, undefined, []],
  ])("that gets %s keeps a failover from giving it up, if one could", async (_, server, claimTimeoutSeconds, marks) => {
    const options = { ...fromClient(), results: { [FIRST]: { gameServerName: "a", replayed: true } } };
    expect(await allocate({ us: has(on("a", server)) }, { claimTimeoutSeconds }, options)).toMatchObject({ marks });
  });

  test("within a call returns to the server that the call has taken", async () => {
    const { sent } = await allocate({ us: has(on("a", { nonce: "own" })) }, {}, fromClient({ retryMs: 1000 }));
    expect(sent).toMatchObject([{ home: "us" }]);
  });

  test("within a call leaves most of its time for the allocation if a cluster is silent", async () => {
    const { sent } = await allocate({ us: { all: SILENT } }, {}, { ...fromClient({ retryMs: 1000 }), timeoutMs: 400 });
    expect(sent).toMatchObject([{ ms: 100 }]);
  });

  test("ignores another fleet's match with the same ID", async () => {
    const { sent } = await allocate({ us: has(on("a", { fleet: "duel", key: keyAfter("x") })) });
    expect(sent).toMatchObject([{ key: FIRST, home: undefined }]);
  });

  test.each([
    ["by a caller during the call", "MatchEnded", 999, { reason: "SERVER_ENDED", sent: [] }],
    ["by a caller before the call", "MatchEnded", 1000, { server: "new" }],
    ["by a crash during the call", "Crashed", 999, { server: "new" }],
  ])("within a call starts no match that was ended meanwhile: %s", async (_, endReason, endedMsAgo, result) => {
    const us = has(ended("x", { key: keyAfter("y") }), ended("a", { endReason, endedMsAgo }));
    expect(await allocate({ us }, {}, fromClient({ retryMs: 1000 }))).toMatchObject(result);
  });

  test("within a call still gets a match that has started again since its end", async () => {
    const us = has(ended("a", { endReason: "MatchEnded" }), on("b", { key: keyAfter("a") }));
    expect(await allocate({ us }, {}, fromClient({ retryMs: 1000 }))).toMatchObject({ keys: [keyAfter("a")] });
  });

  test.each([
    ["is not a client", {}, {}, "a"],
    ["is a client", {}, fromClient(), "new"],
    ["waits for the load", { loadSeconds: 30 }, {}, "new"],
  ])("of an ended match starts another only for some callers: one that %s", async (_, spec, options, server) => {
    const results = { [FIRST]: { gameServerName: "a", ended: true, replayed: true } };
    for (const us of [has(ended("a")), has(on("a")), {}])
      expect(await allocate({ us }, spec, { ...options, results })).toMatchObject({ server });
  });

  test("whose key leads to an ended server finds the replacement that no cache shows", async () => {
    const results = { [FIRST]: { gameServerName: "a", ended: true }, [keyAfter("a")]: { gameServerName: "b" } };
    const { server, sent, marks } = await allocate(
      { us: hasUncached(on("b", { key: keyAfter("a") })) },
      {},
      { results },
    );
    expect([server, sent[1]?.home, marks]).toEqual(["b", "us", []]);
  });

  test.each([
    ["was used by another request", KEY_TAKEN],
    ["was used in a cluster that it may not go to", badPolicy("pinned").failure],
    ["is pinned to a cluster that fails", failure("Unavailable", "pinned", { isPinnedElsewhere: true })],
  ])("whose key %s looks for the match again, once", async (_, refusal) => {
    const results = { [FIRST]: refusal };
    const { message } = refusal;
    const moved = await allocate({ us: hasUncached(on("b", { key: keyAfter("a") })) }, {}, { results });
    expect(moved.sent).toMatchObject([{ key: FIRST }, { key: keyAfter("a"), home: "us" }]);
    const over = await allocate({ us: hasUncached(ended("a")) }, {}, { ...fromClient(), results });
    expect(over).toMatchObject({ keys: [FIRST, keyAfter("a")], server: "new" });
    for (const us of [{}, has(on("a"))])
      expect(await allocate({ us }, {}, { results })).toMatchObject({ keys: [FIRST], message });
    const both = { results: { ...results, [keyAfter("a")]: refusal } };
    const twice = await allocate({ us: hasUncached(on("b", { key: keyAfter("a") })) }, {}, both);
    expect(twice).toMatchObject({ message, lookups: ["local", "local", "us", "us"] });
  });

  test("that finds no server is not sent again", async () => {
    const results = { [FIRST]: noServer("UnAllocated") };
    const { keys, reason } = await allocate({ us: hasUncached(on("b", { key: keyAfter("a") })) }, {}, { results });
    expect([keys, reason]).toEqual([[FIRST], "NO_SERVER"]);
  });

  test("keeps what a cluster has reported if its second lookup fails", async () => {
    const resolveMatch: Script["resolveMatch"] = ({ forwarded }) =>
      forwarded?.cacheOnly ? servers(ended("a")) : SILENT;
    const results = { [keyAfter("a")]: { gameServerName: "b", ended: true } };
    const { keys } = await allocate({ us: { resolveMatch } }, {}, { ...fromClient(), results });
    expect(keys).toEqual([keyAfter("a"), keyAfter("b")]);
  });

  test("takes no further server after its caller has left", async () => {
    const caller = new AbortController();
    const results = { [FIRST]: { gameServerName: "a", ended: true } };
    const options = { ...fromClient(), results, signal: caller.signal, onSend: () => caller.abort() };
    expect(await allocate({}, {}, options)).toMatchObject({ keys: [FIRST], reason: expect.any(String) });
  });
});

describe("a replacement", () => {
  test("marks the lost server first, and its own server before it responds", async () => {
    const slow = { markMatch: { afterMs: 100 } };
    const scripts = { local: { ...has(on("a")), ...slow }, us: slow };
    expect(await allocate(scripts, { excludeServers: ["a"] }, fromClient())).toMatchObject({
      sent: [{ key: keyAfter("a"), home: undefined, ms: 100 }],
      calls: [{ followsMatch: true, nonce: "own", generation: 2 }],
      marks: [
        { cluster: "local", gameServerName: "a", replaced: true },
        {
          cluster: "us",
          gameServerName: "new",
          matchUid: "new-uid",
          key: keyAfter("a"),
          generation: 2,
          replaced: false,
        },
      ],
      ms: 200,
    });
  });

  test("waits for the mark of a superseded server, and does not join that server", async () => {
    const local = { ...has(on("a")), markMatch: { afterMs: 100 } };
    const { sent } = await allocate({ local, us: has(on("b", { generation: 2, key: keyAfter("a") })) });
    expect(sent).toMatchObject([{ excluded: ["a"], ms: 100 }]);
  });

  test("is not held up for long by the lost server's cluster", async () => {
    const local = { ...has(on("a")), markMatch: SILENT };
    const { sent } = await allocate({ local, asia: { all: SILENT } }, { excludeServers: ["a"] });
    expect(sent).toMatchObject([{ key: keyAfter("a"), ms: 1500 }]);
    const short = await allocate({ local, asia: { all: SILENT } }, { excludeServers: ["a"] }, { timeoutMs: 800 });
    expect(short.sent[0]?.ms).toBeLessThan(400);
  });

  test("has one key and generation, in whatever order and however often its servers are excluded", async () => {
    for (const excludeServers of [
      ["a", "b"],
      ["b", "a", "b"],
    ])
      expect(await allocate({}, { excludeServers })).toMatchObject({
        keys: [keyAfter("a,b")],
        marks: [{ generation: 4 }],
      });
  });

  test("avoids the first key if the cluster of any lost server is dark", async () => {
    const { keys } = await allocate({ us: has(ended("a")) }, { excludeServers: ["a", "b"] }, fromClient());
    expect(keys).toEqual([keyAfter("b")]);
  });

  test("avoids the first key if the only lost server is in a dark cluster, whatever else has ended", async () => {
    const { keys } = await allocate({ us: has(ended("x")) }, { excludeServers: ["a"] }, fromClient());
    expect(keys).toEqual([keyAfter("a")]);
  });

  test("that is repeated after its own match has ended says so, unless a client sends it", async () => {
    const us = has(ended("a"), ended("b", { key: keyAfter("a"), generation: 2 }));
    const results = { [keyAfter("a")]: { gameServerName: "b", ended: true } };
    const repeat = (options = {}) => allocate({ us }, { excludeServers: ["a"] }, { ...options, results });
    expect([await repeat(), await repeat(fromClient())]).toMatchObject([{ server: "b" }, { server: "new" }]);
  });

  test("that is repeated after its claim has timed out marks the server that it takes instead", async () => {
    const us = has(ended("a"), ended("b", { key: keyAfter("a"), generation: 2 }));
    const results = { [keyAfter("a")]: [{ gameServerName: "b", ended: true }, { gameServerName: "c" }] };
    const { server, marks } = await allocate({ us }, { excludeServers: ["a"] }, { results });
    expect([server, marks]).toMatchObject(["c", [{ gameServerName: "c", generation: 2 }]]);
  });

  test.each([
    ["one key", [ended("a"), ended("b")]],
    ["unrelated keys", [ended("a", { key: keyAfter("x") }), ended("b", { key: keyAfter("y") })]],
  ])("gets the same key in whatever order its servers with %s have started", async (_, [a, b]) => {
    const keysWith = async (first = {}, second = {}) =>
      (await allocate({ us: has({ ...first, startedAt: "1" }, { ...second, startedAt: "2" }) }, {}, fromClient())).keys;
    expect(await keysWith(a, b)).toEqual(await keysWith(b, a));
  });

  test("by key alone outranks no server if the one in its key has ended", async () => {
    const { marks } = await allocate({ us: has(ended("a")) }, { idempotencyKey: keyAfter("a") });
    expect(marks).toMatchObject([{ gameServerName: "new", generation: 0 }]);
  });

  test("raises the generation of a server that another call has already taken", async () => {
    const [key, results] = [keyAfter("a"), { [keyAfter("a")]: { gameServerName: "b", replayed: true } }];
    const scripts = { us: has(ended("a"), on("b", { key, generation: 1 })) };
    expect(await allocate(scripts, { excludeServers: ["a"] }, { results })).toMatchObject({
      marks: [{ generation: 2 }],
    });
  });

  test("writes no second mark when it is repeated", async () => {
    const results = { [keyAfter("a")]: { gameServerName: "b", replayed: true } };
    const us = has(ended("a"), on("b", { key: keyAfter("a"), generation: 2 }));
    expect(await allocate({ us }, { excludeServers: ["a"] }, { results })).toMatchObject({ server: "b", marks: [] });
  });

  test("records its key on a new server, even without a generation", async () => {
    const { marks } = await allocate({ us: has(ended("a")) }, {}, fromClient());
    expect(marks).toMatchObject([{ gameServerName: "new", key: keyAfter("a"), generation: 0 }]);
  });

  test("never returns a lost server that its key replays, and marks that one", async () => {
    const [key, excludeServers] = [keyAfter("a,b"), ["a", "b"]];
    const results = { [key]: { gameServerName: "b", replayed: true } };
    const us = { markMatch: { afterMs: 100 } };
    expect(await allocate({ us }, { excludeServers }, { results })).toMatchObject({
      server: "new",
      sent: [{ key }, { key: keyAfter("b"), ms: 100 }],
      marks: [{ gameServerName: "b", key, replaced: true }, { gameServerName: "new" }],
    });
  });

  test("replaces a replacement that has crashed too", async () => {
    const us = has(ended("a"), ended("b", { key: keyAfter("a"), generation: 2 }));
    expect(await allocate({ us }, { excludeServers: ["a", "b"] })).toMatchObject({ keys: [keyAfter("b")] });
    // The same generation, from a caller that knows only the second server.
    expect(await allocate({ us }, { excludeServers: ["b"] })).toMatchObject({ keys: [keyAfter("b")] });
  });

  test("is not taken for the repeat of an ended server of an earlier generation", async () => {
    const us = has(ended("a"), ended("b", { key: keyAfter("a") }));
    expect(await allocate({ us }, { excludeServers: ["a"] })).toMatchObject({ keys: [keyAfter("b")] });
  });

  test("follows the same keys on every replica, and past a reused server that it has lost twice", async () => {
    const all = [ended("a"), ended("a", { key: keyAfter("a"), matchUid: "second" })];
    for (const order of [all, all.toReversed()])
      expect(await allocate({ us: has(...order) }, {}, fromClient())).toMatchObject({ keys: [keyAfter("a", 1)] });
  });

  test("is recognized by its key and its exclusions, from a caller that sends no hint", async () => {
    const spec = { excludeServers: ["a", "b"], idempotencyKey: keyAfter("a,b") };
    expect((await allocate({ us: has(on("a")) }, spec)).marks).toMatchObject([{ replaced: true }, { generation: 4 }]);
  });

  test.each([
    ["runs", [on("a")], ["a", "new"]],
    ["has ended", [ended("a")], ["new"]],
    ["was replaced by this key before", [on("a"), on("new", { key: keyAfter("a"), startedAt: "2" })], []],
  ])("by key alone marks the server in its key only while that is current: it %s", async (_, all, marked) => {
    const { marks } = await allocate({ us: has(...all) }, { idempotencyKey: keyAfter("a") });
    expect(marks.map(({ gameServerName }) => gameServerName)).toEqual(marked);
  });

  test.each([0, 1, 2])("leaves a cluster on which its client has given up %i times before", async (times) => {
    const idempotencyKey = keyAfter("us", times);
    const { sent } = await allocate({ us: has(on("a")), local: has(ended("x")) }, { idempotencyKey }, fromClient());
    expect(sent).toMatchObject([{ key: idempotencyKey, home: undefined }]);
  });

  test("returns to that cluster if the key has taken a server there", async () => {
    const idempotencyKey = keyAfter("us");
    const { sent } = await allocate(
      { us: has(ended("x"), on("a", { key: idempotencyKey })) },
      { idempotencyKey },
      fromClient(),
    );
    expect(sent).toMatchObject([{ key: idempotencyKey, home: "us" }]);
  });
});

describe("a server that no cache shows", () => {
  test("gets its own mark, and not that of the server before it", async () => {
    const results = { [keyAfter("a")]: { gameServerName: "c" } };
    const us = has(on("b", { key: keyAfter("a"), generation: 2 }));
    const { marks } = await allocate({ us }, { excludeServers: ["a"] }, { results });
    expect(marks).toMatchObject([{ gameServerName: "c", key: keyAfter("a"), generation: 2 }]);
  });

  test("is found through its key if the policies cannot be read", async () => {
    const clock = new FakeClock();
    const request = withMatchId({ ...requestOf({ matchId: "m" }), metadata: { namespace: "default" } });
    const step = currentServer(() => Promise.reject(new Error("the API server is slow")));
    const outcome = await step(request, callFor(request, clock), async (sent) => allocatedAs(sent, "a"));
    expect(outcome).toMatchObject({ response: { spec: { idempotencyKey: FIRST }, status: { gameServerName: "a" } } });
  });
});

describe("a confirmation", () => {
  const confirm = { confirm: true };
  const second = on("b", { key: keyAfter("a"), generation: 1 });

  test.each([
    ["may have players", on("a", { nonce: "other" }), { ...second, nonce: "own" }, { key: FIRST, home: "local" }],
    ["has leaked from its call", on("a", { nonce: "own" }), { ...second, nonce: "own" }, { home: "us" }],
    [
      "ranks equally",
      on("a", { nonce: "own" }),
      { ...second, generation: 0, nonce: "own", startedAt: "2" },
      { home: "local" },
    ],
    ["has been replaced", on("a"), { ...second, generation: 2 }, { key: keyAfter("a"), home: "us" }],
    ["is marked as replaced", on("a", { state: "Replaced" }), second, { home: "us", excluded: undefined }],
    ["has ended", ended("a"), second, { key: keyAfter("a"), home: "us" }],
  ])("goes to its key's server, or else to the current one: the key's server %s", async (_, own, other, sent) => {
    expect(await allocate({ local: has(own), us: has(other) }, confirm)).toMatchObject({ sent: [sent], marks: [] });
  });

  test("goes to the server that its caller names", async () => {
    const scripts = { local: has(on("a", { generation: 1 })), us: has({ ...second, generation: 0 }) };
    expect((await allocate(scripts, confirm, fromClient({ server: "b" }))).sent).toMatchObject([{ home: "us" }]);
  });

  test("follows its own key if the named server's cluster has not responded", async () => {
    const { sent } = await allocate({ us: has(second) }, confirm, fromClient({ server: "a" }));
    expect(sent).toMatchObject([{ key: FIRST, home: undefined }]);
  });

  test.each([
    ["has ended", hasEnded("a")],
    ["is unknown", UNKNOWN_KEY],
  ])("finds the replacement that no cache shows, if its key's server %s", async (_, refusal) => {
    const { sent } = await allocate({ us: hasUncached(second) }, confirm, { results: { [FIRST]: refusal } });
    expect(sent).toMatchObject([{ key: FIRST }, { key: keyAfter("a"), home: "us" }]);
  });

  test("follows the keys through a cluster that has no lookups", async () => {
    const results = {
      [FIRST]: hasEnded("a"),
      [keyAfter("a")]: hasEnded("b-2"),
      [keyAfter("b-2")]: { gameServerName: "c" },
    };
    expect(await allocate({}, confirm, { results })).toMatchObject({ server: "c" });
  });

  test("does not stop at a server that a stale lookup still shows as running", async () => {
    const results = { [FIRST]: hasEnded("a"), [keyAfter("a")]: { gameServerName: "b" } };
    expect(await allocate({ us: has(on("a")) }, confirm, { results })).toMatchObject({ server: "b" });
  });

  test("reports the end of its own server if no replacement runs", async () => {
    const results = { [FIRST]: hasEnded("a"), [keyAfter("a")]: hasEnded("b"), [keyAfter("b")]: UNKNOWN_KEY };
    expect(await allocate({ us: has(on("a")) }, confirm, { results })).toMatchObject({
      message: hasEnded("a").message,
    });
    expect(await allocate({}, confirm, { results: { [FIRST]: UNKNOWN_KEY } })).toMatchObject({
      reason: "UNKNOWN_KEY",
      keys: [FIRST],
    });
  });

  test("confirms no other server when its own cluster fails", async () => {
    const results = { [FIRST]: failure("Unavailable", "down") };
    expect(await allocate({ us: hasUncached(second) }, confirm, { results })).toMatchObject({ keys: [FIRST] });
  });
});

describe("other requests", () => {
  const selectors = [{ gameServerState: "Allocated" as const, matchLabels: { [MATCH_LABEL]: "m" } }];
  const split = { local: has(on("a"), on("x", { fleet: "duel" })), us: has(on("b", { generation: 1 })) };

  test("a returning player avoids the servers that the match has left", async () => {
    const sentWith = async (excludeServers?: string[]) =>
      (await allocate(split, { matchId: undefined, selectors, excludeServers })).sent[0]?.excluded;
    expect([await sentWith(), await sentWith(["z"])]).toEqual([["a"], ["z", "a"]]);
    expect(await sentWith(names(MAX_EXCLUDED_SERVERS))).toEqual(names(MAX_EXCLUDED_SERVERS));
  });

  test("a returning player may get either of two equal servers", async () => {
    const { sent } = await allocate({ local: has(on("a")), us: has(on("b")) }, { matchId: undefined, selectors });
    expect(sent).toMatchObject([{ excluded: undefined }]);
  });

  test.each([
    ["a key of its own", { idempotencyKey: "0".repeat(32) }, {}],
    ["a world", { idempotencyKey: FIRST, exclusiveKey: "castle" }, {}],
    [
      "a request that another cluster forwarded",
      {
        excludeServers: ["b"],
        multiClusterSetting: { policySelector: { matchLabels: { "stadion.dev/forwarded": "0" } } },
      },
      {},
    ],
  ] as [string, GameServerAllocationSpec, CallOptions][])("%s is passed on unchanged", async (_, spec, options) => {
    expect(await allocate(split, spec, options)).toMatchObject({
      sent: [{ key: spec.idempotencyKey ?? FIRST, home: undefined, excluded: spec.excludeServers }],
      marks: [],
    });
  });

  test.each([{}, { excludeServers: ["b"] }])(
    "a dry run of %j gets the real request's key, and marks nothing",
    async (spec) => {
      const { sent } = await allocate(split, spec, {});
      expect(await allocate(split, spec, { dryRun: true })).toMatchObject({ sent, marks: [] });
    },
  );

  test("a caller neither gets nor replaces a server outside its namespaces", async () => {
    const us = { ...has(on("a")), namespace: "games" };
    for (const spec of [{}, { excludeServers: ["a"] }])
      expect(await allocate({ us }, spec, { namespaces: ["default"] })).toMatchObject({
        sent: [{ home: undefined }],
        lookups: ["local"],
        marks: [],
      });
  });

  test("a request for this cluster asks the others only for a replacement", async () => {
    const spec = { multiClusterSetting: undefined };
    expect((await allocate(split, spec)).lookups).toEqual(["local"]);
    expect((await allocate(split, { ...spec, excludeServers: ["a"] })).lookups).toEqual(["local", "us"]);
    expect((await allocate({ local: { namespace: "other" } }, spec)).lookups).toEqual([]);
  });

  test("a cluster without its API server gets no mark and no fresh read", async () => {
    const frozen: Script = {
      resolveMatch: ({ forwarded }) => (forwarded?.cacheOnly ? servers(on("a")) : SILENT),
      lookups: "cache",
    };
    const us = has(on("b", { generation: 2, key: keyAfter("a") }));
    expect(await allocate({ asia: frozen, us }, {}, { results: { [keyAfter("a")]: KEY_TAKEN } })).toMatchObject({
      marks: [],
      ms: 0,
    });
  });

  test("a retry that is short of time still finds its match in such a cluster", async () => {
    const asia: Script = { resolveMatch: { ...servers(on("a")), afterMs: 300 }, lookups: "cache" };
    const { sent } = await allocate({ asia }, {}, { ...fromClient({ retryMs: 2000 }), timeoutMs: 400 });
    expect(sent).toMatchObject([{ home: "asia" }]);
  });
});
