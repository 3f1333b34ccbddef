/** Finding, listing, confirming and ending matches, from any process. */
import { expect } from "vitest";
import { readMatch } from "#rules/match/read.ts";
import { names } from "#tests/controller-harness/allocation.ts";
import { freePort } from "#tests/process-harness/free-port.ts";
import { arenaServer, Cluster, POLL } from "../clusters.ts";
import type { Client } from "../driver.ts";
import { success } from "../fault-proxy.ts";
import type { Scenarios } from "../scenarios.ts";

const match = { fleet: "arena", matchId: "m" };
const CLAIM = { claimTimeoutSeconds: 60 };
const NOT_FOUND = { kind: "MatchNotFound", reason: "MATCH_NOT_FOUND" };
const BRIEFLY = { timeoutMs: 600 };

export const MATCH_CALLS: Scenarios = {
  async "another process confirms, finds and ends a match by its ID"(open) {
    const cluster = await Cluster.open(
      arenaServer("a", { counters: { gold: { count: 2n, capacity: 2n ** 63n - 1n } } }),
    );
    const url = await cluster.serve();
    const request = { ...match, ...CLAIM, labels: { mode: "duel" }, seats: { players: ["p"] } };
    const { matchUid } = await (await open({ url })).allocate(request);
    const other = await open({ url });
    await other.confirm(match);
    expect(readMatch(await cluster.get("a")).pendingClaim).toBeUndefined();
    expect(await other.getMatch(match)).toMatchObject({
      ...match,
      state: "Running",
      name: "a",
      namespace: "default",
      matchUid,
      hostPort: "10.0.0.1:7000",
      endpoint: url,
      labels: { mode: "duel" },
      annotations: { match: "m" },
      counters: { gold: { count: "2", capacity: "9223372036854775807" } },
      lists: { players: { values: ["p"], count: 1, capacity: 4 } },
      shared: false,
      startedAt: expect.stringMatching(/^\d{4}-/),
    });
    expect([await other.endMatch(match), await other.endMatch(match)]).toEqual(["Ended", "AlreadyEnded"]);
    await expect
      .poll(() => other.getMatch(match), POLL)
      .toMatchObject({ state: "Ended", endReason: "MatchEnded", hostPort: "" });
    await expect(other.confirm(match)).rejects.toMatchObject({ kind: "ServerEnded" });
    const unknown = { matchId: "other" };
    await expect(other.getMatch(unknown)).rejects.toMatchObject(NOT_FOUND);
    await expect(other.confirm(unknown)).rejects.toMatchObject(NOT_FOUND);
    expect(await other.endMatch(unknown)).toBe("NotFound");
  },

  async "a wait for the stop follows one match, and never takes an unknown result for a clean one"(open) {
    const endpoint = await (await Cluster.open("a")).endpoint();
    const client = await open({ url: endpoint.url });
    const stored = await client.allocate(match);
    const names = { ...match, gameServerName: "a", matchUid: stored.matchUid };
    const end = { ...names, state: "Ended", outcome: "Completed", endReason: "Completed", endCause: "Completed" };
    const stopping = success({ ...end, stopResult: "Stopping" });
    const killed = { stopResult: "Failed", stopFailure: "Killed", stopExitCode: 137, endedAtExact: true };
    endpoint.faults.push(success({ ...names, state: "Running" }), stopping, success({ ...end, ...killed }));
    expect(await client.waitForStop(match)).toMatchObject({ outcome: "Completed", ...killed });
    expect(endpoint.posts.at(-1)?.body).toMatchObject(names);
    endpoint.faults.push(success({ ...end, stopResult: "Unknown" }));
    expect(await client.waitForStop(stored)).toMatchObject({ outcome: "Completed", stopResult: "Unknown" });

    const forgotten = { name: "gone", matchUid: "uid/1" };
    endpoint.faults.push(success({ ...end, gameServerName: "gone", matchUid: "uid/1", stopResult: "Stopping" }));
    expect(await client.waitForStop(match)).toMatchObject({
      ...forgotten,
      outcome: "Completed",
      stopResult: "Unknown",
    });
    expect(await client.waitForStop(forgotten)).toMatchObject({
      ...forgotten,
      outcome: "Unknown",
      stopResult: "Unknown",
    });
    await expect(client.waitForStop({ matchId: "other" })).rejects.toMatchObject(NOT_FOUND);
    const call = client.waitForStop(stored);
    await Promise.all([expect(call).rejects.toMatchObject({ kind: "Cancelled" }), call.cancel()]);
  },

  async "a stored result names its own match, also without an ID, and never that match's replacement"(open) {
    const cluster = await Cluster.open("a", "b", "c");
    const url = await cluster.serve();
    const [client, other] = [await open({ url }), await open({ url, namespace: "other" })];
    const plain = await client.allocate(CLAIM);
    await other.confirm(plain);
    expect(readMatch(await cluster.get(plain.name)).pendingClaim).toBeUndefined();
    expect(await other.endMatch(await other.getMatch(plain))).toBe("Ended");
    const lost = await client.allocate(match);
    expect(lost).toMatchObject({ ...match, namespace: "default", world: "", loaded: false });
    const { name } = await client.allocate({ ...match, replaces: lost.name });
    expect([await other.endMatch(lost), await other.endMatch(lost)]).toEqual(["Ended", "AlreadyEnded"]);
    expect(await cluster.allocated()).toEqual([name]);
  },

  async "a world's result that has lost its matchUid, as in another language, ends no session"(open) {
    const cluster = await Cluster.open("a");
    const client = await open({ url: await cluster.serve() });
    const { name, world, endpoint } = await client.allocate({ world: "castle" });
    await expect(client.endMatch({ name, world, endpoint })).rejects.toMatchObject({
      kind: "InvalidRequest",
      message: expect.stringContaining("another language"),
    });
    expect(await client.endMatch({ name, world })).toBe("Ended");
  },

  async "a confirmation that was not delivered never reports success"(open) {
    const cluster = await Cluster.open("a");
    const endpoint = await cluster.endpoint();
    const client = await open({ url: endpoint.url });
    const result = await client.allocate({ ...match, ...CLAIM });
    for (const version of [{ lacks: ["matches"] }, { isAgones: true }]) {
      const older = await cluster.endpoint(version);
      await expect((await open({ url: older.url })).confirm(result)).rejects.toMatchObject({
        kind: "InvalidRequest",
        reason: "UNSUPPORTED",
      });
      expect(older.posts).toEqual([]);
    }
    for (const vague of [{}, { fleet: "arena" }, { name: "a" }])
      await expect(client.confirm(vague)).rejects.toMatchObject({ kind: "InvalidRequest" });
    endpoint.always = { status: 200, body: "{}", headers: { "stadion-features": "matches" } };
    await expect(client.confirm(match, BRIEFLY)).rejects.toMatchObject({ kind: "OutcomeUnknown" });
    expect(readMatch(await cluster.get("a")).pendingClaim).toBeDefined();
  },

  async "match calls are repeated after lost responses and overload, at any replica, and can be cancelled"(open) {
    const cluster = await Cluster.open("a");
    const [first, second] = [await cluster.endpoint(), await cluster.endpoint()];
    const client = await open({ url: [`${first.url}/gameserverallocation`, second.url], sameCluster: true });
    await client.allocate({ ...match, ...CLAIM });
    await expect(client.getMatch({ matchId: "other" })).rejects.toMatchObject(NOT_FOUND);
    expect(second.posts).toEqual([]);
    first.always = "lost";
    second.faults.push({ status: 429, body: "rate limit" }, "dropped");
    await client.confirm(match);
    expect(await client.endMatch(match)).toMatch(/Ended$/);
    second.always = "lost";
    await expect(client.getMatch(match, BRIEFLY)).rejects.toMatchObject({ kind: "Unavailable" });
    await expect(client.endMatch(match, BRIEFLY)).rejects.toMatchObject({ kind: "OutcomeUnknown" });
    const call = client.getMatch(match, { timeoutMs: 600_000 });
    await Promise.all([expect(call).rejects.toMatchObject({ kind: "Cancelled" }), call.cancel()]);
  },

  async "a result does not confirm the rematch that has its ID and its server"(open) {
    const cluster = await Cluster.open("a");
    const client = await open({ url: await cluster.serve() });
    const first = await client.allocate({ ...match, ...CLAIM });
    await cluster.finish("a");
    await expect.poll(() => client.getMatch(first), POLL).toMatchObject({ state: "Ended" });
    const rematch = await client.allocate({ ...match, ...CLAIM, waitSeconds: 10 });
    await expect(first.confirm()).rejects.toMatchObject({ kind: "ServerEnded" });
    expect(readMatch(await cluster.get("a")).pendingClaim).toBeDefined();
    await rematch.confirm();
    expect(readMatch(await cluster.get("a")).pendingClaim).toBeUndefined();
  },

  async "a result confirms by its key at an allocator without the match service"(open) {
    const cluster = await Cluster.open("a");
    const endpoint = await cluster.endpoint({ lacks: ["matches"] });
    await (await (await open({ url: endpoint.url })).allocate({ ...match, ...CLAIM })).confirm();
    expect(endpoint.posts.at(-1)?.body).toMatchObject({ confirm: true });
    expect(readMatch(await cluster.get("a")).pendingClaim).toBeUndefined();
  },

  async "an empty region is no region in a call that names a match"(open) {
    const [eu, us] = [await Cluster.open(), await Cluster.open("a")];
    const client = await open({ url: [await eu.serve(), await us.serve()] });
    const { region } = await client.allocate({ ...match, ...CLAIM });
    const named = { ...match, region };
    expect(region).toBe("");
    await client.confirm(named);
    expect(await client.getMatch(named)).toMatchObject({ name: "a" });
    expect(await client.joinMatch(named, { players: ["ana"] })).toMatchObject({ name: "a" });
    expect(await client.endMatch(named)).toBe("Ended");
  },

  async "a token confirms, but reads and ends only with those permissions"(open) {
    const cluster = await Cluster.open("a");
    const { token, tokens } = await cluster.acceptToken();
    const client = await open({ url: await cluster.serve({ tokens }), token });
    await client.confirm(await client.allocate(match));
    const denied = { kind: "NotAuthorized", reason: "PERMISSION_DENIED" };
    await expect(client.getMatch(match)).rejects.toMatchObject(denied);
    await expect(client.endMatch(match)).rejects.toMatchObject(denied);
    expect(await client.listMatches()).toMatchObject({ matches: [], error: denied });
  },

  async "a read-only token finds matches, and can do nothing else"(open) {
    const cluster = await Cluster.open("a", "b");
    await (await open({ url: await cluster.serve() })).allocate(match);
    const { token, tokens } = await cluster.acceptToken("read-only");
    const client = await open({ url: await cluster.serve({ tokens }), token });
    expect(await client.getMatch(match)).toMatchObject({ state: "Running" });
    const calls = [client.allocate(), client.allocate({ dryRun: true }), client.confirm(match), client.endMatch(match)];
    await Promise.all(calls.map((call) => expect(call).rejects.toMatchObject({ reason: "PERMISSION_DENIED" })));
  },

  async "a server with several matches is not ended, but a world is"(open) {
    const client = await open({ url: await (await Cluster.open("a", "b")).serve() });
    await client.allocate(match);
    await client.allocate({ matchId: "guest", selectors: [{ gameServerState: "Allocated" }] });
    await expect(client.endMatch(match)).rejects.toMatchObject({ kind: "InvalidRequest", reason: "SERVER_SHARED" });
    const world = await client.allocate({ world: "w" });
    expect(await client.getMatch({ world: "w" })).toMatchObject({ name: world.name, world: "w" });
    expect(await client.endMatch(world)).toBe("Ended");
  },

  async "a list is filtered, follows its pages, and has seats only if asked"(open) {
    const endpoint = await (await Cluster.open(...names(6))).endpoint();
    const client = await open({ url: endpoint.url });
    expect(await client.listMatches()).toEqual({ matches: [] });
    for (const matchId of names(6))
      await client.allocate({
        matchId,
        labels: { mode: matchId === names(6)[0] ? "solo" : "duel" },
        seats: { players: ["p"] },
      });
    await expect.poll(async () => (await client.listMatches()).matches, POLL).toHaveLength(6);
    const before = endpoint.posts.length;
    const { matches, error } = await client.listMatches({ fleet: "arena", labels: { mode: "duel" }, pageSize: 2 });
    expect([matches.map(({ matchId }) => matchId).sort(), error]).toEqual([names(6).slice(1), undefined]);
    expect(endpoint.posts.length - before).toBe(3);
    expect(matches[0]?.lists).toEqual({ players: { values: [], count: 1, capacity: 4 } });
    expect((await client.listMatches({ includeValues: true })).matches[0]?.lists.players?.values).toEqual(["p"]);
    expect(await client.listMatches({ fleet: "other" })).toEqual({ matches: [] });
  },

  async "with separate clusters, a match is found in any, and its ID confirms the current server and ends all"(open) {
    const [near, far] = [await Cluster.open("near"), await Cluster.open("far")];
    const url = [await near.serve(), await far.serve()];
    const client = await open({ url });
    await client.allocate({ ...match, ...CLAIM });
    await client.allocate({ ...match, ...CLAIM, replaces: "near" });
    const other = await open({ url });
    expect(await other.getMatch(match)).toMatchObject({ name: "far", endpoint: url[1] });
    await other.confirm(match);
    expect([readMatch(await near.get("near")).pendingClaim, readMatch(await far.get("far")).pendingClaim]).toEqual([
      expect.anything(),
      undefined,
    ]);
    await expect(other.endMatch({ matchId: "m" })).rejects.toMatchObject({ kind: "InvalidRequest" });
    expect(await other.endMatch(match)).toBe("Ended");
    expect([await near.allocated(), await far.allocated()]).toEqual([[], []]);
    await expect(other.getMatch({ matchId: "other" })).rejects.toMatchObject(NOT_FOUND);
  },

  async "an unreachable cluster hides no other's matches, and its own are not called unknown"(open) {
    const [down, url] = [`http://127.0.0.1:${await freePort()}`, await (await Cluster.open("a")).serve()];
    const client = await open({ url: [down, url], timeoutMs: 600_000 });
    const result = await client.allocate(match);
    expect(await client.getMatch(match)).toMatchObject({ name: "a" });
    await expect
      .poll(() => client.listMatches(), POLL)
      .toMatchObject({ matches: [{ name: "a" }], error: { kind: "Unavailable" } });
    await expect(client.getMatch({ matchId: "other" }, BRIEFLY)).rejects.toMatchObject({ kind: "Unavailable" });
    await expect(client.endMatch({ ...match, matchId: "other" }, BRIEFLY)).rejects.toMatchObject({
      kind: "Unavailable",
    });
    expect([await client.endMatch(result), await client.endMatch(result)]).toEqual(["Ended", "AlreadyEnded"]);
  },

  async "clusters that forward to each other list a match once, and say if a region is missing"(open) {
    const [eu, us] = [await Cluster.open("eu-1"), await Cluster.open("us-1")];
    await eu.forwardTo({ eu, us, asia: `127.0.0.1:${await freePort()}` });
    const client = await open({ url: [await eu.serve(), await us.serve()] });
    await client.confirm(await client.allocate({ ...match, ...CLAIM, region: "us" }));
    await expect
      .poll(() => client.listMatches(), POLL)
      .toMatchObject({
        matches: [{ name: "us-1", region: "us" }],
        error: { kind: "Unavailable", message: expect.stringContaining("asia") },
      });
    await expect(client.getMatch({ ...match, region: "eu" })).rejects.toMatchObject(NOT_FOUND);
  },
};

