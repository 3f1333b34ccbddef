/** @module-tag extra */
import { once } from "node:events";
import { connect } from "node:http2";
import { expect, onTestFinished, test } from "vitest";
import { type Permission, parseClientPermissions } from "#api/allocation/permissions.ts";
import { withFaults } from "#kube/testing/fault-injection.ts";
import { MatchService } from "#proto/gen/stadion/matches/v1/matches_pb.ts";
import { matchMetadata } from "#rules/match/names.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { editServer, LOADED, lobbyServer } from "#tests/controller-harness/matches.ts";
import { GrpcClient, postAllocation } from "#tests/process-harness/allocator-clients.ts";
import { openTestCluster, openTestService } from "#tests/process-harness/allocator-fixtures.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { authority, bearer, identity, MUTUAL_TLS, openGuardedService } from "#tests/process-harness/guarded-service.ts";

const match = { namespace: "default", matchId: "m-1" };
const CALLS = ["get", "list", "confirm", "end"];
const bodyOf = (call: string) => (call === "list" ? { namespace: "default" } : match);
const clientPermissions = parseClientPermissions("*=read+end");

async function open() {
  const cluster = await openTestCluster([lobbyServer("a")]);
  const service = await openTestService(cluster.allocate, { matches: cluster.matches, clientPermissions });
  const post = (path: string, body: object | string) => postAllocation(service.port, body, { path });
  return { ...cluster, service, post };
}

test("a match is made, loaded, found and ended with a plain ID, over REST and gRPC alike", {
  tags: "main",
}, async () => {
  const { post, service, client } = await open();
  using grpc = new GrpcClient(service.port);
  const allocating = post("/gameserverallocation", { ...match, loadSeconds: 30 });
  await eventually(async () => expect((await post("/matches/get", match)).body.state).toBe("Loading"), { every: 5 });
  await editServer(client, "a", {}, LOADED);
  expect((await allocating).body).toMatchObject({ gameServerName: "a", loaded: true });
  expect((await post("/matches/get", match)).body).toMatchObject({
    state: "Running",
    ports: [{ name: "play", port: 7000 }],
    counters: { rooms: { count: "0", capacity: "8" } },
    shared: false,
  });
  const { getMatch, listMatches, endMatch } = MatchService.method;
  expect(await grpc.call(listMatches, { namespace: "default" })).toMatchObject({ matches: [{ matchId: "m-1" }] });
  expect(await grpc.call(endMatch, match)).toMatchObject({ result: "Ended" });
  expect((await post("/matches/end", match)).body).toEqual({
    result: "AlreadyEnded",
    gameServerName: "a",
    endReason: "MatchEnded",
    generation: 0,
    unreachable: [],
  });
  const unknown = { ...match, matchId: "m-2" };
  await expect(grpc.call(getMatch, unknown)).rejects.toMatchObject({ code: 5 });
  expect(await post("/matches/get", unknown)).toMatchObject({
    status: 404,
    body: { details: [{ reason: "MATCH_NOT_FOUND" }] },
  });
});

test("ends are checked over REST and gRPC, whatever the length of a match's ID", { tags: "main" }, async () => {
  const { post, service } = await open();
  using grpc = new GrpcClient(service.port);
  // The clients set an ID in this way.
  const matchId = "\u0001".repeat(200_000);
  await post("/gameserverallocation", { namespace: "default", metadata: matchMetadata({}, {}, matchId) });
  const { matchUid } = (await post("/matches/get", { ...match, matchId })).body;
  const request = { namespace: "default", matches: { [matchUid as string]: "a" } };
  expect((await post("/matches/check", request)).body).toEqual({ ended: [], missing: [], unreachable: [], errors: [] });
  expect((await post("/matches/end", { ...match, matchId })).body.result).toBe("Ended");
  const ended = [{ matchUid, matchId: "", outcome: "Completed", endCause: "MatchEnded" }];
  expect((await post("/matches/check", request)).body).toMatchObject({ ended });
  expect(await grpc.call(MatchService.method.checkMatches, request)).toMatchObject({ ended });
});

test("a check needs the permission read in its namespace", async () => {
  const cluster = await openTestCluster([]);
  const { port, create } = await openGuardedService(cluster, { matches: cluster.matches, clientPermissions });
  const statusOf = async (name: string, namespace: string, permissions: Permission[]) => {
    const credentials = bearer(await create(name, [namespace], undefined, permissions));
    return (await postAllocation(port, { namespace: "default" }, { ...credentials, path: "/matches/check" })).status;
  };
  expect(await statusOf("reader", "default", ["read"])).toBe(200);
  expect(await statusOf("ender", "default", ["end"])).toBe(403);
  expect(await statusOf("other", "red", ["read"])).toBe(403);
});

