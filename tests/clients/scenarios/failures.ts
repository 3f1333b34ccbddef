/** Lost responses, overload, and endpoints that are down or silent. */
import { expect } from "vitest";
import { readMatch } from "#rules/match/read.ts";
import { names } from "#tests/controller-harness/allocation.ts";
import { freePort } from "#tests/process-harness/free-port.ts";
import { arenaServer, Cluster, latencies, POLL } from "../clusters.ts";
import type { Client, Request } from "../driver.ts";
import type { Fault, FaultProxy } from "../fault-proxy.ts";
import type { Scenarios } from "../scenarios.ts";

const closedPort = async (): Promise<string> => `http://127.0.0.1:${await freePort()}`;
const BAD_GATEWAY: Fault = { status: 502, body: "<html>Bad Gateway</html>" };
const UNAVAILABLE: Fault = {
  status: 503,
  body: JSON.stringify({ code: 14, message: "down", details: [{ domain: "stadion.dev", reason: "UNAVAILABLE" }] }),
};
const overloaded = (headers = {}): Fault => ({
  status: 503,
  headers,
  body: JSON.stringify({ code: 14, message: "too many pending requests", details: [] }),
});

/** Leaves the client with `count` idle connections to a new endpoint. */
async function openConnections(client: Client, endpoint: FaultProxy, count: number): Promise<void> {
  const gate = Promise.withResolvers<void>();
  endpoint.gate = gate.promise;
  const calls = names(count).map(() => client.allocate({ dryRun: true }));
  await expect.poll(() => endpoint.posts.length, POLL).toBe(count);
  gate.resolve();
  await Promise.all(calls);
}

