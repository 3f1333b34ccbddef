/** `JoinMatch` over gRPC and REST. */
import { expect, test } from "vitest";
import { ALLOCATORTOKENS } from "#api/allocation/token.ts";
import { MatchService } from "#proto/gen/stadion/matches/v1/matches_pb.ts";
import { systemClock } from "#runtime/clock.ts";
import { allocatorOf, editServer, lobbyServer, matchCaller } from "#tests/controller-harness/matches.ts";
import { GrpcClient, postAllocation } from "#tests/process-harness/allocator-clients.ts";
import { openTestCluster, openTestService } from "#tests/process-harness/allocator-fixtures.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { bearer, openGuardedService } from "#tests/process-harness/guarded-service.ts";
import type { ServeMatches } from "../matches/service.ts";
import { RECHECK_MS } from "./access.ts";

const join = { namespace: "default", matchId: "m-1", players: ["ana"] };
const path = "/matches/join";

test("a caller without permissions joins, and gets the codes of an allocation for a full match", async () => {
  const { allocate, matches } = await openTestCluster([lobbyServer("a")]);
  const { port } = await openTestService(allocate, { matches });
  using grpc = new GrpcClient(port);
  await allocatorOf(allocate, systemClock)({ matchId: "m-1" });
  expect(await postAllocation(port, join, { path })).toMatchObject({ status: 200, body: { ports: [{ port: 7000 }] } });
  expect(await grpc.call(MatchService.method.joinMatch, join)).toMatchObject({ lists: { players: { count: 1 } } });
  const party = { ...join, players: [..."12345678"] };
  await expect(grpc.call(MatchService.method.joinMatch, party)).rejects.toMatchObject({ code: 8 });
  expect(await postAllocation(port, party, { path })).toMatchObject({
    status: 429,
    body: { details: [{ reason: "MATCH_FULL" }] },
  });
  const { state, labels, annotations, address, lists } = await grpc.call(MatchService.method.locateMatch, {
    namespace: "default",
    matchId: "m-1",
  });
  expect([state, labels, annotations, address, lists]).toEqual(["Running", {}, {}, "", {}]);
});

/** A cluster whose match is loading. `arrival` resolves once a join has reached it. */
async function loading() {
  const cluster = await openTestCluster([lobbyServer("a")]);
  allocatorOf(cluster.allocate, systemClock)({ matchId: "m-1", loadSeconds: 60 }).catch(() => {});
  await eventually(() => matchCaller(cluster.matches, systemClock)("getMatch", { matchId: "m-1" }), { every: 5 });
  const arrival = Promise.withResolvers<void>();
  const matches: ServeMatches = (...all) => {
    arrival.resolve();
    return cluster.matches(...all);
  };
  const load = () => editServer(cluster.client, "a", {}, { "agones.dev/sdk-loaded": "true" });
  return { ...cluster, matches, arrival: arrival.promise, load };
}

test("a replica that stops refuses a join that waits for a load", async () => {
  const { allocate, matches, arrival, load } = await loading();
  const service = await openTestService(allocate, { matches });
  const joining = postAllocation(service.port, join, { path });
  await arrival;
  await service.close();
  expect(await joining).toMatchObject({ status: 503, body: { details: [{ reason: "UNAVAILABLE" }] } });
  await load();
});

test("revoking a token ends its join that waits for a load", async () => {
  const { matches, arrival, load, ...cluster } = await loading();
  const { port, create, revoke, clock } = await openGuardedService(cluster, { matches });
  const joining = postAllocation(port, join, { ...bearer(await create("backend")), path });
  await arrival;
  await revoke("backend");
  await clock.advance(RECHECK_MS);
  expect(await joining).toMatchObject({ status: 401 });
  await load();
});

test("taking the namespace from a token ends its join that waits for a load", async () => {
  const { matches, arrival, load, ...cluster } = await loading();
  const { port, create, clock } = await openGuardedService(cluster, { matches });
  const joining = postAllocation(port, join, { ...bearer(await create("backend")), path });
  await arrival;
  await cluster.client.patch(ALLOCATORTOKENS, "", "backend", {
    type: "merge",
    patch: { spec: { namespaces: ["other"] } },
  });
  // The watch delivers in order, so the change has arrived once a later token has.
  await create("later");
  await clock.advance(RECHECK_MS);
  await load();
  expect(await joining).toMatchObject({ status: 403 });
});
