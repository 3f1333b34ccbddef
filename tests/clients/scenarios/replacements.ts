/** A call never returns the server that it replaces, whatever the allocator's version. */
import { expect } from "vitest";
import { arenaServer, Cluster, POLL } from "../clusters.ts";
import type { Request } from "../driver.ts";
import type { Scenarios } from "../scenarios.ts";

const RUNNING = { gameServerState: "Allocated" } as const;
const LOBBY: Request = { fleet: "arena", selectors: [RUNNING, { gameServerState: "Ready" }] };
const UNSUPPORTED = { kind: "InvalidRequest", reason: "UNSUPPORTED", message: expect.stringContaining('"exclude"') };

const running = (name: string, rooms = 1n) =>
  arenaServer(name, { state: "Allocated", counters: { rooms: { count: rooms, capacity: 5n } } });

export const REPLACEMENTS: Scenarios = {
  async "a party that lost its lobby gets another, and the lost one is left unchanged"(open) {
    const cluster = await Cluster.open(running("lost"), "a", "b");
    const client = await open({ url: await cluster.serve() });
    const ask = (player: string) => client.allocate({ ...LOBBY, replaces: "lost", seats: { players: [player] } });
    const { name } = await ask("p");
    expect(await ask("q")).toMatchObject({ name, lists: { players: { values: ["p", "q"] } } });
    expect((await cluster.get("lost")).status?.lists?.players?.values ?? []).toEqual([]);
  },

  async "a match that lost its room gets one on another running server, and keeps that"(open) {
    const cluster = await Cluster.open(running("a"), running("b"));
    const client = await open({ url: await cluster.serve() });
    const request: Request = {
      matchId: "m",
      selectors: [RUNNING],
      counters: { rooms: { action: "Increment", amount: 1n } },
    };
    const lost = await client.allocate(request);
    const { name } = await client.allocate({ ...request, replaces: lost.name });
    expect(name).not.toBe(lost.name);
    expect(await client.allocate(request)).toMatchObject({ name, replayed: true });
    for (const each of ["a", "b"]) expect((await cluster.get(each)).status?.counters?.rooms?.count).toBe(2n);
  },

  async "a party that loses a second server names both, in any order"(open) {
    const url = await (await Cluster.open("a", "b", "c", "d")).serve();
    const client = await open({ url });
    const request = { ...LOBBY, matchId: "m", seats: { players: ["p"] } };
    const first = (await client.allocate({ ...request, replaces: [] })).name;
    const second = (await client.allocate({ ...request, replaces: [first] })).name;
    expect(await client.allocate({ ...request, replaces: first })).toMatchObject({ name: second, replayed: true });
    const { name } = await client.allocate({ ...request, replaces: [first, second] });
    expect(new Set([first, second, name]).size).toBe(3);
    const other = await open({ url });
    expect(await other.allocate({ ...request, replaces: [second, first, second] })).toMatchObject({
      name,
      replayed: true,
    });
  },

  async "a world that lost its server opens again once that is gone, and no sooner"(open) {
    const cluster = await Cluster.open("a", "b");
    const client = await open({ url: await cluster.serve() });
    const lost = await client.allocate({ world: "w" });
    const request = { world: "w", replaces: lost.name };
    await expect(client.allocate(request)).rejects.toMatchObject({ kind: "NoServer", reason: "WORLD_UNAVAILABLE" });
    const waiting = client.allocate({ ...request, waitSeconds: 30 });
    await expect.poll(() => cluster.waiting, POLL).toBe(1);
    await cluster.end(lost.name);
    await cluster.finalize(lost.name);
    const { name } = await waiting;
    expect(await cluster.allocated()).toEqual([name]);
    expect(await client.allocate(request)).toMatchObject({ name });
  },

  async "if Agones chooses the lost server, the call takes a Ready one"(open) {
    const endpoint = await (await Cluster.open(running("lost"), "a")).endpoint({ isAgones: true });
    const client = await open({ url: endpoint.url });
    expect(await client.allocate({ ...LOBBY, replaces: "lost" })).toMatchObject({ name: "a" });
    for (const { body } of endpoint.posts) expect(body).not.toHaveProperty("excludeServers");
  },

  async "without exclusion, a call can choose another running server, and fails where it cannot avoid the lost one"(
    open,
  ) {
    const endpoint = await (await Cluster.open(running("a"))).endpoint({ lacks: ["exclude"] });
    const client = await open({ url: endpoint.url });
    await expect(client.allocate({ world: "w", replaces: "gone" })).rejects.toMatchObject(UNSUPPORTED);
    expect(endpoint.posts).toEqual([]);
    const request = { matchId: "m", selectors: [RUNNING] };
    expect(await client.allocate({ ...request, replaces: "gone" })).toMatchObject({ name: "a" });
    await expect(client.allocate({ ...request, replaces: "a" })).rejects.toMatchObject(UNSUPPORTED);
    await expect(client.allocate({ ...LOBBY, replaces: "a" })).rejects.toMatchObject({ kind: "NoServer" });
  },
};