export const SLOW_MATCH_CALLS: Scenarios = {
  async "a gateway's own HTTP 200 is not taken for the result of a match call"(open) {
    const cluster = await Cluster.open("a");
    const result = await (await open({ url: await cluster.serve() })).allocate(match);
    const name = { name: result.name, matchUid: result.matchUid };
    const party = { players: ["ana"] };
    // Each body has a field that another call's response has.
    const cases: [body: object, call: (client: Client) => Promise<unknown>, kind: string][] = [
      [{ result: "ok" }, (client) => client.joinMatch(name, party, BRIEFLY), "OutcomeUnknown"],
      [{ state: "Running" }, (client) => client.joinMatch(name, party, BRIEFLY), "OutcomeUnknown"],
      [{ result: "ok" }, (client) => client.confirm(name, BRIEFLY), "OutcomeUnknown"],
      [{ result: "ok" }, (client) => client.endMatch(name, BRIEFLY), "OutcomeUnknown"],
      [{ matches: [] }, (client) => client.endMatch(name, BRIEFLY), "OutcomeUnknown"],
      [{ result: "ok" }, (client) => client.getMatch(name, BRIEFLY), "Unavailable"],
      [{ result: "ok" }, (client) => client.listMatchesPage(BRIEFLY), "Unavailable"],
    ];
    for (const [body, call, kind] of cases) {
      const gateway = await cluster.endpoint();
      const client = await open({ url: gateway.url });
      await client.getMatch(name);
      gateway.always = success(body);
      expect.soft(await call(client).catch((error) => error), `${call}`).toMatchObject({ kind });
    }
  },
};
