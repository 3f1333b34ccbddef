/** The dashboard in this process, on an API server without controllers. */
import { once } from "node:events";
import { type IncomingMessage, request } from "node:http";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";
import { expect, onTestFinished, vi } from "vitest";
import { buildCustomResourceDefinitions } from "#api/definitions/crds.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { podMatchLog } from "#cli/match/pod-match-log.ts";
import type { DashboardOptions } from "#dashboard/options.ts";
import type { Frame } from "#dashboard/protocol.ts";
import { startDashboard } from "#dashboard/server.ts";
import { createClient } from "#kube/api-client.ts";
import type { Transport, TransportRequest } from "#kube/transport/transport.ts";
import { httpTransport } from "#kube/transport/transport-http.ts";
import { apiSocket } from "#local/connection.ts";
import { dataFolder } from "#local/testing/embedded-api-fixture.ts";
import { createHttpServer } from "#local-kube/apiserver/http-server.ts";
import { createApiServer } from "#local-kube/apiserver/server.ts";
import { openObjectStore } from "#local-kube/store/object-store.ts";
import { MemoryStore } from "#local-kube/store/testing/memory-store.ts";
import { systemClock } from "#runtime/clock.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import { eventually } from "#tests/process-harness/eventually.ts";

const definitions = buildCustomResourceDefinitions() as unknown as readonly JsonObject[];

/** The API server on a data folder's socket, in real time. The dashboard needs neither its database nor its TLS port. */
async function open(folder: string) {
  const shared = { clock: systemClock, log };
  const objects = await openObjectStore(new MemoryStore(), { ...shared, volatile: () => false });
  const server = createApiServer({ ...shared, objects, admission: [], groups: [], definitions, version: "1" });
  const stop = new AbortController();
  const running = server.run(stop.signal);
  await server.ready();
  const http = createHttpServer(server.handler, { ...shared, token: "unused" });
  await http.listenSocket(apiSocket(folder));
  const transport = httpTransport({ socketPath: apiSocket(folder) });
  const close = async () => {
    await transport.close();
    stop.abort();
    await running;
    await http.close();
    await objects.close();
  };
  return { client: createClient(transport), close };
}

/** An API server, and a transport to it that records its requests. The caller closes both. */
export async function openCluster(before = (_: TransportRequest): unknown => undefined) {
  const folder = dataFolder();
  const { client, close } = await open(folder);
  const direct = httpTransport({ socketPath: apiSocket(folder) });
  const exchange = vi.fn(async (sent: TransportRequest) => {
    await before(sent);
    return direct.exchange(sent);
  });
  const [watch, log] = [vi.fn(direct.watch), vi.fn(direct.text)];
  return {
    folder,
    client,
    log,
    transport: { ...direct, exchange, watch, text: log },
    writes: () => exchange.mock.calls.filter(([{ method }]) => method !== "GET"),
    requests: () => [exchange, watch, log].flatMap(({ mock }) => mock.calls.map(([sent]) => sent)),
    close: () => direct.close().then(close),
  };
}

export const matchLogOf =
  ({ transport }: { readonly transport: Transport }): DashboardOptions["matchLog"] =>
  ({ server: { namespace, name }, uid, matchId, state }, options, signal) => {
    const match = { namespace, gameServerName: name, matchUid: uid, matchId, state, otherFailures: [] };
    return podMatchLog({ client: createClient(transport), transport, warn: () => {}, signal }, match, options);
  };

export async function setUp({
  readOnly = false,
  clock = systemClock,
  before = (_: TransportRequest): unknown => undefined,
} = {}) {
  const { folder, client, transport, writes, requests, close } = await openCluster(before);
  const labels = { cluster: "test", namespace: "default", commandPrefix: "stadion", curl: async () => "" };
  const dashboard = await startDashboard({
    ...labels,
    client: createClient(transport),
    transport,
    clock,
    port: 0,
    readOnly,
    matchLog: matchLogOf({ transport }),
  });
  onTestFinished(async () => {
    await dashboard[Symbol.asyncDispose]();
    await close();
  });
  const { origin } = new URL(dashboard.url);
  const cookie = (await signIn(dashboard.url))?.split(";")[0];
  const send = async (path: string, body?: object, headers = {}): Promise<IncomingMessage> => {
    const sent = request(origin + path, {
      method: body ? "POST" : "GET",
      headers: { origin, cookie, ...headers },
      agent: false,
    });
    return (await once(sent.end(JSON.stringify(body)), "response"))[0];
  };
  const call = async (...args: Parameters<typeof send>) => {
    const response = await send(...args);
    return { status: response.statusCode, text: await text(response) };
  };
  const expectFrame = (query: string, expected: object): Promise<Frame> =>
    eventually(async () => {
      const response = await send(`/api/view?${query}`);
      const lines = createInterface(response);
      const frame = JSON.parse((await once(lines, "line"))[0].slice("data: ".length));
      lines.close();
      response.destroy();
      expect(frame).toMatchObject(expected);
      return frame;
    });
  return { client, folder, dashboard, send, call, expectFrame, writes, requests };
}

export const signIn = async (url: string) => (await fetch(url, { redirect: "manual" })).headers.get("set-cookie");
