/** @module-tag extra */
import { expect, test } from "vitest";
import { SDK_CHECK_ANNOTATION, SDK_REPLY_ANNOTATION } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import { outcomeBetween } from "#rules/endings/testing/match-end.ts";
import { readMatch } from "#rules/match/read.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import { aborted } from "#runtime/runnable.ts";
import { blind, names, removeServer, serverOf } from "#tests/controller-harness/allocation.ts";
import type { CallOptions } from "#tests/controller-harness/calls.ts";
import { gates } from "#tests/controller-harness/embedded-api.ts";
import { JOIN, LOADED, lobbyServer, openMatches } from "#tests/controller-harness/matches.ts";
import { runDuringTest } from "#tests/process-harness/allocator-fixtures.ts";
import { SHUTTING_DOWN } from "../../failure.ts";
import { pipelineToProcessor } from "../../pipeline.ts";
import { unwrap, wrap } from "../../processor/protocol.ts";
import { fromRequest, toRequest } from "../../protocol/request.ts";
import { wireAllocator } from "../../wire-allocator.ts";
import { MAX_SERVERS } from "./await-load.ts";

const LOAD = { matchId: "m-1", loadSeconds: 10 };

async function open(...servers: readonly (string | GameServer)[]) {
  const rig = await openMatches(...servers);
  await rig.startLoadController();
  /** Starts a request. `result` is set when it ends, to its status or its error. */
  const begin = async (spec: GameServerAllocationSpec = LOAD, options?: CallOptions, { allocate } = rig.start) => {
    const request: { result?: unknown } = {};
    void allocate(spec, options)
      .catch(String)
      .then((result) => Object.assign(request, { result }));
    await rig.clock.advance(100);
    return request;
  };
  const loading = async (): Promise<string> => (await rig.call("listMatches", {})).matches[0]?.gameServerName ?? "";
  return { ...rig, begin, loading };
}

test("the address is held back until the game has loaded, whatever its last match set", { tags: "main" }, async () => {
  const { begin, edit, call, clock, requests, stateOf } = await open("a");
  await edit("a", {}, LOADED);
  const request = await begin();
  await clock.advance(9000);
  expect(request.result).toBeUndefined();
  expect(await call("getMatch", { matchId: "m-1" })).toMatchObject({ state: "Loading", address: "", ports: [] });
  await edit("a", {}, { ...LOADED, "agones.dev/sdk-code": "1234" });
  expect(request.result).toMatchObject({
    loaded: true,
    address: "10.0.0.1",
    metadata: { annotations: { "agones.dev/sdk-code": "1234" } },
  });
  // The read is that of getMatch.
  expect(requests).toEqual(["update", "get"]);
  await clock.advance(60_000);
  expect(await stateOf("a")).toBe("Allocated");
});

test.each([LOAD, { loadSeconds: 10 }])(
  "a server that does not load has failed, and %j gets another",
  { tags: "main" },
  async (spec) => {
    const { begin, edit, clock, loading, world } = await open("a", "b");
    const request = await begin(spec);
    const before = await world.get(await loading());
    await clock.advance(10_000);
    const after = await world.get(before.metadata.name ?? "");
    expect(after.metadata.annotations?.["stadion.dev/end-reason"]).toBe("LoadTimeout");
    expect(outcomeBetween(before, after, { pod: undefined, node: undefined })).toBe("Failed");
    const gameServerName = await loading();
    await edit(gameServerName, {}, LOADED);
    expect(request.result).toMatchObject({ gameServerName, loaded: true });
  },
);

test("after a crash while loading, a repeat and a confirmation by key find the second server", async () => {
  const { begin, edit, loading, allocate, replica } = await open("a", "b", "c");
  const spec = { ...LOAD, claimTimeoutSeconds: 60 };
  const requests = [await begin(spec), await begin(spec, {}, (await replica()).start)];
  await edit(await loading(), { state: "Unhealthy" });
  await begin(spec);
  const gameServerName = await loading();
  await edit(gameServerName, {}, LOADED);
  await begin(spec);
  expect(requests).toMatchObject([{ result: { gameServerName } }, { result: { gameServerName } }]);
  expect(await allocate(spec)).toMatchObject({ gameServerName, loaded: true, replayed: true });
  expect(await allocate({ matchId: "m-1", confirm: true })).toMatchObject({ gameServerName });
});

test.each([1, 6])("a build that never loads costs a call at most three of %i servers", async (count) => {
  const { begin, clock, stateOf } = await open(...names(count));
  const request = await begin();
  await clock.advance(100_000);
  expect(request.result).toMatch(/LOAD_TIMEOUT.*LoadTimeout/);
  const states = await Promise.all(names(count).map(stateOf));
  expect(states.filter((state) => state !== "Ready")).toEqual(Array(Math.min(count, MAX_SERVERS)).fill("Shutdown"));
});

