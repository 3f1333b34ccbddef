/** Calls that wait for the game to load. */
import { setTimeout as sleep } from "node:timers/promises";
import { expect } from "vitest";
import { arenaServer, Cluster, POLL } from "../clusters.ts";
import type { Scenarios } from "../scenarios.ts";

export const LOADS: Scenarios = {
  async "loadSeconds returns once the game has loaded, and leaves the allocator time for three servers"(open) {
    const cluster = await Cluster.open("a");
    const endpoint = await cluster.endpoint();
    const client = await open({ url: endpoint.url });
    const call = client.allocate({ matchId: "m", loadSeconds: 30, claimTimeoutSeconds: 60 });
    await expect.poll(() => cluster.allocated(), POLL).toEqual(["a"]);
    expect(await client.getMatch({ matchId: "m" })).toMatchObject({ state: "Loading", address: "", hostPort: "" });
    await cluster.load();
    expect(await call).toMatchObject({ name: "a", loaded: true });
    expect(endpoint.posts[0]).toMatchObject({
      body: { loadSeconds: 30 },
      timeoutMs: expect.toSatisfy((ms) => ms > 90_000),
    });
    await (await call).confirm();
  },

  async "parameters reach the server unchanged, and never an allocator that would ignore them"(open) {
    const server = arenaServer("a");
    const launch = { when: "Allocated" as const, parameters: [{ name: "Map_name", pattern: "[a-z é]+" }] };
    const cluster = await Cluster.open({ ...server, spec: { ...server.spec, launch } });
    const [agones, partial] = [
      await cluster.endpoint({ isAgones: true }),
      await cluster.endpoint({ lacks: ["parameters"] }),
    ];
    const client = await open({ url: [agones.url, partial.url, await cluster.serve()] });
    await expect(client.allocate({ parameters: { Map_name: "1" } })).rejects.toMatchObject({ kind: "InvalidRequest" });
    const { annotations } = await client.allocate({ parameters: { Map_name: "les dunes é" } });
    expect(annotations).toMatchObject({ "stadion.dev/launch-parameters": '{"Map_name":"les dunes é"}' });
    expect([agones.posts, partial.posts]).toEqual([[], []]);
  },

  async "if no server loads, the call tries the next cluster, and does not wait for more of the same"(open) {
    const [first, second] = [await (await Cluster.open()).endpoint(), await (await Cluster.open()).endpoint()];
    const details = [{ domain: "stadion.dev", reason: "LOAD_TIMEOUT" }];
    for (const each of [first, second])
      each.always = { status: 400, body: JSON.stringify({ code: 9, message: "no server loaded", details }) };
    const client = await open({ url: [first.url, second.url] });
    await expect(client.allocate({ loadSeconds: 5, waitSeconds: 600 })).rejects.toMatchObject({
      kind: "NoServer",
      reason: "LOAD_TIMEOUT",
    });
    expect([first.posts.length, second.posts.length]).toEqual([1, 1]);
  },

  async "values that do not load are reported before another cluster's shortage"(open) {
    const full = await Cluster.open(arenaServer("busy", { state: "Allocated" }));
    const second = await full.endpoint();
    const details = [{ domain: "stadion.dev", reason: "LOAD_TIMEOUT", metadata: { parameters: "MAP,MODE" } }];
    second.faults.push({ status: 400, body: JSON.stringify({ code: 9, message: "no server loaded", details }) });
    const client = await open({ url: [await full.serve(), second.url] });
    for (const error of [
      { reason: "LOAD_TIMEOUT", parameters: ["MAP", "MODE"] },
      { reason: "NO_SERVER", parameters: [] },
    ])
      await expect(client.allocate({ loadSeconds: 5 })).rejects.toMatchObject({ kind: "NoServer", ...error });
  },

  async "a match that is ended while it loads gets no other server"(open) {
    const [cluster, other] = [await Cluster.open("a", "b"), await Cluster.open("far")];
    const client = await open({ url: [await cluster.serve(), await other.serve()] });
    const ended = expect(client.allocate({ matchId: "m", loadSeconds: 30 })).rejects.toMatchObject({
      kind: "ServerEnded",
    });
    await expect.poll(() => cluster.allocated(), POLL).toHaveLength(1);
    await client.endMatch({ fleet: "arena", matchId: "m" });
    await ended;
    expect([await cluster.allocated(), await other.allocated()]).toEqual([[], []]);
  },
};

export const SLOW_LOADS: Scenarios = {
  async "a slow load is not taken for a silent endpoint, and after a deadline a repeat gets the same server"(open) {
    const [cluster, other] = [await Cluster.open("a", "b"), await (await Cluster.open("far")).endpoint()];
    const endpoint = await cluster.endpoint();
    const client = await open({ url: [endpoint.url, other.url] });
    const request = { matchId: "m", loadSeconds: 30 };
    await expect(client.allocate({ ...request, timeoutMs: 1500 })).rejects.toMatchObject({ kind: "OutcomeUnknown" });
    const call = client.allocate(request);
    await sleep(2500);
    await cluster.load();
    expect([(await call).name]).toEqual(await cluster.allocated());
    expect([endpoint.posts.length, other.posts.length]).toEqual([2, 0]);
  },

  async "an endpoint that has gone silent does not cost a call the time of a load"(open) {
    const [near, far] = [await (await Cluster.open("a")).endpoint(), await Cluster.open("far")];
    const client = await open({ url: [near.url, await far.serve()] });
    await client.allocate({ dryRun: true });
    near.isSilent = true;
    const [result] = await Promise.all([client.allocate({ loadSeconds: 600 }), far.load()]);
    expect(result).toMatchObject({ name: "far", loaded: true });
  },
};
