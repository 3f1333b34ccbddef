/**
 * Every caller of the table against every call of the allocator: directly, through the processor and through another cluster.
 * @module-tag slow
 */
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { inspect } from "node:util";
import type { DescMethod, DescMethodUnary } from "@bufbuild/protobuf";
import { Registry } from "@prometheus-io/client";
import { describe, expect, onTestFinished, test } from "vitest";
import { pipelineToProcessor } from "#allocation/pipeline.ts";
import { ProcessorClient } from "#allocation/processor/processor-client.ts";
import { openProcessorServer } from "#allocation/processor/processor-server.ts";
import type { AllocatorServiceOptions } from "#allocation/serve/allocator-service.ts";
import { TokenStore } from "#allocation/serve/token-store.ts";
import { parseClientPermissions } from "#api/allocation/permissions.ts";
import { SECRETS } from "#api/core/resources.ts";
import { GAMESERVERALLOCATIONPOLICIES } from "#api/multicluster/gameserverallocationpolicy.ts";
import type { Client } from "#kube/client.ts";
import { type ServiceSettings, serviceListeners } from "#local/control-plane/service-listeners.ts";
import { readEndpoints } from "#local/service-endpoints.ts";
import { parseCertificates } from "#net/tls/pem.ts";
import { ClientTrust } from "#net/tls/trust-anchors.ts";
import { MatchRequestSchema, MatchService } from "#proto/gen/stadion/matches/v1/matches_pb.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { gates } from "#tests/controller-harness/embedded-api.ts";
import { lobbyServer } from "#tests/controller-harness/matches.ts";
import { GrpcClient } from "#tests/process-harness/allocator-clients.ts";
import { openTestCluster, openTestService, runDuringTest } from "#tests/process-harness/allocator-fixtures.ts";
import { Backend } from "./backend.ts";
import { AUTHORITY, Connection, GAMES, HUB, issue, type Presented, present } from "./callers.ts";
import { methodsAt, nameOf, requestFor, restRoutesOf } from "./routes.ts";
import { ALLOCATORS, CALLS, type Caller, type Callers, CLIENT_PERMISSIONS, PROCESSOR_CALLS } from "./table.ts";

type Served = Pick<Backend, "allocate" | "matches">;

/** It never advances, so that no call times out on a busy machine. */
const clock = new FakeClock(Date.now());
const tls = {
  certificate: { current: await issue("allocator"), onChange() {} },
  clientAuthorities: { current: await ClientTrust.of(parseCertificates(AUTHORITY)), onChange() {} },
};
const MTLS = { tls, clientPermissions: parseClientPermissions(CLIENT_PERMISSIONS) };

let discovered: Promise<DescMethod[]> | undefined;

function discover(): Promise<DescMethod[]> {
  const { allocate, matches } = new Backend();
  discovered ??= openTestService(allocate, { matches }).then(({ port }) => methodsAt(port));
  return discovered;
}

async function onKubernetes({ allocate, matches }: Served, options: Partial<AllocatorServiceOptions>) {
  const { port } = await openTestService(allocate, { matches, clock, ...options });
  return (caller: Presented) => new Connection(port, caller, options.tls && AUTHORITY);
}

async function onOneMachine(
  served: Served,
  client: Client,
  settings: Partial<ServiceSettings>,
  tokenStore?: TokenStore,
) {
  const folder = mkdtempDisposableSync(join(tmpdir(), "stadion-access-"));
  onTestFinished(() => folder.remove());
  const listeners = serviceListeners({
    ...{ dataDir: folder.path, allocatorPort: 0, metricsPort: 0, minPort: 1, maxPort: 1, allocatorName: "" },
    ...{ allocatorAddress: "127.0.0.1", allocatorMtls: false, ...settings, tokenStore },
    ...{ ...served, client, gates, registry: new Registry(), clock, log },
  });
  runDuringTest(listeners);
  await listeners.ready?.();
  const { port } = new URL((await readEndpoints(folder.path))!.allocatorUrl);
  return (caller: Presented) => new Connection(Number(port), caller);
}

