/** A cluster that is dead or distant affects only its own matches. */
import { setTimeout as sleep } from "node:timers/promises";
import { expect } from "vitest";
import { ALLOCATIONKEYS } from "#api/allocation/coordination.ts";
import { readMatch } from "#rules/match/read.ts";
import { editServer } from "#tests/controller-harness/matches.ts";
import { freePort } from "#tests/process-harness/free-port.ts";
import { Cluster, POLL } from "../clusters.ts";
import type { Request } from "../driver.ts";
import type { Scenarios } from "../scenarios.ts";

const match = { fleet: "arena", matchId: "m" };
const CLAIMED = { ...match, claimTimeoutSeconds: 60 };
const REJOIN: Request = { fleet: "arena", selectors: [{ gameServerState: "Allocated", matchLabels: { match: "m" } }] };
const GUEST: Request = { fleet: "arena", matchId: "guest", selectors: [{ gameServerState: "Allocated" }] };
const BRIEFLY = { timeoutMs: 600 };
const UNAVAILABLE = { kind: "Unavailable" };

const isConfirmed = async (cluster: Cluster, name: string) => !readMatch(await cluster.get(name)).pendingClaim;

async function twoClusters() {
  const [eu, us] = [await Cluster.open("eu-1", "eu-2"), await Cluster.open("us-1")];
  const [near, far] = [await eu.endpoint(), await us.endpoint()];
  return { eu, us, near, far, url: [near.url, far.url] };
}

