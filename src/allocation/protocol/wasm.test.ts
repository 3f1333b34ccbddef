/** A request with a plugin on each path, and beside allocators that lack the feature. */
import { expect, onTestFinished, test } from "vitest";
import { featureGates } from "#api/agones/feature-gates.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { ALLOCATIONKEYS } from "#api/allocation/coordination.ts";
import { defaultAllocation } from "#api/allocation/defaults.ts";
import type { GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import { validateAllocation } from "#api/allocation/validate.ts";
import { PLUGIN_NOT_RUN } from "#api/allocation/wasm.ts";
import { stringifyJson } from "#api/meta/json.ts";
import { allocationGroup } from "#extensions/allocation-group.ts";
import { GameServerSelector_GameServerState as State } from "#proto/gen/allocation/allocation_pb.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import { requestOf } from "#tests/controller-harness/allocation.ts";
import { callFor, sender } from "#tests/controller-harness/calls.ts";
import { openFakeClusters } from "#tests/controller-harness/fake-clusters.ts";
import { allocatorOf, editServer, LOADED } from "#tests/controller-harness/matches.ts";
import { sessionServer, takeSession, WASM } from "#tests/controller-harness/session-plugin.ts";
import { GrpcClient } from "#tests/process-harness/allocator-clients.ts";
import { openTestCluster, openTestService, runDuringTest } from "#tests/process-harness/allocator-fixtures.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { authority } from "#tests/process-harness/guarded-service.ts";
import { pluginFailed } from "../failure.ts";
import { chain, refused } from "../outcome.ts";
import { validate } from "../pipeline.ts";
import { ProcessorClient } from "../processor/processor-client.ts";
import { openProcessorServer } from "../processor/processor-server.ts";
import { forwardedRequest } from "./forwarded-request.ts";
import { fromRequest } from "./request.ts";

const gates = featureGates({ WasmAllocation: true });
const selectors = [{ gameServerState: "Allocated" }, { gameServerState: "Ready" }];
const inDefault = (spec: GameServerAllocationSpec) => ({ ...requestOf(spec), metadata: { namespace: "default" } });

const openCluster = (own = gates) => openTestCluster([sessionServer("a")], { gates: own, callPlugin: takeSession });

async function viaProcessor(own = gates) {
  const { allocate } = await openCluster(own);
  const server = await openProcessorServer({
    allocate,
    gates: own,
    host: "127.0.0.1",
    port: 0,
    pullIntervalMs: 1000,
    clock,
    log,
  });
  onTestFinished(() => server.close(0));
  server.lead();
  const addresses = async (): Promise<string[]> => [`127.0.0.1:${server.port}`];
  const client = new ProcessorClient({ addresses, clientId: "test", maxBatchSize: 7, clock, log });
  runDuringTest(client);
  return chain([validate(gates)], client.allocate);
}

test("each protocol runs a plugin through the processor, repeats another's key, and warns in a dry run", async () => {
  const allocate = await viaProcessor();
  const { port } = await openTestService(allocate, { gates });
  using grpc = new GrpcClient(port);
  const group = allocationGroup({ allocate, gates, clock });
  const wasm = { from: { url: { service: { name: "plugins" } } }, hash: "" };
  const path = "/apis/allocation.agones.dev/v1/namespaces/default/gameserverallocations";
  const aggregated = (idempotencyKey: string, query = "") =>
    group.handle({
      method: "POST",
      path,
      query: new URLSearchParams(query),
      headers: {},
      body: { spec: { selectors, wasm, idempotencyKey } },
      user: { username: "admin", groups: [] },
      signal: new AbortController().signal,
    });
  const rest = async (idempotencyKey: string, query = "") => {
    const body = JSON.stringify({ namespace: "default", selectors, wasm, idempotencyKey });
    const response = await fetch(`http://127.0.0.1:${port}/gameserverallocation?${query}`, { method: "POST", body });
    return { headers: Object.fromEntries(response.headers), body: await response.json() };
  };
  const gameServerSelectors = [State.ALLOCATED, State.READY].map((gameServerState) => ({ gameServerState }));
  const all = async (keys: string): Promise<unknown[]> => {
    const [first = "", second = "", idempotencyKey] = keys;
    const message = { namespace: "default", gameServerSelectors, wasm, idempotencyKey };
    const replies = [await aggregated(first), await rest(second), await grpc.allocate(message)];
    return replies.map((reply) => /"session":"(\d)"/.exec(stringifyJson(reply))?.[1]);
  };
  for (const reply of [await aggregated("", "dryRun=All"), await rest("", "dryRun=All")])
    expect(reply).toMatchObject({ headers: { warning: expect.stringContaining(PLUGIN_NOT_RUN) } });
  expect(await all("abc")).toEqual(["1", "2", "3"]);
  expect(await all("cab")).toEqual(["3", "1", "2"]);
});

test("a cluster with the gate accepts a forwarded request, with every field of its plugin", () => {
  const service = { namespace: "tools", name: "plugins", path: "/a.wasm", port: 443 };
  const url = { service, caBundle: btoa(authority.certificate) };
  const wasm = { function: "f", config: { a: "b" }, hash: "0".repeat(64), from: { url } };
  for (const exclusiveKey of [undefined, "world"]) {
    const request = fromRequest(forwardedRequest(inDefault({ wasm, selectors, exclusiveKey }), "default"), gates);
    expect([request.spec?.wasm, request.spec?.selectors]).toEqual([wasm, selectors]);
    expect(validateAllocation(defaultAllocation(request, gates), gates)).toEqual([]);
  }
});

test("a processor without the gate is unavailable for the request", async () => {
  const send = sender(await viaProcessor(featureGates()), clock);
  await expect(send(inDefault({ wasm: WASM }))).rejects.toMatchObject({ reported: { reason: "UNAVAILABLE" } });
  expect((await send(inDefault({}))).status?.gameServerName).toBe("a");
});

test("a cluster that drops the field refuses the request, and is skipped", async () => {
  const { endpoint, send, clock: time } = await openFakeClusters(["old", "new"]);
  const old = chain([validate(gates)], () => Promise.reject(new Error("the request was accepted")));
  endpoint("old").allocate = async (message) => {
    const request = fromRequest({ ...message, wasm: undefined }, gates);
    return old(request, callFor(request, time)) as never;
  };
  expect(await send({ wasm: WASM, idempotencyKey: "k" })).toMatchObject({ outcome: "new" });
  const explained = await send({ wasm: WASM, explain: true });
  expect(explained.status?.clusters?.[0]?.message).toContain("cannot run Wasm plugins");
});

test("a plugin that fails in another cluster is not repeated, and leaves that cluster in use", async () => {
  const { endpoint, send } = await openFakeClusters(["near", "far"]);
  const near = endpoint("near");
  const allocate = near.allocate.bind(near);
  let runs = 0;
  near.allocate = async (message, ...rest) =>
    message.wasm ? refused(pluginFailed(`run ${++runs}`)) : allocate(message, ...rest);
  for (let each = 0; each < 10; each++) expect(await send({ wasm: WASM })).toMatchObject({ outcome: "far" });
  expect(runs).toBe(10);
  expect(await send()).toMatchObject({ outcome: "near" });
});

test("callers that wait for one load keep their own sessions, and an expired key never gives another's", async () => {
  const { client, allocate } = await openCluster();
  const send = allocatorOf(allocate, clock);
  const first = { selectors, wasm: WASM, loadSeconds: 10, matchId: "m" };
  const waitForSession = (session: string) =>
    eventually(
      async () => expect((await client.get(GAMESERVERS, "default", "a")).metadata.annotations?.session).toBe(session),
      { every: 5 },
    );
  const results = [send(first)];
  await waitForSession("1");
  results.push(send({ ...first, matchId: undefined }));
  await waitForSession("2");
  await editServer(client, "a", {}, LOADED);
  expect((await Promise.all(results)).map(({ metadata }) => metadata?.annotations?.session)).toEqual(["1", "2"]);

  for (const { metadata } of (await client.list(ALLOCATIONKEYS)).items)
    await client.delete(ALLOCATIONKEYS, "default", metadata.name ?? "");
  await expect(send(first)).rejects.toThrow("KEY_REUSED");
});