test("a parameter that crashes the game costs a call two servers, and the error suspects it", async () => {
  const launch = { when: "Allocated" as const, parameters: [{ name: "MAP" }] };
  const servers = names(3).map((name) => lobbyServer(name));
  const { begin, edit, clock, loading } = await open(
    ...servers.map((each) => ({ ...each, spec: { ...each.spec, launch } })),
  );
  const request = await begin({ ...LOAD, parameters: { MAP: "dm99" } });
  for (const _ of names(2)) {
    await edit(await loading(), { state: "Unhealthy" });
    await clock.advance(100);
  }
  expect(request.result).toMatch(/2 tried.*may not accept the parameters/);
});

test("a deadline during the load is an unknown outcome, and the server is still ended without its caller", {
  tags: "main",
}, async () => {
  const { begin, clock, stateOf } = await open("a");
  const request = await begin(LOAD, { timeoutMs: 3000 });
  await clock.advance(3000);
  expect(request.result).toContain("OUTCOME_UNKNOWN");
  await clock.advance(7000);
  expect(await stateOf("a")).toBe("Shutdown");
});

test.each(["leaves", "runs out of time"])(
  "a caller that %s during the load abandons its server, until a repeat gets it",
  async (how) => {
    const { begin, clock, edit, world, replica } = await open("a");
    const caller = new AbortController();
    await begin(LOAD, how === "leaves" ? { signal: caller.signal } : { timeoutMs: 2000 });
    caller.abort();
    await clock.advance(3000);
    await edit("a", {}, LOADED);
    expect(readMatch(await world.get("a")).isAbandoned).toBe(true);
    const repeat = await begin(LOAD, {}, (await replica()).start);
    expect([repeat.result, readMatch(await world.get("a")).isAbandoned]).toMatchObject([{ loaded: true }, false]);
  },
);

type Opened = Awaited<ReturnType<typeof open>>;

test.each<[string, (it: Opened, caller: AbortController) => Promise<unknown>]>([
  ["a repeat is waiting", async ({ begin, replica }) => begin(LOAD, {}, (await replica()).start)],
  ["another request has joined", ({ begin }) => begin({ ...JOIN, loadSeconds: 10 })],
  ["the replica is stopping", async (_, caller) => caller.abort(SHUTTING_DOWN)],
])("a server that is loading is not abandoned if %s", async (_, meanwhile) => {
  const it = await open("a");
  const caller = new AbortController();
  await it.begin(LOAD, { signal: caller.signal });
  await meanwhile(it, caller);
  caller.abort();
  await it.clock.advance(1000);
  expect(readMatch(await it.world.get("a")).isAbandoned).toBe(false);
});

test("a repeat that leaves does not abandon the server that the first request waits for", {
  tags: "main",
}, async () => {
  const { begin, clock, requests } = await open("a");
  await begin();
  await begin(LOAD, { timeoutMs: 1000 });
  await clock.advance(2000);
  expect(requests.filter((verb) => verb === "update")).toHaveLength(1);
});

test("ending a match that is loading ends its call too", async () => {
  const { begin, call, stateOf } = await open("a", "b");
  const request = await begin();
  await call("endMatch", { matchId: "m-1" });
  expect(request.result).toContain("SERVER_ENDED");
  expect([await stateOf("a"), await stateOf("b")].sort()).toEqual(["Ready", "Shutdown"]);
});

test("a player who joins without waiting has the address, so the server is kept", async () => {
  const { begin, allocate, clock, stateOf } = await open("a");
  const request = await begin();
  await allocate(JOIN);
  await clock.advance(5000);
  expect(request.result).toBeUndefined();
  await clock.advance(60_000);
  expect([request.result, await stateOf("a")]).toMatchObject([{ loaded: false }, "Allocated"]);
});

test("joining a running match sets no limit, and awaitLoad shows nothing of it", async () => {
  const { allocate, call, clock, stateOf } = await open("a");
  const { metadata } = await allocate({ idempotencyKey: "first" });
  expect(await allocate({ ...JOIN, loadSeconds: 1 })).toMatchObject({ loaded: false });
  const fields = { gameServerName: "a", matchUid: metadata?.annotations?.["stadion.dev/match-id"] };
  await expect(call("awaitLoad", fields)).rejects.toThrow("MATCH_NOT_FOUND");
  await clock.advance(60_000);
  expect(await stateOf("a")).toBe("Allocated");
});

test("the calls about a load need the match's UID, show no seat, and work before the cache has the match", async () => {
  const { begin, call, edit, replica, world } = await open(lobbyServer("a"));
  const stalled = await replica(blind);
  await begin({ ...LOAD, lists: { players: { addValues: ["ana"] } } });
  for (const method of ["abandonLoad", "awaitLoad"] as const)
    await expect(call(method, { matchId: "m-1", gameServerName: "a" })).rejects.toThrow("MATCH_NOT_FOUND");
  await edit("a", {}, LOADED);
  const name = { gameServerName: "a", matchUid: readMatch(await world.get("a")).uid };
  expect(await stalled.call("awaitLoad", name, { timeoutMs: 400 })).toMatchObject({
    state: "Running",
    lists: { players: { count: 1, values: [] } },
  });
});

test("a request's own annotations cannot put a limit on a running match", async () => {
  const { allocate } = await open("a");
  await allocate({ idempotencyKey: "first" });
  const { metadata } = await allocate({ ...JOIN, metadata: { annotations: { "stadion.dev/load-timeout": "a,b,1" } } });
  expect(Object.keys(metadata?.annotations ?? {})).not.toContain("stadion.dev/load-timeout");
});

