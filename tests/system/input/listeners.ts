/** Every kind of HTTP and gRPC listener, opened in this process with a clock that the test moves. */
import { type AddressInfo, createServer, type Server } from "node:net";
import { join } from "node:path";
import { Registry } from "@prometheus-io/client";
import { onTestFinished } from "vitest";
import type { Allocate } from "#allocation/outcome.ts";
import { openProcessorServer } from "#allocation/processor/processor-server.ts";
import type { ApiHandler } from "#api/meta/exchange.ts";
import { startDashboard } from "#dashboard/server.ts";
import { createExtensionsServer } from "#extensions/https-server.ts";
import { createClient } from "#kube/api-client.ts";
import type { Client } from "#kube/client.ts";
import { httpTransport } from "#kube/transport/transport-http.ts";
import { serviceListeners } from "#local/control-plane/service-listeners.ts";
import { readEndpoints } from "#local/service-endpoints.ts";
import { dataFolder } from "#local/testing/embedded-api-fixture.ts";
import { createHttpServer } from "#local-kube/apiserver/http-server.ts";
import { type AgentServerOptions, createAgentServer } from "#local-kube/node/agent-server.ts";
import { listen } from "#net/http/listen.ts";
import { createTimedServer } from "#net/http/peer-timeouts.ts";
import { selfSignedCertificate } from "#net/tls/self-signed.ts";
import { HttpPingServer } from "#ping/http-response.ts";
import { type Clock, systemClock } from "#runtime/clock.ts";
import { createHealthChecks, healthHandler } from "#runtime/health.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import type { Runnable } from "#runtime/runnable.ts";
import { SdkListeners } from "#sdkserver/listeners.ts";
import { endpointsFactory, type Protocol } from "#sdkserver/node/endpoints.ts";
import { sdkMethods } from "#sdkserver/sdk-handlers.ts";
import { startSession } from "#sdkserver/testing/session-fixture.ts";
import { gates } from "#tests/controller-harness/embedded-api.ts";
import { allocatedAs, openTestService, runDuringTest } from "#tests/process-harness/allocator-fixtures.ts";
import type { Target } from "./raw-peer.ts";

const host = "127.0.0.1";
const serving = await selfSignedCertificate({ commonName: "server", addresses: [host], clock: systemClock });
const certificate = { current: serving, onChange() {} };
const ca = serving.certificate;
const respondsAtOnce: ApiHandler = async () => ({ type: "json", status: 200, value: {} });
const allocatesAtOnce: Allocate = async (request) => allocatedAs(request, "a");

async function run<T extends Runnable>(runnable: T): Promise<T> {
  runDuringTest(runnable);
  await runnable.ready?.();
  return runnable;
}

async function serve(server: Server): Promise<Target> {
  await listen(server, { host, port: 0 });
  onTestFinished(() => void server.close());
  return { address: (server.address() as AddressInfo).port };
}

export async function allocator(clock: Clock, useTls = false, allocate = allocatesAtOnce): Promise<Target> {
  const { port } = await openTestService(allocate, { clock, ...(useTls && { tls: { certificate } }) });
  return { address: port, ...(useTls && { ca }) };
}

export async function processor(clock: Clock): Promise<Target> {
  const server = await openProcessorServer({
    allocate: allocatesAtOnce,
    gates,
    host,
    port: 0,
    pullIntervalMs: 60_000,
    clock,
    log,
  });
  onTestFinished(() => server.close(0));
  server.lead();
  return { address: server.port };
}

export async function extensions(clock: Clock, handler = respondsAtOnce): Promise<Target> {
  const frontProxy = { guard: () => ({ username: "anyone", groups: [] }), authority: undefined, onChange() {} };
  const server = await run(createExtensionsServer({ handler, certificate, frontProxy, host, port: 0, clock, log }));
  return { address: server.port, ca };
}

/** The token is `token`. */
export async function localApi(clock: Clock, on: "port" | "socket", handler = respondsAtOnce): Promise<Target> {
  const path = join(dataFolder(), "api.sock");
  const server = createHttpServer(handler, { token: "token", clock, log });
  onTestFinished(() => server.close());
  if (on === "port") return { address: await server.listenTcp({ host, port: 0, tls: serving }), ca };
  await server.listenSocket(path);
  return { address: path };
}

export async function nodeAgent(clock: Clock, options: Partial<AgentServerOptions> = {}): Promise<Target> {
  const socketPath = join(dataFolder(), "agent.sock");
  await run(createAgentServer({ socketPath, clock, ...options } as AgentServerOptions));
  return { address: socketPath };
}

export async function localMetrics(clock: Clock): Promise<Target> {
  const dataDir = dataFolder();
  const ports = { allocatorPort: 0, metricsPort: 0, minPort: 7000, maxPort: 7001 };
  const settings = { dataDir, allocatorAddress: host, allocatorMtls: false, allocatorName: "", ...ports };
  await run(
    serviceListeners({
      ...settings,
      client: {} as Client,
      allocate: allocatesAtOnce,
      gates,
      registry: new Registry(),
      clock,
      log,
    }),
  );
  return { address: Number(new URL((await readEndpoints(dataDir))?.metricsUrl ?? "").port) };
}

/** As the sidecar and the programs on Kubernetes create it. */
export const health = (clock: Clock): Promise<Target> =>
  serve(createTimedServer(clock, healthHandler(createHealthChecks())));

export async function ping(clock: Clock): Promise<Target> {
  const server = await run(new HttpPingServer({ host, port: 0, response: "ok", health: createHealthChecks(), clock }));
  return { address: server.port };
}

export async function dashboard(clock: Clock): Promise<Target> {
  const transport = httpTransport({ socketPath: join(dataFolder(), "api.sock") });
  const labels = { cluster: "test", namespace: "default", commandPrefix: "stadion", curl: async () => "" };
  const started = await startDashboard({
    ...labels,
    client: createClient(transport),
    transport,
    clock,
    port: 0,
    readOnly: true,
  });
  onTestFinished(async () => await started[Symbol.asyncDispose]());
  return { address: Number(new URL(started.url).port) };
}

/** The ports of the sidecar, of local mode, and of each game on a local cluster. */
export async function sdkServer(clock: Clock, protocol: Protocol): Promise<Target> {
  const listeners = new SdkListeners({ host, portRange: { first: 0, last: 0 }, clock, random: () => 0 });
  const pair = await listeners.open({ session: startSession().session, gates, log });
  onTestFinished(() => pair.close());
  return { address: pair[`${protocol}Port`] };
}

export function nodeSdkServer(clock: Clock, protocol: Protocol, maxConnections = 64): Promise<Target> {
  const methods = sdkMethods(startSession().session, gates);
  const endpoints = endpointsFactory(clock, maxConnections)({ grpc: methods, http: methods });
  onTestFinished(() => endpoints.close());
  return serve(createServer({ pauseOnConnect: true }, (socket) => endpoints.serve(protocol, socket)));
}
