import { createClient } from "@connectrpc/connect";
import { createGrpcTransport } from "@connectrpc/connect-node";
import { Registry } from "@prometheus-io/client";
import { describe, expect, test } from "vitest";
import { MAX_REQUEST_BYTES, MAX_SELECTORS } from "#api/allocation/limits.ts";
import { statusError } from "#api/meta/status.ts";
import { AllocationService, SelectorExplanationSchema } from "#proto/gen/allocation/allocation_pb.ts";
import { Health } from "#proto/gen/grpc/health/v1/health_pb.ts";
import { aborted } from "#runtime/runnable.ts";
import { serverOf } from "#tests/controller-harness/allocation.ts";
import { GrpcClient, postAllocation } from "#tests/process-harness/allocator-clients.ts";
import {
  allocatedAs,
  HeldAllocator,
  openTestCluster,
  openTestService,
} from "#tests/process-harness/allocator-fixtures.ts";
import { failure, noServer, overloaded } from "../failure.ts";
import { type Allocate, outcomeOfError, refused } from "../outcome.ts";
import { grpcMetrics } from "./grpc-metrics.ts";

const NO_SERVER = "there is no available GameServer to allocate";
const empty: Allocate = async () => refused(noServer("UnAllocated"));
const connectTo = (port: number) => createGrpcTransport({ baseUrl: `http://127.0.0.1:${port}` });

test("REST applies actions, keeps int64 exact and returns only Agones' fields", async () => {
  const counters = { gold: { count: 0n, capacity: 2n ** 63n - 1n } };
  const { allocate } = await openTestCluster([
    serverOf("a", { counters, lists: { players: { capacity: 4n, values: [] } } }),
  ]);
  const { port } = await openTestService(allocate);
  const request = `{"namespace":"default","unknown":1,"metaPatch":{"labels":{"mode":"duel"}},
    "counters":{"gold":{"action":"Increment","amount":9007199254740993}},"lists":{"players":{"capacity":"0"}}}`;
  expect((await postAllocation(port, request)).body).toEqual({
    gameServerName: "a",
    ports: [{ name: "play", port: 7000 }],
    address: "10.0.0.1",
    addresses: [],
    nodeName: "node-1",
    source: "local",
    metadata: {
      labels: { "agones.dev/fleet": "arena", mode: "duel" },
      annotations: expect.objectContaining({ "agones.dev/last-allocated": expect.any(String) }),
    },
    counters: { gold: { count: "9007199254740993", capacity: "9223372036854775807" } },
    lists: { players: { values: [], capacity: "0" } },
  });
});

test("gRPC selects by expressions and by the deprecated fields, and is counted in metrics", async () => {
  const { allocate } = await openTestCluster(["a", "b", "c"].map((map) => serverOf(map, {}, { map })));
  const registry = new Registry();
  using client = new GrpcClient((await openTestService(allocate, { metrics: grpcMetrics(registry) })).port);
  const gameServerSelectors = [{ matchExpressions: [{ key: "map", operator: 1 as const, values: ["a", "b"] }] }];
  expect(await client.allocate({ namespace: "default", gameServerSelectors })).toMatchObject({ gameServerName: "c" });
  const deprecated = {
    namespace: "default",
    preferredGameServerSelectors: [{ matchLabels: { map: "b" } }],
    requiredGameServerSelector: { matchLabels: { map: "c" } },
  };
  expect(await client.allocate(deprecated)).toMatchObject({ gameServerName: "b" });
  await expect(client.allocate(deprecated)).rejects.toMatchObject({ code: 8 });
  expect(await registry.metrics()).toMatch(/status="OK"} 2\n.*status="RESOURCE_EXHAUSTED"} 1/);
});