type Open = (served: Served, client: Client, store: TokenStore) => Promise<(caller: Presented) => Connection>;

const OPEN: Record<keyof typeof ALLOCATORS, Open> = {
  "mTLS and tokens": (served, _, store) => onKubernetes(served, { ...MTLS, tokens: { store } }),
  mTLS: (served) => onKubernetes(served, MTLS),
  "mTLS, with read for *": (served) =>
    onKubernetes(served, { tls, clientPermissions: parseClientPermissions("*=read,janitor=end") }),
  plaintext: (served) => onKubernetes(served, { clientPermissions: MTLS.clientPermissions }),
  "a local cluster": (served, client) => onOneMachine(served, client, {}),
  "a local cluster with an allowed host": (served, client) =>
    onOneMachine(served, client, { allocatorAllowedHosts: new Set(["proxy.example"]) }),
  "a local cluster with tokens": (served, client, store) => onOneMachine(served, client, {}, store),
};

/** A cluster that has the callers' tokens. */
async function openCluster(table: Callers) {
  const cluster = await openTestCluster([], { clock });
  const callers: (Caller & { name: string; presented: Presented })[] = [];
  for (const [name, caller] of Object.entries(table))
    callers.push({ ...caller, name, presented: await present(caller, cluster.client) });
  const store = new TokenStore(cluster.client, { clock, log });
  runDuringTest(store);
  await expect.poll(() => store.isLoaded, { interval: 5, timeout: 60_000 }).toBe(true);
  return { ...cluster, callers, store };
}

function expected({ gets }: Caller, method: DescMethod): string {
  if (typeof gets === "string") return gets;
  return gets.includes(CALLS[nameOf(method)]!.needs) ? "OK" : "PermissionDenied";
}

/** Each way to send a request: over gRPC, and over each of its REST routes. */
function waysOf(connection: Connection, method: DescMethod, fields: object): [string, () => Promise<string>][] {
  const request = requestFor(method, fields);
  return [
    [nameOf(method), () => connection.grpc(method, request)],
    ...restRoutesOf(method).map((route): [string, () => Promise<string>] => [
      route,
      () => connection.rest(route, request),
    ]),
  ];
}

/** Collects the cells that differ from the table. */
class Cells {
  readonly #wrong: string[] = [];
  #count = 0;

  add(cell: string, found: object, wanted: object): void {
    this.#count++;
    const [text, wantedText] = [JSON.stringify(found), JSON.stringify(wanted)];
    if (text !== wantedText) this.#wrong.push(`${cell}: ${text} instead of ${wantedText}`);
  }

