/** Tokens in multi-cluster requests: the caller's, and that of a policy. */
import { expect, onTestFinished, test } from "vitest";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { SECRETS } from "#api/core/resources.ts";
import { type ConnectionInfo, GAMESERVERALLOCATIONPOLICIES } from "#api/multicluster/gameserverallocationpolicy.ts";
import { CLUSTERHEALTHREPORTS } from "#api/multicluster/health-report.ts";
import type { Client } from "#kube/client.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import { serverOf } from "#tests/controller-harness/allocation.ts";
import { gates } from "#tests/controller-harness/embedded-api.ts";
import { withEntrySteps } from "#tests/controller-harness/entry-steps.ts";
import { GrpcClient, postAllocation } from "#tests/process-harness/allocator-clients.ts";
import { openTestCluster, runDuringTest } from "#tests/process-harness/allocator-fixtures.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { authority, bearer, identity, MUTUAL_TLS, openGuardedService } from "#tests/process-harness/guarded-service.ts";
import type { Allocate } from "../outcome.ts";
import { ProcessorClient } from "../processor/processor-client.ts";
import { openProcessorServer } from "../processor/processor-server.ts";
import { testAllocation } from "../protocol/test-allocation.ts";
import { clientContext, clientToken } from "../route/client-secret.ts";

const multiClusterSetting = { enabled: true };

async function openHub(...servers: Parameters<typeof openTestCluster>[0]) {
  const cluster = await openTestCluster(servers);
  await cluster.client.raw("POST", "/api/v1/namespaces", { metadata: { name: "hub" } });
  return cluster;
}

const addPolicy = (client: Client, name: string, priority: number, connectionInfo: ConnectionInfo) =>
  client.create(GAMESERVERALLOCATIONPOLICIES, {
    apiVersion: "multicluster.agones.dev/v1",
    kind: "GameServerAllocationPolicy",
    metadata: { namespace: "hub", name },
    spec: { priority, weight: 1n, connectionInfo: { clusterName: name, ...connectionInfo } },
  });

const secretOf = (texts: Readonly<Record<string, string>>) => ({
  apiVersion: "v1",
  kind: "Secret",
  metadata: { namespace: "hub", name: "far" },
  data: Object.fromEntries(Object.entries(texts).map(([key, text]) => [key, btoa(text)])),
});

async function throughProcessor(allocate: Allocate): Promise<Allocate> {
  const options = { host: "127.0.0.1", port: 0, pullIntervalMs: 600_000, clock, log };
  const server = await openProcessorServer({ ...options, allocate, gates });
  onTestFinished(() => server.close(0));
  server.lead();
  const addresses = async (): Promise<string[]> => [`127.0.0.1:${server.port}`];
  const client = new ProcessorClient({ addresses, clientId: "test", maxBatchSize: 10, clock, log });
  runDuringTest(client);
  return withEntrySteps(client.allocate, clock);
}

test.each([
  ["in one process", async (allocate: Allocate) => allocate],
  ["through the processor", throughProcessor],
])("a policy does not lead a token beyond its namespaces, %s", async (_, route) => {
  const { client, allocate } = await openHub(serverOf("a"), serverOf("b"));
  await addPolicy(client, "games", 1, { namespace: "default" });
  await addPolicy(client, "empty", 2, { namespace: "empty" });
  const { port, create } = await openGuardedService({ client, allocate: await route(allocate) });
  const tokens = {
    hub: await create("hub", ["hub"]),
    partial: await create("partial", ["hub", "empty"]),
    full: await create("full", ["hub", "default"]),
  };
  const request = { namespace: "hub", multiClusterSetting };
  const keyed = { ...request, idempotencyKey: "match" };
  expect((await postAllocation(port, keyed, bearer(tokens.full))).status).toBe(200);
  for (const body of [request, keyed, { ...keyed, confirm: true }]) {
    expect(await postAllocation(port, body, bearer(tokens.hub))).toMatchObject({
      status: 403,
      body: { message: expect.stringContaining("that the policies lead to") },
    });
    expect((await postAllocation(port, body, bearer(tokens.partial))).body).not.toHaveProperty("address");
  }
  expect((await postAllocation(port, request, bearer(tokens.partial))).status).toBe(429);
  expect((await postAllocation(port, keyed, bearer(tokens.full))).body).toMatchObject({ replayed: true });
  expect((await postAllocation(port, request, bearer(tokens.full))).status).toBe(200);
});

test("a policy forwards with a token, reports its revocation, and recovers with a new one", {
  tags: "slow",
}, async () => {
  const far = await openGuardedService(await openTestCluster([serverOf("a"), serverOf("b")]), { tls: MUTUAL_TLS });
  const home = await openHub();
  const withToken = async (name: string) =>
    secretOf({ token: `${await far.create(name)}\n`, "ca.crt": authority.certificate });
  const secret = await home.client.create(SECRETS, await withToken("first"));
  const allocationEndpoints = [`127.0.0.1:${far.port}`];
  await addPolicy(home.client, "far", 1, { namespace: "default", secretName: "far", allocationEndpoints });
  const { port, create } = await openGuardedService(home);
  const token = await create("lobby", ["hub", "default"]);
  const headers = { ...bearer(token).headers, "grpc-timeout": "2S" };
  const send = () => postAllocation(port, { namespace: "hub", multiClusterSetting }, { headers });
  expect((await send()).body).toMatchObject({ source: allocationEndpoints[0] });

  await far.revoke("first");
  const refusal = expect.stringContaining("the policy's credentials were refused: the token is unknown or revoked");
  const { body } = await postAllocation(port, { namespace: "hub", multiClusterSetting }, bearer(token));
  expect(body).toMatchObject({ code: 2, message: refusal, details: [{ reason: "BAD_POLICY" }] });
  await eventually(async () =>
    expect((await home.client.list(CLUSTERHEALTHREPORTS)).items).toMatchObject([
      { spec: { clusters: [{ state: "Down", lastError: refusal }] } },
    ]),
  );

  await home.client.update(SECRETS, { ...secret, data: (await withToken("second")).data });
  await eventually(async () => expect((await send()).status).toBe(200));
  expect(await far.registry.metrics()).toMatch(
    /"token:first",result="Allocated"} 1.*"token:second",result="Allocated"} 1/s,
  );
});

test("any token may send a test allocation, which takes no server even if its namespace has one", async () => {
  const { namespace } = testAllocation();
  const server = serverOf("a");
  const cluster = await openTestCluster([]);
  await cluster.client.raw("POST", "/api/v1/namespaces", { metadata: { name: namespace } });
  await cluster.client.create(GAMESERVERS, { ...server, metadata: { ...server.metadata, namespace } });
  const { port, create } = await openGuardedService(cluster);
  const [outside, inside] = [await create("outside"), await create("inside", [namespace])];
  using grpc = new GrpcClient(port);
  for (const request of [testAllocation(), { namespace }])
    await expect(grpc.allocate(request, bearer(outside))).rejects.toMatchObject({ code: 8 });
  expect(await grpc.allocate({ namespace }, bearer(inside))).toMatchObject({ gameServerName: "a" });
});

test("a Secret's token is not sent unless it is Stadion's, and the error does not show it", () => {
  const token = "eyJhbGciOi.service.account";
  expect(() => clientContext(secretOf({ token }))).toThrow(
    /^the token in secret far must be one that "[a-z ]+" printed$/,
  );
  const withPair = secretOf({ token, "tls.crt": identity.certificate, "tls.key": identity.key });
  expect([clientContext(withPair), clientToken(withPair)]).toEqual([expect.anything(), undefined]);
});
