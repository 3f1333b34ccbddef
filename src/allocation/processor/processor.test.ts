/** @module-tag extra */
import { once } from "node:events";
import { connect } from "node:http2";
import { type AddressInfo, connect as connectTcp, createServer, type Socket } from "node:net";
import { create, toBinary } from "@bufbuild/protobuf";
import { expect, onTestFinished, test } from "vitest";
import type { GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import { frame } from "#net/grpc/grpc-frame.ts";
import { Processor, ProcessorMessageSchema } from "#proto/gen/allocation/processor_pb.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { requestOf, serverOf } from "#tests/controller-harness/allocation.ts";
import { type CallOptions, sender } from "#tests/controller-harness/calls.ts";
import { gates } from "#tests/controller-harness/embedded-api.ts";
import { HeldAllocator, openTestCluster, runDuringTest } from "#tests/process-harness/allocator-fixtures.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { resultOf, startCall } from "#tests/process-harness/raw-grpc.ts";
import { noServer, overloaded, statusFailure } from "../failure.ts";
import { type Allocate, refused } from "../outcome.ts";
import { withLastResult } from "./find-processor.ts";
import { ProcessorClient } from "./processor-client.ts";
import { openProcessorServer, type ProcessorServer } from "./processor-server.ts";

async function openProcessor(allocate: Allocate, leads = true, checkApi = async () => {}): Promise<ProcessorServer> {
  // No test may depend on periodic pulls.
  const server = await openProcessorServer({
    allocate,
    checkApi,
    gates,
    host: "127.0.0.1",
    port: 0,
    pullIntervalMs: 600_000,
    clock,
    log,
  });
  onTestFinished(() => server.close(0));
  if (leads) server.lead();
  return server;
}

function clientOf(servers: readonly { port: number }[], time = clock) {
  const addresses = async (): Promise<string[]> => servers.map(({ port }) => `127.0.0.1:${port}`);
  const client = new ProcessorClient({ addresses, clientId: "test", maxBatchSize: 7, clock: time, log });
  runDuringTest(client);
  return async (spec: GameServerAllocationSpec = {}, options: CallOptions = {}) => {
    const request = { ...requestOf(spec), metadata: { namespace: "default" } };
    return (await sender(client.allocate, time)(request, options)).status;
  };
}

test("two clients get each server once, and a dry run takes none", { tags: "main" }, async () => {
  const names = Array.from({ length: 40 }, (_, index) => `server-${index}`);
  const processor = await openProcessor((await openTestCluster(names.map((name) => serverOf(name)))).allocate);
  const [first, second] = [clientOf([processor]), clientOf([processor])];
  expect(await first({}, { dryRun: true })).toMatchObject({ state: "Allocated", source: "local" });
  const results = await Promise.all(names.map((_, index) => (index % 2 ? first() : second())));
  expect(results.map((status) => status?.gameServerName).sort()).toEqual(names.sort());
  expect(await first()).toEqual({
    state: "UnAllocated",
    gameServerName: "",
    source: "",
    errorInfo: { reason: "NO_SERVER" },
  });
});

test("the caller's deadline reaches the processor, and an overload error comes back unchanged", async () => {
  const timeouts: number[] = [];
  const outcome = refused(overloaded("requests"));
  const allocate = clientOf([
    await openProcessor(async (_, { deadline }) => {
      timeouts.push(deadline.remainingMs);
      return outcome;
    }),
  ]);
  for (const timeoutMs of [undefined, 90_000])
    await expect(allocate({}, { timeoutMs })).rejects.toMatchObject({ outcome });
  expect(timeouts.map((ms) => Math.ceil(ms / 30_000))).toEqual([Number.POSITIVE_INFINITY, 3]);
});

test("the processor learns whether the caller can try another cluster", async () => {
  const seen: boolean[] = [];
  const processor = await openProcessor(async (_, { hasAlternative }) => {
    seen.push(hasAlternative);
    return refused(noServer("UnAllocated"));
  });
  const allocate = clientOf([processor]);
  for (const next of ["url", undefined] as const)
    await allocate({}, { hint: { id: "a", next, followsOverload: false } });
  expect(seen).toEqual([true, false]);
});

test("every request field reaches the processor", { tags: "main" }, async () => {
  const matchExpressions = [
    { key: "map", operator: "NotIn", values: ["a"] },
    { key: "x", operator: "Exists" },
  ] as const;
  const spec: GameServerAllocationSpec = {
    multiClusterSetting: { enabled: true, policySelector: { matchExpressions } },
    selectors: [
      { matchExpressions, gameServerState: "Allocated", counters: { a: {}, b: { minCount: 2n ** 60n + 1n } } },
      { matchLabels: { empty: "" }, gameServerState: "Ready", lists: { c: { containsValue: "x", maxAvailable: 2n } } },
    ],
    scheduling: "Distributed",
    priorities: [{ type: "List", key: "c", order: "Descending" }],
    metadata: { labels: { a: "b" }, annotations: { c: "d" } },
    counters: { a: { action: "Decrement", amount: 0n }, b: { capacity: 0n } },
    lists: { c: { addValues: ["y"], deleteValues: ["x"] }, d: { capacity: 0n } },
    explain: true,
    idempotencyKey: "key",
    waitSeconds: 20,
    claimTimeoutSeconds: 60,
  };
  const held = new HeldAllocator();
  const response = clientOf([await openProcessor(held.allocate)], new FakeClock())(spec);
  const { request, succeed } = await held.call(0);
  succeed("a");
  await response;
  expect(request.spec).toEqual(spec);
});

test("states, explanations and Kubernetes errors come back unchanged", async () => {
  const explanation = [{ candidates: 1, clauses: [{ clause: "state Ready", removed: 0 }], matched: 1 }];
  const refusal = statusFailure("TooManyRequests", "full", { retryAfterSeconds: 1 });
  const processor = await openProcessor(async (request) =>
    refused(request.spec?.explain ? { ...noServer("Contention"), explanation } : refusal),
  );
  const allocate = clientOf([processor]);
  expect(await allocate({ explain: true })).toEqual({
    state: "Contention",
    gameServerName: "",
    source: "",
    explanation,
    errorInfo: { reason: "CONTENTION" },
  });
  await expect(allocate()).rejects.toMatchObject({ status: refusal.status });
});

test("a waiting request does not hold up its batch, and can be canceled", async () => {
  const held = new HeldAllocator();
  const allocate = clientOf([await openProcessor(held.allocate)]);
  const caller = new AbortController();
  const [waiting, plain] = [allocate({ waitSeconds: 50 }, { signal: caller.signal }), allocate()];
  (await held.call(1)).succeed("a");
  expect(await plain).toMatchObject({ gameServerName: "a" });
  caller.abort(new Error("caller left"));
  await expect(waiting).rejects.toThrow("caller left");
  expect(held.calls[0]?.signal.aborted).toBe(true);
});

const cutOff = () => Promise.reject(new Error("cannot reach the API server"));

async function openPair() {
  const [old, next] = [new HeldAllocator(), new HeldAllocator()];
  const [leader, standby] = [
    await openProcessor(old.allocate, true, cutOff),
    await openProcessor(next.allocate, false),
  ];
  return { old, next, leader, standby, allocate: clientOf([standby, leader]) };
}

test("a leader that stops finishes running requests and hands waiting ones to the next", async () => {
  const { old, next, leader, standby, allocate } = await openPair();
  const responses = [allocate(), allocate({ waitSeconds: 50 })];
  await old.call(1);
  const closed = leader.close(600_000);
  responses.push(allocate());
  old.calls[0]?.succeed("a");
  await closed;
  standby.lead();
  (await next.call(0)).succeed("b");
  (await next.call(1)).succeed("c");
  expect((await Promise.all(responses)).map((status) => status?.gameServerName)).toEqual(["a", "b", "c"]);
});

test("after a lost connection, only keyed requests are sent again", { tags: "main" }, async () => {
  const { old, next, leader, standby, allocate } = await openPair();
  const [plain, keyed] = [allocate(), allocate({ idempotencyKey: "key" })];
  await old.call(1);
  void leader.close(0);
  await expect(plain).rejects.toMatchObject({ code: "Unavailable" });
  await expect(allocate({}, { signal: AbortSignal.timeout(1) })).rejects.toThrow(/timeout/);
  standby.lead();
  (await next.call(0)).succeed("a");
  expect(await keyed).toMatchObject({ gameServerName: "a" });
  expect(next.calls).toHaveLength(1);
});

test.each([
  ["overload", overloaded("requests"), /^lost the connection/],
  ["another refusal", statusFailure("ServiceUnavailable", "not now"), /^not now/],
])("a keyed request that a lost leader held has an unknown outcome after %s", async (_, refusal, message) => {
  const old = new HeldAllocator();
  const [leader, standby] = [
    await openProcessor(old.allocate),
    await openProcessor(async () => refused(refusal), false),
  ];
  const allocate = clientOf([standby, leader]);
  const keyed = allocate({ idempotencyKey: "key" }).catch((error: unknown) => error);
  await old.call(0);
  void leader.close(0);
  standby.lead();
  expect(await keyed).toMatchObject({ outcomeUnknown: true, message: expect.stringMatching(message) });
  await expect(allocate({ idempotencyKey: "other" })).rejects.toMatchObject({ outcomeUnknown: false });
});

test("a standby serves until there is a leader, and still finishes its requests", async () => {
  const held = new HeldAllocator();
  const standby = await openProcessor(
    async (request, call) => (call.dryRun ? refused(noServer("Contention")) : held.allocate(request, call)),
    false,
  );
  const starting = await openProcessor(async () => refused(noServer("UnAllocated")), false);
  standby.standBy();
  const allocate = clientOf([starting, standby]);
  const waiting = allocate({ waitSeconds: 50, idempotencyKey: "key" });
  const { succeed } = await held.call(0);
  starting.lead();
  await eventually(async () => expect(await allocate({}, { dryRun: true })).toMatchObject({ state: "UnAllocated" }));
  succeed("a");
  expect(await waiting).toMatchObject({ gameServerName: "a" });
});

test("a leader that loses its lease cancels its requests, and the keyed ones go to a standby as retries", async () => {
  const { old, next, leader, standby, allocate } = await openPair();
  const hint = { id: "call", next: undefined, followsOverload: false };
  const [plain, keyed] = [allocate(), allocate({ idempotencyKey: "key" }, { hint })];
  expect((await old.call(1)).caller.hint?.retryMs).toBe(0);
  standby.standBy();
  leader.standBy();
  await expect(plain).rejects.toMatchObject({ outcomeUnknown: true });
  const retry = await next.call(0);
  retry.succeed("a");
  expect(await keyed).toMatchObject({ gameServerName: "a" });
  expect(retry.caller.hint?.retryMs).toBeGreaterThan(0);
  expect(old.calls.map(({ signal }) => signal.aborted)).toEqual([true, true]);
});

/** A TCP proxy that can hold back all traffic. */
async function openProxy({ port }: ProcessorServer) {
  const sockets: Socket[] = [];
  let isSilent = false;
  const proxy = createServer((client) => {
    const server = connectTcp(port, "127.0.0.1");
    for (const [from, to] of [
      [client, server],
      [server, client],
    ] as const) {
      sockets.push(from);
      from
        .on("data", (data) => to.write(data))
        .on("error", () => {})
        .on("close", () => to.destroy());
      if (isSilent) from.pause();
    }
  });
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void proxy.close());
  const setSilent = (value: boolean) => {
    isSilent = value;
    for (const socket of sockets) socket[value ? "pause" : "resume"]();
  };
  return { port: (proxy.address() as AddressInfo).port, setSilent };
}