export const FAILURES: Scenarios = {
  async "a player returns to a match whose cluster failed briefly, and a backfill does not wait for it"(open) {
    const lists = { players: { capacity: 4n, values: ["ben"] } };
    const server = arenaServer("home", { state: "Allocated", lists });
    const labels = { ...server.metadata.labels, match: "m", "agones.dev/sdk-name": "home" };
    const cluster = await Cluster.open({ ...server, metadata: { ...server.metadata, labels } });
    // It answers no lookup, which would keep the call there.
    const home = await cluster.endpoint();
    home.lookupFaults.push(...Array<Fault>(20).fill({ status: 404, body: "{}" }));
    const url = [home.url, await (await Cluster.open("other")).serve()];
    const join = (selector: object): Request => ({
      selectors: [{ gameServerState: "Allocated", ...selector }],
      seats: { players: ["ana"] },
    });
    const byFriend = { lists: { players: { containsValue: "ben" } } };
    const byMap = { lists: { maps: { containsValue: "dunes" } } };
    for (const named of [
      byFriend,
      { matchLabels: { match: "m" } },
      { matchLabels: { "agones.dev/sdk-name": "home" } },
    ]) {
      const client = await open({ url, timeoutMs: 60_000 });
      home.faults.push(UNAVAILABLE, UNAVAILABLE);
      await expect(client.allocate(join(byMap))).rejects.toMatchObject({ kind: "NoServer" });
      expect(home.faults).toHaveLength(1);
      expect(await client.allocate(join(named))).toMatchObject({ name: "home" });
    }
  },

  async "a lost response is recovered in the same cluster, and takes one server"(open) {
    const [cluster, other] = [await Cluster.open("a", "b", "c", "d"), await (await Cluster.open("far")).endpoint()];
    const endpoint = await cluster.endpoint();
    const client = await open({ url: [endpoint.url, other.url] });
    const cut: Fault = { status: 200, body: '{"gameServerName": "a", "addr' };
    for (const [earlier, fault] of (["lost", BAD_GATEWAY, cut] as const).entries()) {
      endpoint.faults.push(fault);
      expect(await client.allocate()).toMatchObject({ endpoint: endpoint.url, replayed: fault === "lost" });
      expect(await cluster.allocated()).toHaveLength(earlier + 1);
    }
    expect(other.posts).toEqual([]);
  },

  async "another replica returns the server whose responses were lost, and confirms it"(open) {
    const cluster = await Cluster.open("a", "b");
    const [first, second] = [await cluster.endpoint(), await cluster.endpoint()];
    first.always = "lost";
    const client = await open({ url: [first.url, second.url], sameCluster: true });
    const result = await client.allocate({ world: "w", claimTimeoutSeconds: 60 });
    expect(result).toMatchObject({ endpoint: second.url, replayed: true });
    expect(await cluster.allocated()).toEqual([result.name]);
    first.always = undefined;
    second.close();
    await result.confirm();
    expect(readMatch(await cluster.get(result.name)).pendingClaim).toBeUndefined();
  },

  async "the outcome is unknown when no response ever arrives, and a repeat of the call finds the server"(open) {
    const cluster = await Cluster.open("a", "b");
    const endpoint = await cluster.endpoint();
    const client = await open({ url: endpoint.url });
    await client.allocate({ dryRun: true });
    endpoint.always = "lost";
    await expect(client.allocate({ matchId: "m", timeoutMs: 600 })).rejects.toMatchObject({ kind: "OutcomeUnknown" });
    endpoint.always = undefined;
    expect([(await client.allocate({ matchId: "m" })).name]).toEqual(await cluster.allocated());
  },

  async "a later refusal settles an unknown outcome only if the allocator looked for the key"(open) {
    const endpoint = await (await Cluster.open(arenaServer("busy", { state: "Allocated" }))).endpoint();
    const client = await open({ url: endpoint.url });
    endpoint.faults.push("dropped");
    await expect(client.allocate()).rejects.toMatchObject({ kind: "NoServer" });
    endpoint.faults.push("dropped", overloaded({ "retry-after": "60" }));
    await expect(client.allocate()).rejects.toMatchObject({ kind: "OutcomeUnknown" });
  },

  async "a request to Agones is not repeated anywhere after an unknown outcome, but it is after contention"(open) {
    const [cluster, other] = [await Cluster.open("a", "b"), await (await Cluster.open("far")).endpoint()];
    const agones = await cluster.endpoint({ isAgones: true });
    for (const fault of ["lost", BAD_GATEWAY] as const) {
      agones.faults.push(fault);
      const client = await open({ url: [agones.url, other.url] });
      await expect(client.allocate()).rejects.toMatchObject({ kind: "OutcomeUnknown" });
    }
    expect([agones.posts.length, other.posts.length]).toEqual([2, 0]);
    agones.faults.push({ status: 409, body: '{"code": 10, "message": "too many concurrent requests"}' });
    await (await open({ url: agones.url })).allocate();
    expect(await cluster.allocated()).toEqual(["a", "b"]);
  },

  async "stale connections cost no request, even with Agones"(open) {
    for (const isAgones of [false, true]) {
      const cluster = await Cluster.open("a", "b", "c", "d");
      const endpoint = await cluster.endpoint({ isAgones });
      const client = await open({ url: [endpoint.url, await closedPort()] });
      await Promise.all([client.allocate(), client.allocate(), client.allocate()]);
      endpoint.forgetConnections();
      await client.allocate();
      expect(endpoint.posts).toHaveLength(4);
    }
  },

  async "an unreachable endpoint is skipped, and alone it is reported as unavailable"(open) {
    const [down, url] = [await closedPort(), await (await Cluster.open("a")).serve()];
    const client = await open({ url: [down, url], timeoutMs: 600_000 });
    expect(await client.allocate()).toMatchObject({ endpoint: url });
    await expect(client.allocate()).rejects.toMatchObject({ kind: "NoServer" });
    await expect((await open({ url: down, timeoutMs: 400 })).allocate()).rejects.toMatchObject({
      kind: "Unavailable",
      message: expect.stringContaining(down),
    });
  },

  async "a fleet is not called unknown while a cluster that may have it is unreachable"(open) {
    const url = [await closedPort(), await (await Cluster.open("a")).serve()];
    const client = await open({ url, timeoutMs: 600 });
    await expect(client.allocate({ fleet: "elsewhere" })).rejects.toMatchObject({ kind: "Unavailable" });
  },

  async "a call with very little time does not send other calls to the next cluster"(open) {
    const near = await (await Cluster.open("a")).endpoint({ isSilent: true });
    const client = await open({ url: [near.url, await (await Cluster.open("far-1", "far-2")).serve()] });
    await Promise.allSettled([client.allocate({ timeoutMs: 450 })]);
    near.isSilent = false;
    expect(await client.allocate()).toMatchObject({ endpoint: near.url });
  },

  async "a world never moves to another cluster"(open) {
    const other = await (await Cluster.open("a")).endpoint();
    const client = await open({ url: [await closedPort(), other.url] });
    await expect(client.allocate({ world: "w", timeoutMs: 400 })).rejects.toMatchObject({ kind: "Unavailable" });
    expect(other.posts).toEqual([]);
  },

  async "overload is retried with the same key, or reported if the pause would pass the deadline"(open) {
    const endpoint = await (await Cluster.open("a")).endpoint();
    const client = await open({ url: endpoint.url });
    endpoint.faults.push(overloaded({ "retry-after": "60" }));
    await expect(client.allocate()).rejects.toMatchObject({ kind: "Overloaded" });
    endpoint.faults.push(overloaded(), { status: 429, body: "rate limit" });
    await client.allocate();
    expect(endpoint.posts).toHaveLength(4);
    expect(new Set(endpoint.posts.slice(1).map(({ body }) => body.idempotencyKey)).size).toBe(1);
  },

  async "a call can be cancelled during a pause, and while an endpoint is silent"(open) {
    const cluster = await Cluster.open("a");
    const [busy, silent] = [await cluster.endpoint(), await cluster.endpoint({ isSilent: true })];
    busy.always = overloaded({ "retry-after": "500" });
    for (const endpoint of [busy, silent]) {
      const call = (await open({ url: endpoint.url, timeoutMs: 600_000 })).allocate();
      const cancelled = expect(call).rejects.toMatchObject({ kind: "Cancelled" });
      await expect.poll(() => (endpoint === busy ? busy.posts.length : silent.connections), POLL).toBe(1);
      await call.cancel();
      await cancelled;
    }
  },

  async "a redirect is not followed"(open) {
    const cluster = await Cluster.open("a");
    const [endpoint, target] = [await cluster.endpoint(), await cluster.endpoint()];
    endpoint.always = { status: 307, body: "", headers: { location: `${target.url}/gameserverallocation` } };
    await expect((await open({ url: endpoint.url })).allocate()).rejects.toMatchObject({ kind: "InvalidRequest" });
    expect(target.connections).toBe(0);
  },
};