export const OUTAGES: Scenarios = {
  async "while another cluster is dead, a new client confirms by ID, but an end by ID says that it is incomplete"(
    open,
  ) {
    const { us, near, url } = await twoClusters();
    near.close();
    const result = await (await open({ url })).allocate(CLAIMED);
    await (await open({ url })).confirm(match);
    expect(await isConfirmed(us, "us-1")).toBe(true);
    const client = await open({ url });
    const message = expect.stringMatching(`ended on game server us-1, .* ${url[0]},`);
    for (const _ of ["first", "repeat"]) {
      await expect(client.endMatch(match, { timeoutMs: 1500 })).rejects.toMatchObject({ ...UNAVAILABLE, message });
      expect(await us.allocated()).toEqual([]);
    }
    expect(await client.endMatch(result)).toBe("AlreadyEnded");
  },

  async "an end by ID does not wait for a failing cluster, where it could end a rematch"(open) {
    const { eu, us, far, url } = await twoClusters();
    const [client, direct] = [await open({ url }), await open({ url: await us.serve() })];
    await client.allocate(match);
    far.always = { status: 503, body: "no healthy upstream" };
    const failed = expect(client.endMatch(match)).rejects.toMatchObject(UNAVAILABLE);
    await expect.poll(() => eu.allocated(), POLL).toEqual([]);
    await Promise.race([failed, sleep(3000)]);
    await direct.allocate(match);
    far.always = undefined;
    await failed;
    expect(await us.allocated()).toEqual(["us-1"]);
  },

  async "an end by ID with a region needs only a URL that leads there"(open) {
    const { eu, us, near, far, url } = await twoClusters();
    await eu.forwardTo({ us });
    await (await open({ url: far.url })).allocate(match);
    far.close();
    expect(await (await open({ url })).endMatch({ ...match, region: "us" })).toBe("Ended");
    expect([near.posts.length > 0, await us.allocated()]).toEqual([true, []]);
  },

  async "a silent last URL leaves time for one that has recovered"(open) {
    const { near, far, url } = await twoClusters();
    far.always = { status: 503, body: "no healthy upstream" };
    // Each round tries a URL twice. The last URL goes silent in the second round.
    near.faults.push("dropped", "dropped", "dropped", "lost");
    near.beforeLoss = async () => {
      far.isSilent = true;
    };
    expect((await (await open({ url, timeoutMs: 5000 })).allocate({ fleet: "arena" })).name).toMatch(/^eu/);
  },

  async "a slow lookup does not hold up the best server so far, and a better one is confirmed too"(open) {
    const { eu, us, near, far, url } = await twoClusters();
    const direct = await open({ url: near.url });
    const lost = await direct.allocate(CLAIMED);
    const best = await direct.allocate({ ...CLAIMED, replaces: lost.name });
    await (await open({ url: far.url })).allocate({ ...CLAIMED, replaces: [lost.name, best.name] });
    const lookup = Promise.withResolvers<void>();
    far.lookupGate = lookup.promise;
    const confirming = (await open({ url, timeoutMs: 4000 })).confirm(match);
    await expect.poll(() => isConfirmed(eu, best.name), POLL).toBe(true);
    expect(far.posts.filter((post) => post.url === "/matches/confirm")).toEqual([]);
    lookup.resolve();
    await confirming;
    expect([await isConfirmed(eu, lost.name), await isConfirmed(us, "us-1")]).toEqual([false, true]);
  },

  async "a repeat finds a replacement that runs beside its lost server"(open) {
    const { near, url } = await twoClusters();
    const direct = await open({ url: near.url });
    const { name } = await direct.allocate({ ...match, replaces: (await direct.allocate(match)).name });
    expect(await (await open({ url: url.toReversed() })).allocate(match)).toMatchObject({ name });
  },

  async "a shared server's refusal outranks another cluster's outage only for its result"(open) {
    const { far, url } = await twoClusters();
    const client = await open({ url });
    const result = await client.allocate(match);
    await client.allocate(GUEST);
    far.close();
    for (const caller of [client, await open({ url })]) {
      await expect(caller.endMatch(result)).rejects.toMatchObject({ reason: "SERVER_SHARED" });
      await expect(caller.endMatch(match, BRIEFLY)).rejects.toMatchObject(UNAVAILABLE);
    }
  },

  async "a leaked server's refusal does not keep a client from ending its own"(open) {
    const { us, near, far, url } = await twoClusters();
    const client = await open({ url });
    near.faults.push("lost", "lost");
    await client.allocate(match);
    await (await open({ url: near.url })).allocate(GUEST);
    far.faults.push(...Array(3).fill({ status: 503, body: "no healthy upstream" }));
    await expect(client.endMatch(match)).rejects.toMatchObject({ reason: "SERVER_SHARED" });
    expect(await us.allocated()).toEqual([]);
  },

  async "a crashed match is not called ended while its replacement may be in a dead cluster"(open) {
    const { us, near, url } = await twoClusters();
    near.close();
    const client = await open({ url });
    await client.allocate(match);
    await editServer(us.api.client, "us-1", { state: "Unhealthy" });
    await expect(client.endMatch(match, BRIEFLY)).rejects.toMatchObject(UNAVAILABLE);
  },

  async "a leaked server does not stand in for the client's own in a dead cluster, but a replacement does"(open) {
    const { near, far, url } = await twoClusters();
    const client = await open({ url });
    near.faults.push("lost", "lost");
    expect((await client.allocate(CLAIMED)).name).toBe("us-1");
    far.close();
    for (const method of ["getMatch", "confirm", "endMatch"] as const)
      await expect(client[method](match, BRIEFLY)).rejects.toMatchObject(UNAVAILABLE);
    const replacement = await (await open({ url })).allocate({ ...CLAIMED, replaces: "us-1" });
    await client.confirm(match);
    expect(await client.endMatch(replacement)).toBe("Ended");
  },

  async "a confirmation keeps trying a cluster that has said that it runs the match"(open) {
    const { us, far, url } = await twoClusters();
    for (const each of url.toReversed()) await (await open({ url: each })).allocate(CLAIMED);
    far.faults.push(...Array(3).fill({ status: 503, body: "no healthy upstream" }));
    await (await open({ url })).confirm(match);
    expect(await isConfirmed(us, "us-1")).toBe(true);
  },

  async "an idle client ends a replacement in a cluster that has recovered"(open) {
    const { near, far, url } = await twoClusters();
    const lost = await (await open({ url: near.url })).allocate(match);
    const [client, direct] = [await open({ url }), await open({ url: far.url })];
    far.always = { status: 503, body: "no healthy upstream" };
    for (const _ of ["down", "silent"]) await client.getMatch(match);
    far.always = undefined;
    await direct.allocate({ ...match, replaces: lost.name });
    await sleep(5000);
    await client.endMatch(match);
    expect(await direct.endMatch(match)).toBe("AlreadyEnded");
  },

  async "a read that times out is not repeated, and does not hide its cluster from a confirmation"(open) {
    const { us, far, url } = await twoClusters();
    for (const each of url) await (await open({ url: each })).allocate(CLAIMED);
    const client = await open({ url });
    far.faults.push("unanswered");
    await client.getMatch(match, { timeoutMs: 2000 });
    expect(far.posts.filter((post) => post.url === "/matches/get")).toHaveLength(1);
    await client.confirm(match);
    expect(await isConfirmed(us, "us-1")).toBe(true);
  },

  async "a returning player's match is unavailable, unless it was found and is full"(open) {
    const [eu, dead] = [await Cluster.open("eu-1"), `127.0.0.1:${await freePort()}`];
    await eu.forwardTo({ eu, us: dead });
    const client = await open({ url: [await eu.serve(), `http://${dead}`], timeoutMs: 4000 });
    const expectRefusal = (request: Request, kind: string) =>
      Promise.all(
        [false, true].map((multiCluster) =>
          expect(client.allocate({ ...request, multiCluster })).rejects.toMatchObject({ kind }),
        ),
      );
    await expectRefusal(REJOIN, "Unavailable");
    await client.allocate({ ...match, seats: { players: ["a", "b", "c", "d"] } });
    await expectRefusal({ ...REJOIN, seats: { players: ["e"] } }, "NoServer");
  },

  async "a repeat waits for the lookup in a distant cluster"(open) {
    const { far, url } = await twoClusters();
    await (await open({ url: far.url })).allocate(match);
    far.lookupDelayMs = 600;
    expect((await (await open({ url })).allocate(match)).name).toBe("us-1");
  },

  async "a result confirms its match after its key has expired"(open) {
    const cluster = await Cluster.open("a", "b");
    const client = await open({ url: await cluster.serve() });
    const results = [await client.allocate(CLAIMED), await client.allocate({ claimTimeoutSeconds: 60 })];
    for (const { metadata } of (await cluster.api.client.list(ALLOCATIONKEYS)).items)
      await cluster.api.client.delete(ALLOCATIONKEYS, "default", metadata.name ?? "");
    for (const result of results) {
      await result.confirm();
      expect(await isConfirmed(cluster, result.name)).toBe(true);
      await client.endMatch(result);
      await expect(result.confirm()).rejects.toMatchObject({ kind: "ServerEnded" });
    }
  },
};