test("keyed requests leave a silent leader, and the others get its late response", { tags: "slow" }, async () => {
  const [old, next] = [new HeldAllocator(), new HeldAllocator()];
  const [leader, standby] = [
    await openProxy(await openProcessor(old.allocate)),
    await openProcessor(next.allocate, false),
  ];
  const allocate = clientOf([standby, leader]);
  const [plain, keyed] = [allocate(), allocate({ idempotencyKey: "key" })];
  const first = await old.call(1);
  standby.standBy();
  leader.setSilent(true);
  const second = await next.call(0);
  leader.setSilent(false);
  await once(first.signal, "abort");
  old.calls[0]?.succeed("a");
  expect(await plain).toMatchObject({ gameServerName: "a" });
  second.succeed("b");
  expect(await keyed).toMatchObject({ gameServerName: "b" });
  expect(next.calls).toHaveLength(1);
});

test("a keyed request is refused for certain once the silent leader has refused it too", { tags: "slow" }, async () => {
  const engine = await openTestCluster([]);
  const [arrived, moved] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const held = new HeldAllocator();
  const leader = await openProxy(
    await openProcessor((request, call) => {
      if (!request.spec?.idempotencyKey) return held.allocate(request, call);
      arrived.resolve();
      return engine.allocate(request, call).finally(() => setImmediate(() => held.calls[0]?.succeed("a")));
    }),
  );
  const standby = await openProcessor(async () => {
    moved.resolve();
    // This response follows the leader's refusal.
    await plain;
    return refused(noServer("UnAllocated"));
  }, false);
  const allocate = clientOf([standby, leader]);
  const plain: Promise<unknown> = allocate();
  const keyed = allocate({ idempotencyKey: "key", waitSeconds: 50 });
  await arrived.promise;
  standby.standBy();
  leader.setSilent(true);
  await moved.promise;
  leader.setSilent(false);
  expect(await keyed).toMatchObject({ errorInfo: { reason: "NO_SERVER" } });
});

