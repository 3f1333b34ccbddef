/** What every call of the match service passes through. Time is virtual. */
import { createRouterTransport } from "@connectrpc/connect";
import { expect, test } from "vitest";
import { SECRETS } from "#api/core/resources.ts";
import { GAMESERVERALLOCATIONPOLICIES } from "#api/multicluster/gameserverallocationpolicy.ts";
import { withFaults } from "#kube/testing/fault-injection.ts";
import { MatchService } from "#proto/gen/stadion/matches/v1/matches_pb.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import { gates } from "#tests/controller-harness/embedded-api.ts";
import { FakeEndpoint, policyOf } from "#tests/controller-harness/fake-clusters.ts";
import { matchCaller, openMatches } from "#tests/controller-harness/matches.ts";
import { timed } from "#tests/controller-harness/scripted-places.ts";
import { runDuringTest } from "#tests/process-harness/allocator-fixtures.ts";
import { wireAllocator } from "../wire-allocator.ts";
import { matchesOnDemand } from "./on-demand.ts";
import { MAX_CALL_MS } from "./service.ts";

const match = { fleet: "arena", matchId: "m" };

test("a call that another cluster has forwarded goes no further, and has both callers' names", async () => {
  const { world, client, clock, allocate } = await openMatches("a");
  await client.create(SECRETS, {
    apiVersion: "v1",
    kind: "Secret",
    metadata: { namespace: "default", name: "client" },
  });
  await client.create(GAMESERVERALLOCATIONPOLICIES, policyOf("far", 1));
  const transport = createRouterTransport(({ rpc }) => rpc(MatchService.method.getMatch, () => ({ state: "Running" })));
  const endpointsOf = () => [Object.assign(new FakeEndpoint("far", clock), { transport })];
  const { matches, runnables } = wireAllocator({ client, gates, clock, log, endpointsOf });
  runDuringTest(...runnables);
  const call = ((...all) => world.until(matchCaller(matches, clock)(...all))) as ReturnType<typeof matchCaller>;
  expect(await call("getMatch", match)).toMatchObject({ region: "far" });
  await expect(call("getMatch", { ...match, forwarded: {} })).rejects.toThrow("MATCH_NOT_FOUND");

  await allocate({ matchId: "m" });
  await call("endMatch", { ...match, forwarded: { caller: `two\nlines${"x".repeat(118)}😀 and more` } });
  const { endedBy } = await call("getMatch", { ...match, forwarded: {} });
  expect(endedBy).toMatch(/^two.+linesx{118}\ufffd via token:backend$/);
});

test("a replica reports no match as missing before its cache is filled", async () => {
  const { world, client, clock, allocate } = await openMatches("a");
  const { metadata } = await allocate({ matchId: "m" });
  const listed = Promise.withResolvers<void>();
  const slow = withFaults(client, ({ resource }) =>
    resource === "gameservers" ? { type: "delay", until: listed.promise } : undefined,
  );
  const matches = matchesOnDemand(async () => 0, { client: slow, clock, log });
  runDuringTest(matches);
  const call = matchCaller(matches.serve, clock);
  const [listing, lookup] = [
    call("listMatches", {}),
    call("resolveMatch", { ...match, forwarded: { cacheOnly: true } }),
  ];
  const check = call("checkMatches", { matches: { [metadata?.annotations?.["stadion.dev/match-id"] ?? ""]: "a" } });
  await clock.advance(500);
  listed.resolve();
  expect(await world.until(check)).toMatchObject({ ended: [], missing: [], errors: [] });
  expect(await world.until(listing)).toMatchObject({ matches: [{ gameServerName: "a" }] });
  expect(await world.until(lookup)).toMatchObject({ state: "Running" });
});

test.each([undefined, 60_000])(
  "a call fails as unavailable if the cache is never filled (timeout: %s)",
  async (timeoutMs) => {
    const { client, clock } = await openMatches();
    const cutOff = withFaults(client, ({ resource }) => (resource === "gameservers" ? { type: "refuse" } : undefined));
    const matches = matchesOnDemand(async () => 0, { client: cutOff, clock, log });
    runDuringTest(matches);
    const reading = matchCaller(matches.serve, clock)("getMatch", match, { timeoutMs });
    expect(await timed(clock, reading)).toEqual({ error: expect.stringMatching(/^UNAVAILABLE/), ms: MAX_CALL_MS });
  },
);

test("a call that has timed out writes nothing later", async () => {
  const { start, allocate, faults, clock, stateOf } = await openMatches("a");
  await allocate({ matchId: "m" });
  faults.plan = ({ verb }) => (verb === "update" ? undefined : { type: "delay", until: clock.sleep(1500) });
  const ending = start.call("endMatch", { ...match, forwarded: {} }, { timeoutMs: 1000 });
  expect(await timed(clock, ending)).toEqual({ error: expect.stringMatching(/^UNAVAILABLE/), ms: 1000 });
  expect(await stateOf("a")).toBe("Allocated");
});

test("a call whose caller has left ends no match", async () => {
  const { call, allocate, stateOf } = await openMatches("a");
  await allocate({ matchId: "m" });
  await expect(call("endMatch", { ...match, forwarded: {} }, { signal: AbortSignal.abort() })).rejects.toThrow();
  expect(await stateOf("a")).toBe("Allocated");
});

test("a forwarded call is validated too", async () => {
  const { call } = await openMatches();
  await expect(call("endMatch", { gameServerName: "a", forwarded: {} })).rejects.toThrow("INVALID_REQUEST");
});

test("a caller gets no larger budget for lists by naming other callers", async () => {
  const { start, world } = await openMatches();
  const flood = Array.from({ length: 16 }, (_, serial) =>
    start.call("listMatches", { pageSize: 500, forwarded: { caller: `caller-${serial}` } }).catch(String),
  );
  expect((await world.until(Promise.all(flood))).at(-1)).toContain("OVERLOADED");
});
