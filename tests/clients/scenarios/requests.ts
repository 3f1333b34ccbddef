/** What a client asks of a healthy allocator, and what it returns. */
import { expect } from "vitest";
import { readMatch } from "#rules/match/read.ts";
import { names, serverOf } from "#tests/controller-harness/allocation.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { splittingProxy, WIDE_TEXT } from "#tests/properties/chunking.ts";
import { arenaServer, Cluster, latencies, POLL } from "../clusters.ts";
import type { Request } from "../driver.ts";
import type { Scenarios } from "../scenarios.ts";

export const REQUESTS: Scenarios = {
  async "allocates with a key, a deadline and strict fields, without a claim timeout, on one connection"(open) {
    const endpoint = await (await Cluster.open("a", "b")).endpoint();
    const client = await open({ url: endpoint.url });
    const first = await client.allocate();
    expect(first).toMatchObject({ address: "10.0.0.1", port: 7000, hostPort: "10.0.0.1:7000", nodeName: "node-1" });
    expect(first).toMatchObject({ endpoint: endpoint.url, replayed: false });
    await first.confirm();
    expect((await client.allocate()).name).not.toBe(first.name);
    expect([endpoint.posts.length, endpoint.connections]).toEqual([2, 1]);
    for (const { body, url, timeoutMs } of endpoint.posts) {
      expect(body).toMatchObject({ namespace: "default", idempotencyKey: expect.any(String) });
      expect(body).not.toHaveProperty("claimTimeoutSeconds");
      expect(url).toContain("fieldValidation=Strict");
      expect(timeoutMs).toBeLessThan(10_000);
    }
  },

  async "returns IPv6 addresses, every port, and exact 64-bit integers"(open) {
    const ports = [
      { name: "play", port: 7001 },
      { name: "voice", port: 7002 },
    ];
    const addresses = [{ type: "ExternalIP" as const, address: "2001:db8::1" }];
    const counters = { gold: { count: 2n, capacity: 2n ** 63n - 1n } };
    const cluster = await Cluster.open(arenaServer("a", { address: "2001:db8::1", addresses, ports, counters }));
    const client = await open({ url: `${await cluster.serve()}/` });
    expect(
      await client.allocate({ counters: { gold: { action: "Increment", amount: 2n ** 53n + 1n } } }),
    ).toMatchObject({
      hostPort: "[2001:db8::1]:7001",
      ports: { play: 7001, voice: 7002 },
      addresses,
      counters: { gold: { count: "9007199254740995", capacity: "9223372036854775807" } },
    });
  },

  async "reads a response that arrives in pieces, also inside a character"(open) {
    const lists = { players: { values: [WIDE_TEXT], capacity: 2n } };
    const cluster = await Cluster.open(arenaServer("a", { lists }));
    const port = await splittingProxy(Number(new URL(await cluster.serve()).port), 1);
    const client = await open({ url: `http://127.0.0.1:${port}`, timeoutMs: 60_000 });
    expect(await client.allocate()).toMatchObject({ name: "a", lists: { players: { values: [WIDE_TEXT] } } });
  },

  async "passes selectors, priorities and changes"(open) {
    const room = (name: string, count: bigint) =>
      arenaServer(name, { state: "Allocated", counters: { rooms: { count, capacity: 3n } } });
    const cluster = await Cluster.open("ready", room("full", 3n), room("busy", 2n), room("quiet", 1n));
    const client = await open({ url: await cluster.serve() });
    const result = await client.allocate({
      fleet: "arena",
      selectors: [
        { matchExpressions: [{ key: "absent", operator: "Exists" }] },
        {
          gameServerState: "Allocated",
          counters: { rooms: { minAvailable: 1 } },
          lists: { players: { minAvailable: 1 } },
        },
      ],
      scheduling: "Distributed",
      priorities: [{ type: "Counter", key: "rooms", order: "Descending" }],
      labels: { mode: "duel" },
      annotations: { map: "hafen ⚓" },
      lists: { players: { addValues: ["p"], capacity: 9 } },
    });
    expect(result).toMatchObject({ name: "quiet", labels: { mode: "duel" }, annotations: { map: "hafen ⚓" } });
    expect(result.lists).toEqual({ players: { values: ["p"], capacity: "9" } });
  },

  async "a party gets all its seats, or none"(open) {
    const endpoint = await (await Cluster.open("a")).endpoint();
    const client = await open({ url: endpoint.url });
    await client.allocate({ seats: { players: ["p1"] } });
    expect(endpoint.posts[0]?.body).toMatchObject({ lists: { players: { addValues: ["p1"], holdSeconds: 30 } } });
    const join = (...players: string[]) =>
      client.allocate({ selectors: [{ gameServerState: "Allocated" }], seats: { players, holdSeconds: 5 } });
    expect(await join("p2", "p3")).toMatchObject({ lists: { players: { values: ["p1", "p2", "p3"] } } });
    await expect(join("p4", "p5")).rejects.toMatchObject({ kind: "NoServer" });
  },

  async "concurrent players of a world share one server until it is full"(open) {
    const cluster = await Cluster.open("a", "b");
    const client = await open({ url: await cluster.serve() });
    const enter = (player: string) => client.allocate({ world: "eu:north/1", seats: { players: [player] } });
    const results = await Promise.all(["p1", "p2", "p3", "p4"].map(enter));
    expect([...new Set(results.map(({ name }) => name))]).toEqual(await cluster.allocated());
    expect((await cluster.get(results[0]!.name)).status?.lists?.players?.values).toHaveLength(4);
    await expect(enter("p5")).rejects.toMatchObject({ kind: "NoServer", reason: "WORLD_FULL" });
    expect(await enter("p1")).toMatchObject({ replayed: false });
  },

  async "latencies choose the region, and the confirmation follows the allocation there"(open) {
    const [front, eu, us] = [await Cluster.open(), await Cluster.open("eu-1"), await Cluster.open("us-1")];
    await front.forwardTo({ eu, us });
    const client = await open({ url: await front.serve() });
    await expect(
      client.allocate({ latencies: latencies(90, 80), maxLatencyMs: 50, waitSeconds: 30 }),
    ).rejects.toMatchObject({
      kind: "NoServer",
    });
    const result = await client.allocate({ latencies: latencies(90, 0), claimTimeoutSeconds: 60 });
    expect(result).toMatchObject({ name: "us-1", region: "us" });
    expect(readMatch(await us.get("us-1")).pendingClaim).toBeDefined();
    await result.confirm();
    await result.confirm();
    expect(readMatch(await us.get("us-1")).pendingClaim).toBeUndefined();
    const policySelector = { matchLabels: { "topology.kubernetes.io/region": "eu" } };
    expect(await client.allocate({ policySelector })).toMatchObject({ name: "eu-1" });
  },

  async "a failed ping rules its region out, and is sent as the highest latency"(open) {
    const [front, eu, us] = [await Cluster.open(), await Cluster.open("eu-1"), await Cluster.open(...names(12))];
    await front.forwardTo({ eu, us });
    const endpoint = await front.endpoint();
    const client = await open({ url: endpoint.url });
    for (const failed of [null, Number.POSITIVE_INFINITY, Number.NaN, -1, 99_999, 2 ** 31 - 1])
      for (const maxLatencyMs of [0, 100]) {
        const request = { latencies: latencies(failed, 80), maxLatencyMs };
        expect(await client.allocate(request), String(failed)).toMatchObject({ region: "us" });
        expect(endpoint.posts.at(-1)?.body.multiClusterSetting).toMatchObject({ latencies: latencies(60_000, 80) });
      }
  },

  async "backfill prefers a running server with room for the party"(open) {
    const client = await open({ url: await (await Cluster.open("a", "b")).serve() });
    const join = async (...players: string[]) => (await client.allocate({ backfill: true, seats: { players } })).name;
    const first = await join("p", "q");
    expect(await join("r")).toBe(first);
    expect(await join("s", "t")).not.toBe(first);
  },

  async "an empty cluster is skipped, and the confirmation goes to the one that allocated"(open) {
    const [empty, other] = [await (await Cluster.open()).endpoint(), await Cluster.open("a", "b")];
    const client = await open({ url: [empty.url, await other.serve()] });
    const kept = await client.allocate({ claimTimeoutSeconds: 60, waitSeconds: 30 });
    await kept.confirm();
    expect(readMatch(await other.get(kept.name)).pendingClaim).toBeUndefined();
    expect(empty.posts.map(({ body }) => body.waitSeconds)).toEqual([undefined]);
    const lost = await client.allocate({ claimTimeoutSeconds: 60 });
    await other.end(lost.name);
    await expect(lost.confirm()).rejects.toMatchObject({ kind: "ServerEnded" });
  },

  async "no server is reported after one request, whatever status the allocator uses for it"(open) {
    const cluster = await Cluster.open(arenaServer("a", { state: "Allocated" }));
    const replicas = [await cluster.endpoint(), await cluster.endpoint()];
    const client = await open({ url: replicas.map(({ url }) => url), sameCluster: true });
    await expect(client.allocate()).rejects.toMatchObject({ kind: "NoServer" });
    expect(replicas.map(({ posts }) => posts.length)).toEqual([1, 0]);
    for (const unallocatedStatus of [200, 401, 503]) {
      const other = await open({ url: await cluster.serve({ unallocatedStatus }) });
      await expect(other.allocate()).rejects.toMatchObject({ kind: "NoServer" });
    }
  },

  async "a party that is too large for every server is told so"(open) {
    const client = await open({ url: await (await Cluster.open("a")).serve() });
    await expect(client.allocate({ seats: { players: ["p", "q", "r", "s", "t"] } })).rejects.toMatchObject({
      kind: "NoServer",
      message: expect.stringContaining('the largest server of fleet "arena" holds 4'),
    });
  },

  async "an invalid request is not repeated"(open) {
    const endpoint = await (await Cluster.open("a")).endpoint();
    const client = await open({ url: endpoint.url });
    const cases: [Request, object][] = [
      [{ labels: { mode: "not a value" } }, { message: expect.stringContaining("not a value") }],
      [{ selectors: [{ gameServerState: "Allocate" as never }] }, { message: expect.stringContaining("ALLOCATE") }],
      [{ fleet: "areena" }, { reason: "UNKNOWN_FLEET" }],
      [{ namespace: "defualt" }, { reason: "UNKNOWN_NAMESPACE" }],
      [{ multiCluster: true }, { reason: "BAD_POLICY" }],
    ];
    for (const [request, error] of cases)
      await expect(client.allocate(request)).rejects.toMatchObject({ kind: "InvalidRequest", ...error });
    const refusedUnsent: Request[] = [
      { selectors: [] },
      { seats: { players: [] } },
      { seats: { players: ["p"], holdSeconds: -1 } },
      { seats: { players: ["p"] }, lists: { players: { addValues: ["q"] } } },
      { matchId: "m", labels: { match: "other" } },
      { waitSeconds: -1 },
      { loadSeconds: -1 },
      { replaces: ["a", ""] },
      { backfill: true },
      { backfill: true, world: "w", seats: { players: ["p"] } },
    ];
    for (const request of refusedUnsent)
      await expect(client.allocate(request)).rejects.toMatchObject({ kind: "InvalidRequest" });
    expect(endpoint.posts).toHaveLength(cases.length);
  },

  async "a dry run allocates nothing"(open) {
    const cluster = await Cluster.open(serverOf("other", {}, { "agones.dev/fleet": "other" }), "a");
    const client = await open({ url: await cluster.serve() });
    expect(await client.allocate({ matchId: "m", dryRun: true })).toMatchObject({ name: "a" });
    expect(await cluster.allocated()).toEqual([]);
  },

  async "a dry run with a match ID gets what the real request then gets"(open) {
    const cluster = await Cluster.open("a");
    const client = await open({ url: await cluster.serve() });
    const agree = async (request: Request, expected: object) => {
      const before = await cluster.allocated();
      const outcome = (dryRun: boolean) =>
        client.allocate({ matchId: "m", ...request, dryRun }).catch((error) => error);
      expect(await outcome(true)).toMatchObject(expected);
      expect(await cluster.allocated()).toEqual(before);
      expect(await outcome(false)).toMatchObject(expected);
    };
    await agree({}, { name: "a", replayed: false });
    await cluster.add("b");
    await expect.poll(() => client.allocate({ dryRun: true }), POLL).toMatchObject({ name: "b" });
    await agree({}, { name: "a", replayed: true });
    await agree({ labels: { mode: "duel" } }, { reason: "KEY_REUSED" });
    expect(await client.allocate({ matchId: "m", replaces: "a", dryRun: true })).toMatchObject({ name: "b" });
    await agree({}, { name: "a", replayed: true });
    await client.endMatch({ matchId: "m" });
    await expect.poll(() => client.getMatch({ matchId: "m" }), POLL).toMatchObject({ state: "Ended" });
    await agree({}, { name: "b", replayed: false });
  },

  async "waits for a server, within the deadline and the allocator's limit"(open) {
    const cluster = await Cluster.open(arenaServer("busy", { state: "Allocated" }));
    const endpoint = await cluster.endpoint();
    const client = await open({ url: endpoint.url });
    const cases: [Request, number[]][] = [
      [{ waitSeconds: 20 }, [20]],
      [{ waitSeconds: 600 }, [50]],
      [{ waitSeconds: 40, timeoutMs: 5400 }, [3, 4]],
    ];
    for (const [position, [request, allowed]] of cases.entries()) {
      const waiting = client.allocate(request);
      const { body, timeoutMs } = await eventually(async () => endpoint.posts[position] ?? expect.fail(), { every: 5 });
      expect(allowed).toContain(body.waitSeconds);
      expect(timeoutMs).toBeGreaterThan(Number(body.waitSeconds) * 1000);
      await cluster.add(`late-${position}`);
      expect(await waiting).toMatchObject({ name: `late-${position}` });
    }
  },

  async "a cancelled wait takes no server"(open) {
    const cluster = await Cluster.open(arenaServer("busy", { state: "Allocated" }));
    const endpoint = await cluster.endpoint();
    const client = await open({ url: endpoint.url });
    const waiting = client.allocate({ waitSeconds: 600 });
    const cancelled = expect(waiting).rejects.toMatchObject({ kind: "Cancelled" });
    await expect.poll(() => cluster.running, POLL).toBe(1);
    await waiting.cancel();
    await cancelled;
    await expect.poll(() => cluster.running, POLL).toBe(0);
    await cluster.add("late");
    expect(await client.allocate({ waitSeconds: 5 })).toMatchObject({ name: "late" });
  },

  async "one client serves many calls at once"(open) {
    const cluster = await Cluster.open(...names(40));
    const client = await open({ url: await cluster.serve(), timeoutMs: 60_000 });
    const results = await Promise.all(names(40).map((matchId) => client.allocate({ matchId })));
    expect(results.map(({ name }) => name).sort()).toEqual(names(40));
    expect(results.map(({ labels }) => labels.match)).toEqual(names(40));
  },

  async "Agones gets no key, and no request that it would misread"(open) {
    const cluster = await Cluster.open("a", "b");
    const agones = await cluster.endpoint({ isAgones: true });
    const client = await open({ url: agones.url });
    const seats = { players: ["p"] };
    for (const request of [
      { seats },
      { world: "w" },
      { dryRun: true },
      { claimTimeoutSeconds: 9 },
      { loadSeconds: 9 },
      { latencies: latencies(1, 1) },
    ])
      await expect(client.allocate(request)).rejects.toMatchObject({ kind: "InvalidRequest", reason: "UNSUPPORTED" });
    expect(await client.allocate({ matchId: "m", waitSeconds: 5 })).toMatchObject({ labels: { match: "m" } });
    expect(agones.posts.map(({ body }) => [body.idempotencyKey, body.waitSeconds])).toEqual([[undefined, 5]]);
    const mixed = await open({ url: [agones.url, await cluster.serve()] });
    expect(await mixed.allocate({ seats })).toMatchObject({ lists: { players: { values: ["p"] } } });
    expect(agones.posts).toHaveLength(1);
  },

  async "the client does the waiting for Agones"(open) {
    const cluster = await Cluster.open(arenaServer("busy", { state: "Allocated" }));
    const agones = await cluster.endpoint({ isAgones: true });
    const waiting = (await open({ url: agones.url })).allocate({ waitSeconds: 60 });
    await expect.poll(() => agones.posts.length, POLL).toBeGreaterThan(1);
    await cluster.add("late");
    expect(await waiting).toMatchObject({ name: "late" });
  },
};

export const SLOW_REQUESTS: Scenarios = {
  async "a wait that the deadline cuts short ends as no server"(open) {
    const cluster = await Cluster.open(arenaServer("busy", { state: "Allocated" }));
    const client = await open({ url: await cluster.serve() });
    await expect(client.allocate({ waitSeconds: 600, timeoutMs: 1700 })).rejects.toMatchObject({ kind: "NoServer" });
  },

  async "waits in several clusters in turn"(open) {
    const busy = arenaServer("busy", { state: "Allocated" });
    const clusters = [await Cluster.open(busy), await Cluster.open(busy)] as const;
    const [first, second] = [await clusters[0].endpoint(), await clusters[1].endpoint()];
    const waiting = (await open({ url: [first.url, second.url] })).allocate({ waitSeconds: 50 });
    await expect.poll(() => first.posts.length, POLL).toBe(2);
    await clusters[1].add("late");
    expect(await waiting).toMatchObject({ name: "late" });
    expect(first.posts.map(({ body }) => body.waitSeconds)).toEqual([undefined, 2]);
  },
};
