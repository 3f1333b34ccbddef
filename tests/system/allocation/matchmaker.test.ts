/**
 * The example matchmaker, and the allocation options that it uses, on `start()` with real game processes.
 * @module-tag slow
 */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { GrpcClient, postAllocation } from "#tests/process-harness/allocator-clients.ts";
import { askUdp, type GameAddress } from "#tests/process-harness/ask.ts";
import { ROOT } from "#tests/process-harness/cluster.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { fleet } from "#tests/process-harness/manifests.ts";
import { Program } from "#tests/process-harness/program.ts";
import { AllocatorClient } from "../../../clients/node/src/index.ts";
import type { LocalCluster } from "../../../src/index.ts";

const EXAMPLE = join(ROOT, "examples", "matchmaker");
const { start }: typeof import("../../../src/index.ts") = await import(join(ROOT, "dist", "index.mjs"));

let cluster: LocalCluster;
beforeAll(async () => {
  cluster = await start();
  await cluster.apply(readFileSync(join(EXAMPLE, "fleet.yaml"), "utf8"));
});
afterAll(() => cluster.stop());

type Match = GameAddress & { readonly match: string; readonly server: string };

async function startExample(env: Record<string, string> = {}) {
  const program = new Program(process.execPath, [join(EXAMPLE, "server.ts")], {
    env: { ALLOCATOR_URL: cluster.allocatorUrl, PORT: "0", ...env },
  });
  await program.prints(/listening on \S+\n/);
  const post = (path: string) => fetch(`${/http\S+/.exec(program.out)}${path}`, { method: "POST" });
  const postAll = (...paths: string[]) =>
    Promise.all(paths.map(async (path) => (await (await post(path)).json()) as Match));
  return Object.assign(program, { post, postAll });
}

test("two players get the same running server from a fleet at zero", async () => {
  await expect(cluster.allocate({ spec: { explain: true } })).rejects.toThrow("matched 0 of 0");
  await using matchmaker = await startExample();
  expect((await matchmaker.post("/join?player=")).status).toBe(400);
  const [first, second] = await matchmaker.postAll("/join?player=p1", "/join?player=p2");
  expect(first).toEqual(second);
  expect(await askUdp(first!, "hello")).toBe("ACK: hello\n");
  expect((await matchmaker.post(`/confirm?match=${first!.match}&server=${first!.server}`)).status).toBe(200);
});

test("the players of a match that lost its server get the same new one", async () => {
  await using matchmaker = await startExample();
  const [lost] = await matchmaker.postAll("/join?player=p1", "/join?player=p2");
  await cluster.delete("gameserver", lost!.server);
  const path = `/replace?match=${lost!.match}&server=${lost!.server}`;
  const [first, second] = await matchmaker.postAll(path, path);
  expect(first).toEqual(second);
  expect(first!.match).toBe(lost!.match);
  expect(first!.server).not.toBe(lost!.server);
  expect(await askUdp(first!, "hello")).toBe("ACK: hello\n");
  expect((await matchmaker.post(`/confirm?match=${first!.match}&server=${first!.server}`)).status).toBe(200);
  await eventually(async () =>
    expect((await matchmaker.post(`/confirm?match=${lost!.match}&server=${lost!.server}`)).status).toBe(410),
  );
  expect((await matchmaker.post("/replace?match=unknown&server=unknown")).status).toBe(404);
});

test("an idempotency key returns the same server through the library, gRPC and REST", async () => {
  const { gameServerName } = await cluster.allocate({ fleet: "duel", idempotencyKey: "k", waitSeconds: 30 });
  const port = Number(new URL(cluster.allocatorUrl).port);
  const request = { namespace: "default", gameServerSelectors: [{ matchLabels: { "agones.dev/fleet": "duel" } }] };
  const headers = { "idempotency-key": "k" };
  using grpc = new GrpcClient(port);
  expect(await grpc.allocate(request, { headers })).toMatchObject({ gameServerName, replayed: true });
  expect((await postAllocation(port, request, { headers })).body).toMatchObject({ gameServerName, replayed: true });
  expect((await postAllocation(port, { namespace: "default" }, { headers })).status).toBe(409);
});

test("a named world is shared by every protocol, and starts again after its game has shut down", async () => {
  const world = { fleet: "duel", world: "castle", waitSeconds: 30 };
  const opening = { ...world, idempotencyKey: "opening", claimTimeoutSeconds: 60 };
  const { gameServerName, address, ports } = await cluster.allocate(opening);
  expect(await cluster.allocate({ idempotencyKey: "opening", confirm: true })).toMatchObject({ gameServerName });
  const port = Number(new URL(cluster.allocatorUrl).port);
  const request = { namespace: "default", exclusiveKey: "castle" };
  using grpc = new GrpcClient(port);
  expect(await grpc.allocate(request)).toMatchObject({ gameServerName });
  expect((await postAllocation(port, request)).body).toMatchObject({ gameServerName });

  await askUdp({ address, port: ports[0]!.port }, "EXIT");
  await eventually(async () => expect(await cluster.allocate(opening)).toMatchObject({ gameServerName, ended: true }));
  const confirmation = await postAllocation(port, { namespace: "default", idempotencyKey: "opening", confirm: true });
  expect(confirmation.body).toMatchObject({ code: 9, details: [{ reason: "SERVER_ENDED" }] });
  expect((await cluster.allocate(world)).gameServerName).not.toBe(gameServerName);
});