describe("error responses", () => {
  test.each<[string, Allocate, number, number]>([
    [NO_SERVER, empty, 8, 429],
    ["too many concurrent requests have overwhelmed the system", async () => refused(noServer("Contention")), 10, 409],
    ["update failed", async () => refused(failure("Unknown", "update failed")), 2, 500],
    ["key reused", async () => outcomeOfError(statusError("Conflict", "key reused")), 6, 409],
    ["too many concurrent requests", async () => refused(overloaded("concurrent requests")), 14, 503],
  ])("have the gRPC code and HTTP status of the error %j", async (message, allocate, code, status) => {
    const { port } = await openTestService(allocate);
    using client = new GrpcClient(port);
    await expect(client.allocate()).rejects.toMatchObject({ code, details: message });
    expect(await postAllocation(port)).toEqual({ status, body: { code, message, details: [] } });
  });

  test.each([
    [200, { status: 200, body: { gameServerName: "", ports: [] } }],
    [404, { status: 404, body: { code: 5 } }],
    [409, { status: 409, body: { code: 6 } }],
    [418, { status: 429, body: { code: 8 } }],
  ])("for UnAllocated follow the unallocatedStatus option %i", async (unallocatedStatus, expected) => {
    expect(await postAllocation((await openTestService(empty, { unallocatedStatus })).port)).toMatchObject(expected);
  });

  test("carry the explanation in their details", async () => {
    const explanation = [{ candidates: 3, clauses: [{ clause: "state Ready", removed: 3 }], matched: 0 }];
    const { port } = await openTestService(async () => refused({ ...noServer("UnAllocated"), explanation }));
    expect((await postAllocation(port)).body.details).toMatchObject(explanation);
    const error = await createClient(AllocationService, connectTo(port))
      .allocate({})
      .catch((error) => error);
    expect(error.findDetails(SelectorExplanationSchema)).toMatchObject(explanation);
  });

  test("are retried under a client's gRPC retry policy", async () => {
    let calls = 0;
    const { port } = await openTestService(async (request, options) =>
      ++calls < 3 ? empty(request, options) : allocatedAs(request, "a"),
    );
    const retryPolicy = {
      maxAttempts: 4,
      initialBackoff: "0.01s",
      maxBackoff: "0.01s",
      backoffMultiplier: 1,
      retryableStatusCodes: [8],
    };
    const config = { methodConfig: [{ name: [{ service: AllocationService.typeName }], retryPolicy }] };
    using client = new GrpcClient(port, undefined, { "grpc.service_config": JSON.stringify(config) });
    expect(await client.allocate()).toMatchObject({ gameServerName: "a" });
  });
});

test("invalid and oversized requests are rejected and allocate no server", async () => {
  const { port } = await openTestService((await openTestCluster([serverOf("a")])).allocate);
  const namespace = "default";
  const tooMany = { namespace, gameServerSelectors: Array(MAX_SELECTORS + 1).fill({}) };
  const badOperator = { namespace, gameServerSelectors: [{ matchExpressions: [{ key: "a", operator: 9 }] }] };
  const huge = { namespace: "x".repeat(MAX_REQUEST_BYTES) };
  const chunked = { "transfer-encoding": "chunked", connection: "keep-alive" };
  for (const [body, options, status, code, message] of [
    ["{", {}, 400, 3, /JSON/],
    ["[".repeat(100_000), {}, 400, 3, /nests deeper than 256 levels/],
    [{ namespace: 7 }, {}, 400, 3, /namespace/],
    ["", {}, 429, 8, /no available/],
    ["", { path: "/" }, 404, 5, /^Not Found$/],
    ["", { method: "GET" }, 501, 12, /^Method Not Allowed$/],
    [tooMany, {}, 500, 422, /spec.selectors: Too many: 1001/],
    [badOperator, {}, 500, 422, /"9"/],
    [{ namespace, idempotencyKey: "a" }, { headers: { "idempotency-key": "b" } }, 400, 3, /must be equal/],
    ["", { headers: { "content-length": MAX_REQUEST_BYTES + 1 } }, 413, 3, /limit is 3145728/],
    [huge, { headers: chunked }, 413, 3, /limit is 3145728/],
  ] as const)
    expect(await postAllocation(port, body, options)).toMatchObject({
      status,
      body: { code, message: expect.stringMatching(message) },
    });

  using client = new GrpcClient(port);
  await expect(client.allocate(tooMany)).rejects.toThrow(/spec.selectors: Too many/);
  await expect(client.allocate(huge)).rejects.toThrow(/3145728/);
  await expect(client.allocate({ namespace, metadata: { labels: { ["ü".repeat(100_000)]: "" } } })).rejects.toThrow(
    /spec.metadata.labels/,
  );
  expect(await client.allocate()).toMatchObject({ gameServerName: "a" });
});

