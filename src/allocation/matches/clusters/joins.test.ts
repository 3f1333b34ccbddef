/**
 * `JoinMatch` and the filter `freeSeats` in clusters that reach each other over gRPC.
 * @module-tag extra
 */
import { expect, onTestFinished, test } from "vitest";
import { aborted } from "#runtime/runnable.ts";
import { openLinkedClusters as open } from "#tests/controller-harness/linked-clusters.ts";
import { editServer, LOADED } from "#tests/controller-harness/matches.ts";
import { CutProxy } from "#tests/process-harness/cut-proxy.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import type { ServeMatches } from "../service.ts";

const match = { fleet: "arena", matchId: "m-1" };
const ANA = { players: ["ana"] };

/** `intercept` can take the place of `asia`'s match service for a call. Its peers may only allocate there. */
async function openWith(intercept: (...all: Parameters<ServeMatches>) => Promise<never> | undefined) {
  const opened: Awaited<ReturnType<typeof open>> = await open({
    matches: (...all) => intercept(...all) ?? opened.asia.matches(...all),
    clientPermissions: undefined,
  });
  const seatedOn = async (name: string) =>
    (await (name.endsWith("asia") ? opened.asia : opened.us).get(name)).status?.lists?.players?.values ?? [];
  return { ...opened, seatedOn };
}

test("a match in another region is joined by every name, with only the right to allocate there", async () => {
  const { call, asia, us, seatedOn } = await openWith(() => undefined);
  const { gameServerName, metadata } = await asia.allocate({ matchId: "m-1" });
  const result = { gameServerName, matchUid: metadata?.annotations?.["stadion.dev/match-id"] };
  const world = await asia.allocate({ exclusiveKey: "castle", matchId: "visit" });
  for (const [at, name] of [match, { matchId: "m-1" }, result, { ...result, region: "asia" }].entries())
    expect(await call("joinMatch", { ...name, players: [`${at}`] })).toMatchObject({ ...result, region: "asia" });
  for (const [at, name] of [{ world: "castle" }, { matchId: "visit" }].entries())
    await call("joinMatch", { ...name, players: [`${at}`] });
  expect([await seatedOn(gameServerName), await seatedOn(world.gameServerName)]).toEqual([[..."0123"], [..."01"]]);
  expect(us.asked.map(({ method }) => method)).not.toContain("joinMatch");
  await expect(call("joinMatch", { ...match, players: [..."abcde"] })).rejects.toThrow(/^MATCH_FULL: .* 4 of 8/);
  await expect(call("joinMatch", { ...match, ...ANA, list: "crew" })).rejects.toThrow(/^INVALID_REQUEST: .*"crew"/);
  await expect(call("joinMatch", { matchId: "m-2", ...ANA })).rejects.toThrow("MATCH_NOT_FOUND");
  // Its own cluster has no policy for that region.
  await asia.call("joinMatch", { ...result, region: "asia", ...ANA });
  await asia.call("endMatch", match);
  await expect(call("joinMatch", { ...match, ...ANA })).rejects.toThrow("SERVER_ENDED");
});

test("an ID leads to its replacement in another region, even if the lost server's cluster was not told", {
  tags: "main",
}, async () => {
  const { call, us, asia, seatedOn } = await openWith(() => undefined);
  const lost = await us.allocate({ matchId: "m-1" });
  const { gameServerName } = await asia.allocate({ matchId: "m-1", excludeServers: [lost.gameServerName] });
  expect(await call("joinMatch", { ...match, ...ANA })).toMatchObject({ gameServerName });
  expect(await seatedOn(lost.gameServerName)).toEqual([]);
});

test("a region that is down refuses only the matches that it may have", async () => {
  const { call, us, asia } = await open();
  await us.allocate({ matchId: "m-1" });
  await asia.allocate({ matchId: "m-2" });
  await asia.service.close(0);
  expect(await call("joinMatch", { ...match, ...ANA })).toMatchObject({ region: "us" });
  await us.call("endMatch", match);
  for (const name of [match, { matchId: "m-2" }, { matchId: "m-2", region: "asia" }, { world: "castle" }])
    await expect(call("joinMatch", { ...name, ...ANA })).rejects.toThrow(/^UNAVAILABLE: cluster "asia"/);
});

test("a join whose response is lost is not reported as refused", async () => {
  const caller = new AbortController();
  const { call, asia, seatedOn } = await openWith((method, request, own) =>
    method === "joinMatch" && !caller.signal.aborted
      ? asia.matches(method, request as never, own).then(async () => {
          caller.abort();
          await aborted(own.signal);
          throw own.signal.reason;
        })
      : undefined,
  );
  const { gameServerName } = await asia.allocate({ matchId: "m-1" });
  await expect(call("joinMatch", { ...match, ...ANA }, { signal: caller.signal })).rejects.toThrow("OUTCOME_UNKNOWN");
  await call("joinMatch", { ...match, ...ANA });
  expect(await seatedOn(gameServerName)).toEqual(["ana"]);
});

test("a join is not sent again after its connection is cut, since a refusal would hide its seats", async () => {
  let proxy: CutProxy | undefined;
  onTestFinished(() => proxy?.[Symbol.asyncDispose]());
  let joins = 0;
  const matches: ServeMatches = async (method, request, own) => {
    const reply = await asia.matches(method, request, own);
    if (method === "joinMatch" && ++joins === 1) {
      proxy?.cut();
      proxy?.restore();
    }
    return reply;
  };
  const { call, asia } = await open({ matches }, async (port) => {
    proxy = await CutProxy.open(port);
    return proxy.port;
  });
  const { gameServerName } = await asia.allocate({ matchId: "m-1" });
  await expect(call("joinMatch", { ...match, ...ANA })).rejects.toThrow("OUTCOME_UNKNOWN");
  expect(joins).toBe(1);
  expect((await asia.get(gameServerName)).status?.lists?.players?.values).toEqual(["ana"]);
  expect(await call("joinMatch", { ...match, ...ANA })).toMatchObject({ gameServerName });
});

test("a load in another region is waited for", async () => {
  const arrival = Promise.withResolvers<void>();
  const { call, asia } = await openWith((method) => void (method === "joinMatch" && arrival.resolve()));
  const allocating = asia.allocate({ matchId: "m-1", loadSeconds: 60 });
  const { gameServerName } = await eventually(() => asia.call("getMatch", match), { every: 5 });
  const joining = call("joinMatch", { ...match, ...ANA });
  await arrival.promise;
  await editServer(asia.client, gameServerName, {}, LOADED);
  expect(await Promise.all([joining, allocating])).toMatchObject([{ address: "10.0.0.1" }, { loaded: true }]);
});