test("the library and a client give one match ID the same server", async () => {
  const request = { fleet: "duel", matchId: "shared", waitSeconds: 30 };
  const { gameServerName } = await cluster.allocate(request);
  const client = new AllocatorClient({ url: cluster.allocatorUrl });
  onTestFinished(() => client.close());
  expect(await client.allocate(request)).toMatchObject({ name: gameServerName });
});

test("the library chooses a region by latency or by name, and excludes servers", async () => {
  await cluster.apply({
    apiVersion: "multicluster.agones.dev/v1",
    kind: "GameServerAllocationPolicy",
    metadata: { name: "home", labels: { "topology.kubernetes.io/region": "eu" } },
    spec: { priority: 1, weight: 1, connectionInfo: { clusterName: "home", namespace: "default" } },
  });
  const request = { fleet: "duel", waitSeconds: 30, latencies: [{ player: "a", region: "eu", ms: 40 }] };
  await expect(cluster.allocate({ ...request, maxLatencyMs: 30, spec: { explain: true } })).rejects.toMatchObject({
    code: "NotAllocated",
    message: expect.stringContaining("cluster home (eu, 40 ms): TooFar"),
  });
  expect(await cluster.allocate(request)).toMatchObject({ source: "local", region: "eu" });
  const castle = { fleet: "duel", world: "castle", region: "eu" };
  const { gameServerName, region } = await cluster.allocate({ ...castle, waitSeconds: 30 });
  expect(region).toBe("eu");
  await expect(cluster.allocate({ ...castle, excludeServers: [gameServerName] })).rejects.toMatchObject({
    code: "NotAllocated",
    reason: "WORLD_UNAVAILABLE",
  });
});

test.each(["", "absent", "Not/Valid"])("a keyed request in namespace %j matches no server", async (namespace) => {
  const response = await postAllocation(Number(new URL(cluster.allocatorUrl).port), { namespace, idempotencyKey: "k" });
  expect(response).toMatchObject({ status: 429, body: { code: 8 } });
});

test("the example logs an invalid request, and tells the players", async () => {
  await using matchmaker = await startExample({ FLEET: "not a label value" });
  const refusal = { error: "matchmaking is unavailable" };
  expect(await matchmaker.postAll("/join?player=p1", "/join?player=p2")).toEqual([refusal, refusal]);
  await eventually(() => expect(matchmaker.err).toMatch(/InvalidRequestError.*is invalid/));
});

test("an unconfirmed server is shut down, and a confirmed one keeps running", async () => {
  const allocate = async (): Promise<GameAddress> => {
    const { address, ports } = await cluster.allocate({ waitSeconds: 30, claimTimeoutSeconds: 2 });
    return { address, port: ports[0]!.port };
  };
  const confirmed = await allocate();
  await askUdp(confirmed, "ANNOTATION claimed true");
  const abandoned = await allocate();
  await eventually(() => expect(askUdp(abandoned, "hello")).rejects.toThrow(), { within: 60_000 });
  expect(await askUdp(confirmed, "hello")).toBe("ACK: hello\n");
  const metrics = await (await fetch(cluster.metricsUrl)).text();
  expect(metrics).toContain('stadion_claim_timeouts_total{fleet_name="duel",namespace="default"} 1\n');
  expect(metrics).toMatch(/allocations_duration_seconds_count\{(?=.*fleet_name="duel").*status="Allocated".* [1-9]/);
  expect(metrics).toMatch(/allocations_retry_total_count\{.*status="Success"\} [1-9]/);
});

test("the library holds seats, and backfills a server that has room", async () => {
  await cluster.apply(fleet("lobby", { lists: { players: { capacity: 3 } } }));
  const seat = (...players: string[]) => cluster.allocate({ fleet: "lobby", backfill: true, seats: { players } });
  await cluster.waitForFleet("lobby");
  await seat("a", "b");
  await expect(seat("c", "d")).rejects.toMatchObject({ code: "NotAllocated" });
  expect(await seat("c")).toMatchObject({ lists: { players: { values: ["a", "b", "c"] } } });
  await expect(seat()).rejects.toThrow("options.seats.players must be an array of at least one");
  await expect(cluster.allocate({ backfill: true })).rejects.toThrow("options.backfill needs options.seats");
  const inWorld = { world: "castle", backfill: true, seats: { players: ["e"] } };
  await expect(cluster.allocate(inWorld)).rejects.toThrow("backfill cannot be used with a named world");
});