test("a replica with a stale cache closes the connection, so that the caller can reach another", async () => {
  const { client, allocate } = await openTestCluster([]);
  const failing = withFaults(client, ({ verb }) => (verb === "watch" ? { type: "refuse" } : undefined));
  const { matches } = await openTestCluster([], { client: failing });
  const { port } = await openTestService(allocate, { matches, clientPermissions });
  const session = connect(`http://127.0.0.1:${port}`);
  onTestFinished(() => session.destroy());
  const closed = once(session, "goaway");
  await eventually(async () => {
    const stream = session.request({ ":method": "POST", ":path": "/matches/check" });
    const [headers] = await once(stream.resume().end('{"namespace":"default","matches":{"uid/1":"a"}}'), "response");
    expect(headers[":status"]).toBe(503);
  });
  await closed;
});

test("a replica that stops tells a waiting caller that it may have a server", async () => {
  const { post, service } = await open();
  const allocating = post("/gameserverallocation", { ...match, loadSeconds: 30 });
  await eventually(async () => expect((await post("/matches/get", match)).status).toBe(200), { every: 5 });
  await service.close();
  expect(await allocating).toMatchObject({ status: 503, body: { details: [{ reason: "OUTCOME_UNKNOWN" }] } });
});

test.each([
  ["/matches/end", { ...match, flet: "arena" }, 400, 'did you mean "fleet"'],
  ["/matches/end", { ...match, fleet: 7 }, 400, "fleet"],
  ["/matches/end?dryRun=All", match, 400, "no query parameters"],
  ["/matches/end", "[]", 400, "JSON object"],
  ["/matches/end", "{", 400, "JSON"],
  ["/matches/stop", match, 404, "Not Found"],
])("%s with %j is refused, and ends nothing", async (path, body, status, message) => {
  const { post } = await open();
  await post("/gameserverallocation", match);
  expect(await post(path, body)).toMatchObject({ status, body: { message: expect.stringContaining(message) } });
  expect((await post("/matches/get", match)).body.state).toBe("Running");
});

test.each<[Permission[], number[]]>([
  [[], [403, 403, 200, 403]],
  [["read"], [200, 200, 200, 403]],
  [["end"], [403, 403, 200, 200]],
])("a token with the permissions %j gets %j, and nothing in another namespace", async (permissions, statuses) => {
  const cluster = await openTestCluster([lobbyServer("a")]);
  const { port, create } = await openGuardedService(cluster, { matches: cluster.matches, clientPermissions });
  const [own, other] = [
    await create("own", ["default"], undefined, permissions),
    await create("other", ["red"], undefined, ["read", "end"]),
  ];
  await postAllocation(port, match, bearer(own));
  const statusesOf = async (credentials: object): Promise<unknown[]> => {
    const all: unknown[] = [];
    for (const call of CALLS)
      all.push((await postAllocation(port, bodyOf(call), { ...credentials, path: `/matches/${call}` })).status);
    return all;
  };
  expect(await statusesOf({})).toEqual([401, 401, 401, 401]);
  expect(await statusesOf(bearer(other))).toEqual([403, 403, 403, 403]);
  expect(await statusesOf(bearer(own))).toEqual(statuses);
});

test.each([
  [undefined, false],
  ["other=read+end", false],
  ["matchmaker=end", false],
  ["other=end,matchmaker=read", true],
  ["*=read", true],
])("with the client permissions %j, a certificate may read: %j", async (grants, mayRead) => {
  const { allocate, matches } = await openTestCluster([]);
  const options = { matches, tls: MUTUAL_TLS, clientPermissions: grants ? parseClientPermissions(grants) : undefined };
  const grpc = new GrpcClient((await openTestService(allocate, options)).port, {
    ca: authority.certificate,
    ...identity,
  });
  onTestFinished(() => grpc[Symbol.dispose]());
  const code = await grpc.call(MatchService.method.listMatches, { namespace: "default" }).then(
    () => 0,
    ({ code }) => code,
  );
  expect(code).toBe(mayRead ? 0 : 7);
});

test("a burst of reads does not queue ahead of an allocation", async () => {
  const { allocate, matches } = await openTestCluster([lobbyServer("a")]);
  // While the clock stands still, a queue is first in, first out.
  const { port } = await openTestService(allocate, { matches, clientPermissions, clock: new FakeClock() });
  using grpc = new GrpcClient(port);
  await grpc.allocate(match);
  const order: string[] = [];
  const reads = Array.from({ length: 90 }, () =>
    grpc.call(MatchService.method.getMatch, match).then(() => order.push("read")),
  );
  await Promise.all([grpc.allocate().catch(() => order.push("allocation")), ...reads]);
  expect(order.indexOf("allocation")).toBeLessThan(45);
});