test("all who wait for a world get its next server, once the first has stopped", async () => {
  const { begin, clock, edit, loading, world } = await open("a", "b");
  const spec = { exclusiveKey: "castle", loadSeconds: 10 };
  const requests = [await begin(spec)];
  const first = await loading();
  await clock.advance(5000);
  requests.push(await begin(spec));
  await clock.advance(6000);
  expect([await loading(), requests]).toEqual(["", [{}, {}]]);
  await removeServer(world, first);
  await clock.advance(1000);
  const gameServerName = await loading();
  await edit(gameServerName, {}, LOADED);
  expect(requests).toMatchObject([
    { result: { gameServerName, loaded: true } },
    { result: { gameServerName, loaded: true } },
  ]);
});

test("requests that wait for their games hold no place in the queue, and have a limit of their own", async () => {
  const { start, allocate, clock } = await open(...names(120));
  const inApi = { viaApiServer: true, holdsApiSlot: true };
  const refusals: string[] = [];
  for (let count = 0; count < 110; count++)
    void start.allocate({ loadSeconds: 10 }, inApi).catch((error) => refusals.push(`${error}`));
  await clock.advance(1000);
  expect(refusals.length).toBeGreaterThanOrEqual(60);
  expect(new Set(refusals)).toEqual(new Set([expect.stringMatching(/OVERLOADED.*loadSeconds/)]));
  expect(await allocate({ waitSeconds: 5 }, inApi)).toMatchObject({ state: "Allocated" });
});

test("a controller that did not see the match begin ends it only after its SDK server has replied", async () => {
  const { start, clock, edit, stateOf, world, startLoadController } = await openMatches("a", "b");
  for (const matchId of ["m-1", "m-2"]) void start.allocate({ matchId, loadSeconds: 10 }).catch(() => {});
  await clock.advance(100);
  await startLoadController();
  await clock.advance(11_000);
  await edit("a", {}, { [SDK_REPLY_ANNOTATION]: (await world.get("a")).metadata.annotations?.[SDK_CHECK_ANNOTATION] });
  await clock.advance(30_000);
  expect([await stateOf("a"), await stateOf("b")]).toEqual(["Shutdown", "Allocated"]);
});

test("in front of the processor, a replica watches servers only from its first call, and waits itself", async () => {
  const { client, clock, world, serving, begin, edit } = await open("a", "b");
  const processor = wireAllocator({ client, gates, clock, log, isProcessor: true });
  const watched: string[] = [];
  const front = pipelineToProcessor(
    {
      name: "processor",
      run: aborted,
      join: (request, call) => processor.matches("joinMatch", request, call),
      allocate: async (request, call) =>
        unwrap(request, wrap("", await processor.allocate(fromRequest(toRequest(request), gates), call))),
    },
    {
      client: {
        ...client,
        watch: (type, options) => client.watch(type, options).finally(() => watched.push(type.plural)),
      },
      gates,
      clock,
      log,
    },
  );
  runDuringTest(...processor.runnables, ...front.runnables);
  const { start, call, allocate } = serving(front);
  await allocate();
  expect(watched).toEqual([]);
  const request = await begin(LOAD, {}, start);
  const { gameServerName, state } = await call("getMatch", { matchId: "m-1" });
  expect([state, request.result]).toEqual(["Loading", undefined]);
  await edit(gameServerName, {}, LOADED);
  await world.settle();
  expect(request.result).toMatchObject({ gameServerName, loaded: true });
  expect(await call("endMatch", { matchId: "m-1" })).toMatchObject({ result: "Ended" });
});

test.each([
  [{ loadSeconds: -1 }, {}, "spec.loadSeconds"],
  [{ loadSeconds: 601 }, {}, "spec.loadSeconds"],
  [{ loadSeconds: 30, claimTimeoutSeconds: 30 }, {}, "spec.claimTimeoutSeconds"],
  [{ loadSeconds: 30, waitSeconds: 30 }, { viaApiServer: true }, "at most 50"],
  [{ matchId: "m-1", metadata: { labels: { match: "other" } } }, {}, "spec.matchId sets this label"],
])("%j is refused", async (spec, options, message) => {
  const { allocate, stateOf } = await open("a");
  await expect(allocate(spec, options)).rejects.toThrow(new RegExp(`^INVALID_REQUEST.*${message}`));
  expect(await stateOf("a")).toBe("Ready");
});

test("requests that wait for an empty fleet leave room for another fleet on the aggregated API", async () => {
  const matchLabels = { "agones.dev/fleet": "empty" };
  const { begin, stateOf } = await open("a", serverOf("starting", { state: "Scheduled" }, matchLabels));
  const api = { viaApiServer: true, holdsApiSlot: true };
  for (const _ of names(40)) await begin({ selectors: [{ matchLabels }], waitSeconds: 30, loadSeconds: 10 }, api);
  await begin(LOAD, api);
  expect(await stateOf("a")).toBe("Allocated");
});