test("a standby gets no request while it cannot reach the API server", async () => {
  const held = new HeldAllocator();
  let checks = 0;
  const standby = await openProcessor(held.allocate, false, async () => (++checks === 1 ? cutOff() : undefined));
  standby.standBy();
  const response = clientOf([standby])();
  (await held.call(0)).succeed("a");
  await response;
  expect(checks).toBeGreaterThan(1);
});

test("the last addresses stand in for a lookup that fails or is slow", async () => {
  const time = new FakeClock();
  const slow = Promise.withResolvers<string[]>();
  const lookups = [async () => ["a"], cutOff, () => slow.promise];
  const addresses = withLastResult(() => (lookups.shift() ?? cutOff)(), time);
  expect([await addresses(), await addresses()]).toEqual([["a"], ["a"]]);
  const waiting = addresses();
  await time.advance(200);
  expect(await waiting).toEqual(["a"]);
  slow.resolve(["b"]);
  expect(await addresses()).toEqual(["b"]);
});

test("without a processor, a request times out after 30 seconds", async () => {
  const time = new FakeClock();
  const failure = clientOf([], time)().catch((error: unknown) => error);
  await time.advance(30_000);
  expect(await failure).toMatchObject({ code: "DeadlineExceeded", message: "allocation timeout after 30s" });
});

test("a batch beyond a limit ends the stream with an error that names the limit", async () => {
  const held = new HeldAllocator();
  const session = connect(`http://127.0.0.1:${(await openProcessor(held.allocate)).port}`);
  onTestFinished(() => session.destroy());
  const send = (message: Uint8Array) =>
    resultOf(startCall(session, `/${Processor.typeName}/StreamBatches`).end(frame(message)));
  const payload = { case: "batchRequest" as const, value: { requests: Array(10_001).fill({ request: {} }) } };
  expect(await send(toBinary(ProcessorMessageSchema, create(ProcessorMessageSchema, { payload })))).toEqual({
    code: 3,
    message: "the batch has more than 10000 requests",
  });
  expect(await send(Buffer.alloc(2 * 500_001, "0a00", "hex"))).toEqual({
    code: 3,
    message: "the request has more than 500000 values",
  });
  expect(held.calls).toEqual([]);
});