  check(): void {
    expect(this.#wrong).toEqual([]);
    expect(this.#count).toBeGreaterThan(0);
  }
}

test("every route of the allocator has a row, and every row a route", async () => {
  const routes = (await discover()).map((method) => [nameOf(method), restRoutesOf(method)]);
  const rows = Object.entries(CALLS).map(([name, { rest }]) => [name, rest ? [rest] : []]);
  expect(Object.fromEntries(routes)).toEqual(Object.fromEntries(rows));
});

test("the processor serves only the calls that the table lists", async () => {
  const { port } = await openProcessor(new Backend());
  expect((await methodsAt(port)).map(nameOf).sort()).toEqual(PROCESSOR_CALLS.toSorted());
});

async function checkDirectCalls(name: keyof typeof OPEN): Promise<void> {
  const { client, callers, store } = await openCluster(ALLOCATORS[name]);
  const [backend, cells] = [new Backend(), new Cells()];
  const connect = await OPEN[name](backend, client, store);
  for (const caller of callers) {
    using connection = connect(caller.presented);
    for (const method of await discover()) {
      const result = expected(caller, method);
      const methods = result === "OK" && CALLS[nameOf(method)]?.needs !== "connect" ? [method.localName] : [];
      const ways = waysOf(connection, method, { namespace: GAMES });
      // Anyone can claim to be another cluster, so that must change nothing.
      const claim = requestFor(method, { namespace: GAMES, forwarded: { caller: "certificate:backend" } });
      if (result === "PermissionDenied" && claim.forwarded)
        ways.push([`${method.name} as if forwarded`, () => connection.grpc(method, claim)]);
      for (const [route, send] of ways)
        cells.add(`${caller.name}, ${route}`, await backend.during(GAMES, send), { result, methods });
      // A handshake precedes the call, so one of each protocol shows all.
      if (result === "no connection" && ways.length > 1) break;
    }
  }
  cells.check();
}

for (const name of Object.keys(OPEN) as (keyof typeof OPEN)[]) {
  const tags = ["mTLS and tokens", "a local cluster"].includes(name) ? [] : ["slow"];
  test(`each caller gets what the table says from: ${name}`, { tags }, () => checkDirectCalls(name));
}

test("a caller without the permission read cannot look up a match's address or annotations", {
  tags: "slow",
}, async () => {
  const cluster = await openTestCluster([lobbyServer("a")]);
  const { port } = await openTestService(cluster.allocate, { matches: cluster.matches });
  using grpc = new GrpcClient(port);
  const name = { namespace: "default", matchId: "m-1" };
  const { address } = await grpc.allocate({ ...name, metadata: { annotations: { password: "sesame" } } });
  const { matchUid } = await grpc.call(MatchService.method.locateMatch, name);
  const lookups = MatchService.methods.filter(
    (method) => method.input === MatchRequestSchema && CALLS[nameOf(method)]?.needs === "allocate",
  );
  const responses: Record<string, unknown> = {};
  for (const method of lookups as DescMethodUnary[])
    for (const fields of [name, { ...name, gameServerName: "a", matchUid }])
      responses[`${method.name} ${Object.keys(fields)}`] = await grpc.call(method, fields).catch(String);
  expect(responses["LocateMatch namespace,matchId"]).toMatchObject({ matchUid });
  for (const secret of [address, "sesame"]) expect(inspect(responses, { depth: null })).not.toContain(secret);
});

async function openProcessor({ allocate, matches }: Served) {
  const options = { host: "127.0.0.1", port: 0, pullIntervalMs: 600_000, gates, clock, log };
  const server = await openProcessorServer({ ...options, allocate, matches });
  onTestFinished(() => server.close(0));
  server.lead();
  return server;
}

async function throughProcessor(cluster: Served & { readonly client: Client }): Promise<Served> {
  const { port } = await openProcessor(cluster);
  const addresses = async () => [`127.0.0.1:${port}`];
  const processor = new ProcessorClient({ addresses, clientId: "test", maxBatchSize: 10, clock, log });
  const pipeline = pipelineToProcessor(processor, { client: cluster.client, gates, clock, log });
  runDuringTest(...pipeline.runnables);
  return pipeline;
}

/** Adds a policy in the namespace `from` for the namespace `to` of another cluster. */
async function addPolicy(client: Client, from: string, to: string, port: number, secret: Presented, name = "far") {
  if (name === "far") await client.raw("POST", "/api/v1/namespaces", { metadata: { name: from } });
  const { certificate, key, token } = secret;
  const metadata = { namespace: from, name, labels: { "topology.kubernetes.io/region": name } };
  const texts = Object.entries({ "ca.crt": AUTHORITY, "tls.crt": certificate, "tls.key": key, token });
  const data = Object.fromEntries(texts.flatMap(([file, text]) => (text ? [[file, btoa(text)]] : [])));
  await client.create(SECRETS, { apiVersion: "v1", kind: "Secret", metadata, data });
  const allocationEndpoints = [`127.0.0.1:${port}`];
  await client.create(GAMESERVERALLOCATIONPOLICIES, {
    apiVersion: "multicluster.agones.dev/v1",
    kind: "GameServerAllocationPolicy",
    metadata,
    spec: {
      priority: name === "far" ? 1 : 2,
      weight: 1n,
      connectionInfo: { clusterName: name, namespace: to, secretName: name, allocationEndpoints },
    },
  });
}

const TO_FAR = { region: "far", multiClusterSetting: { enabled: true } };
const forwardedMethods = async () => (await discover()).filter((method) => CALLS[nameOf(method)]?.isForwarded);

/** The other cluster accepts the same credentials as this one. */
async function openPair(table: Callers) {
  const [home, far] = [await openCluster(table), new Backend()];
  const options = { ...MTLS, tokens: { store: home.store }, clock };
  const { port } = await openTestService(far.allocate, { matches: far.matches, ...options });
  const trusted = await present({ certificate: "backend" }, home.client);
  return { home, far, port, options, trusted };
}

async function checkForwardedCalls(table: Callers, route: "direct" | "processor"): Promise<void> {
  const { home, far, port, options, trusted } = await openPair(table);
  await addPolicy(home.client, GAMES, GAMES, port, trusted);
  await addPolicy(home.client, HUB, "private", port, trusted);
  const [connect, cells] = [
    await onKubernetes(route === "direct" ? home : await throughProcessor(home), options),
    new Cells(),
  ];
  for (const caller of home.callers) {
    using connection = connect(caller.presented);
    for (const method of await forwardedMethods()) {
      const reaches = async (target: string, fields: object) => {
        const { methods } = await far.during(target, () => connection.grpc(method, requestFor(method, fields)));
        return { isReached: methods.length > 0 };
      };
      const [cell, isReached] = [`${caller.name}, ${method.name}`, expected(caller, method) === "OK"];
      cells.add(cell, await reaches(GAMES, { namespace: GAMES, ...TO_FAR }), { isReached });
      // No token covers the namespace that this policy leads to.
      if (isReached)
        cells.add(`${cell}, onward`, await reaches("private", { namespace: HUB, ...TO_FAR }), {
          isReached: !caller.token,
        });
    }
  }
  cells.check();
}

async function checkPolicies(table: Callers): Promise<void> {
  const { home, far, port, options, trusted } = await openPair(table);
  for (const [at, { presented }] of home.callers.entries()) {
    await addPolicy(home.client, `via-${at}`, GAMES, port, presented);
    // A refused allocation would otherwise be repeated for seconds.
    await addPolicy(home.client, `via-${at}`, "spare", port, trusted, "spare");
  }
  using connection = (await onKubernetes(home, options))(trusted);
  const cells = new Cells();
  for (const [at, caller] of home.callers.entries())
    for (const method of await forwardedMethods()) {
      const request = requestFor(method, { namespace: `via-${at}`, ...TO_FAR });
      const { methods } = await far.during(GAMES, () => connection.grpc(method, request));
      const isReached = methods.includes(method.localName);
      cells.add(`${caller.name}, ${method.name}`, { isReached }, { isReached: expected(caller, method) === "OK" });
    }
  cells.check();
}

const EVERYONE = ALLOCATORS["mTLS and tokens"];
const SAMPLE = ["a certificate", "a token", "a token that may do both", "a read-only token"];
const SOME = Object.fromEntries(Object.entries(EVERYONE).filter(([name]) => SAMPLE.includes(name)));

for (const [callers, table, tags] of [
  ["the main callers", SOME, []],
  ["all callers", EVERYONE, ["slow"]],
] as [string, Callers, string[]][])
  describe(`through another cluster, for ${callers}`, { tags }, () => {
    test("a policy with every permission lends none to a caller", () => checkForwardedCalls(table, "direct"));
    test("the processor keeps a caller's limits", () => checkForwardedCalls(table, "processor"));
    test("a caller with every permission lends none to a policy", () => checkPolicies(table));
  });