test.each(["gRPC", "REST"])(
  "%s passes on the idempotency key header and the caller's cancellation",
  async (protocol) => {
    const held = new HeldAllocator();
    const { port } = await openTestService(held.allocate);
    using client = new GrpcClient(port);
    const caller = new AbortController();
    const options = { headers: { "idempotency-key": "match-1" }, signal: caller.signal };
    const response = protocol === "gRPC" ? client.allocate({}, options) : postAllocation(port, {}, options);
    const { request, signal } = await held.call(0);
    expect([request.spec?.idempotencyKey, signal.aborted]).toEqual(["match-1", false]);
    caller.abort();
    await expect(response).rejects.toThrow(/cancel|abort/i);
    await aborted(signal);
  },
);

test("a gRPC deadline of years does not expire at once", { tags: "extra" }, async () => {
  const { port } = await openTestService((await openTestCluster([])).allocate);
  const headers = { "grpc-timeout": "99999999H" };
  const response = createClient(AllocationService, connectTo(port)).allocate(
    { namespace: "default", waitSeconds: 1 },
    { headers },
  );
  await expect(response).rejects.toThrow(NO_SERVER);
});

test("REST honors Grpc-Timeout", async () => {
  const { port } = await openTestService(new HeldAllocator().allocate);
  expect(await postAllocation(port, {}, { headers: { "grpc-timeout": "5m" } })).toMatchObject({ status: 504 });
});

test("both protocols pass the caller's deadline on", async () => {
  const held = new HeldAllocator();
  const { port } = await openTestService(held.allocate);
  const requests = [
    () => postAllocation(port, {}, { headers: { "grpc-timeout": "90S" } }),
    () => createClient(AllocationService, connectTo(port)).allocate({}, { timeoutMs: 90_000 }),
  ];
  for (const [position, send] of requests.entries()) {
    const response = send();
    const call = await held.call(position);
    expect(call.deadline.remainingMs).toBeGreaterThan(60_000);
    expect(call.deadline.remainingMs).toBeLessThanOrEqual(90_000);
    call.succeed("a");
    await response;
  }
});

test("a shutdown fails health checks, rejects waiting requests and finishes running ones", async () => {
  const held = new HeldAllocator();
  const draining = new AbortController();
  const { port, close } = await openTestService(held.allocate, { draining: draining.signal });
  using client = new GrpcClient(port);
  const watch = createClient(Health, connectTo(port)).watch({})[Symbol.asyncIterator]();
  expect((await watch.next()).value).toMatchObject({ status: 1 });
  draining.abort();
  expect((await watch.next()).value).toMatchObject({ status: 2 });
  expect(await client.call(Health.method.check, {})).toMatchObject({ status: 2 });

  const running = [
    client.allocate(),
    postAllocation(port, {}, { headers: { connection: "keep-alive" } }).then(({ body }) => body),
  ];
  const waiting = client.allocate({ waitSeconds: 50 });
  await held.call(2);
  const closed = close(600_000);
  await expect(waiting).rejects.toMatchObject({ code: 14, details: "the allocator is shutting down" });
  for (const call of held.calls) call.succeed("a");
  expect(await Promise.all(running)).toMatchObject([{ gameServerName: "a" }, { gameServerName: "a" }]);
  expect((await watch.next()).done).toBe(true);
  await closed;
});