export const SLOW_FAILURES: Scenarios = {
  async "a silent endpoint leaves time for the next, is avoided, and is used again once it recovers"(open) {
    const [near, far] = [await Cluster.open(...names(9)), await Cluster.open(...names(9))];
    const [first, second] = [await near.endpoint(), await far.endpoint()];
    const client = await open({ url: [first.url, second.url], timeoutMs: 2000 });
    await client.allocate();
    first.isSilent = true;
    for (const _ of [1, 2, 3])
      expect(await client.allocate({ waitSeconds: 30, timeoutMs: 2000 })).toMatchObject({ endpoint: second.url });
    expect(first.posts).toHaveLength(2);
    first.isSilent = false;
    await expect
      .poll(async () => (await client.allocate({ dryRun: true })).endpoint, { ...POLL, interval: 200 })
      .toBe(first.url);
  },

  async "a slow endpoint that serves other calls keeps its connections and its place"(open) {
    const near = await (await Cluster.open("a", "b")).endpoint();
    const client = await open({ url: [near.url, await (await Cluster.open("far-1", "far-2")).serve()] });
    await openConnections(client, near, 4);
    const { connections, openConnections: before } = near;
    near.faults.push("unanswered");
    let hasTimedOut = false;
    const slow = client.allocate().finally(() => {
      hasTimedOut = true;
    });
    await expect.poll(() => near.faults, POLL).toEqual([]);
    const endpoints = new Set<string>();
    const callAgain = async (): Promise<boolean> => {
      const isLast = hasTimedOut;
      endpoints.add((await client.allocate({ matchId: "other" })).endpoint);
      return isLast;
    };
    await expect.poll(callAgain, { ...POLL, interval: 50 }).toBe(true);
    expect((await slow).name).toMatch(/^far/);
    expect([near.connections, near.openConnections, [...endpoints]]).toEqual([connections, before - 1, [near.url]]);
  },

  async "an endpoint that goes dark just after it served another call is left at the first timeout"(open) {
    const near = await (await Cluster.open("a", "b")).endpoint();
    const client = await open({ url: [near.url, await (await Cluster.open("far-1", "far-2")).serve()] });
    await openConnections(client, near, 4);
    near.faults.push("unanswered");
    const first = client.allocate();
    await expect.poll(() => near.faults, POLL).toEqual([]);
    expect(await client.allocate()).toMatchObject({ endpoint: near.url });
    near.isSilent = true;
    await first;
    await expect.poll(() => near.openConnections, POLL).toBe(0);
    expect((await client.allocate()).name).toMatch(/^far/);
    expect(near.posts).toHaveLength(6);
  },

  async "a silent Agones is skipped before anything is sent to it"(open) {
    const agones = await (await Cluster.open("a", "b")).endpoint({ isAgones: true });
    const client = await open({ url: [agones.url, await (await Cluster.open("far")).serve()], timeoutMs: 2000 });
    await client.allocate();
    agones.isSilent = true;
    expect(await client.allocate()).toMatchObject({ name: "far" });
    expect(agones.posts).toHaveLength(1);
  },

  async "the only endpoint gets a repeat on a new connection when a response never comes"(open) {
    const cluster = await Cluster.open("a", "b");
    const endpoint = await cluster.endpoint();
    endpoint.faults.push("unanswered");
    const result = await (await open({ url: endpoint.url, timeoutMs: 2400 })).allocate();
    expect([result.replayed, await cluster.allocated()]).toEqual([true, [result.name]]);
  },

  async "a key that is stuck in a dark region is replaced, so the players go elsewhere"(open) {
    const [front, eu, us] = [await Cluster.open(), await Cluster.open("eu-1"), await Cluster.open("us-1")];
    await front.forwardTo({ eu, us });
    const endpoint = await front.endpoint();
    eu.isHanging = true;
    // Even the second round must leave time for a new key.
    endpoint.faults.push(overloaded());
    const client = await open({ url: endpoint.url });
    expect(
      await client.allocate({ matchId: "m", latencies: latencies(10, 90), waitSeconds: 30, timeoutMs: 6000 }),
    ).toMatchObject({
      region: "us",
    });
  },

  async "a multi-cluster call waits at the first allocator that finds no server, also if a region is down"(open) {
    const [front, eu] = [await Cluster.open(), await Cluster.open()];
    await front.forwardTo({ eu, us: new URL(await closedPort()).host });
    const [first, second] = [await front.endpoint(), await front.endpoint()];
    const client = await open({ url: [first.url, second.url] });
    const call = client.allocate({ latencies: latencies(10, 90), waitSeconds: 30, timeoutMs: 60_000 });
    await expect.poll(() => first.posts.length, POLL).toBe(2);
    await eu.add("eu-1");
    expect(await call).toMatchObject({ name: "eu-1" });
    expect([first.posts.map(({ body }) => body.waitSeconds), second.posts]).toEqual([[undefined, 8], []]);
  },

  async "Retry-After is followed"(open) {
    const endpoint = await (await Cluster.open("a")).endpoint();
    endpoint.faults.push(overloaded({ "retry-after": "1" }));
    await (await open({ url: endpoint.url })).allocate();
    expect(endpoint.posts[1]!.at - endpoint.posts[0]!.at).toBeGreaterThan(990);
  },

  async "the retry budget limits the load on a failing allocator"(open) {
    const endpoint = await (await Cluster.open()).endpoint();
    endpoint.always = overloaded();
    const client = await open({ url: endpoint.url, timeoutMs: 600_000 });
    const started = performance.now();
    const calls = names(60).map(() => client.allocate());
    const ended = Promise.allSettled(calls);
    await expect.poll(() => endpoint.posts.length, POLL).toBeGreaterThan(180);
    expect(endpoint.posts.length).toBeLessThanOrEqual(60 + 100 + (performance.now() - started) / 100);
    await Promise.all(calls.map((call) => call.cancel()));
    await ended;
  },
};
