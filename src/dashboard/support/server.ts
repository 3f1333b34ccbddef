/** The dashboard that the chart runs for visitors without a kubeconfig. It has no route that changes the cluster or returns YAML. */
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import type { BytesResponse } from "#api/meta/exchange.ts";
import { badRequest, statusError } from "#api/meta/status.ts";
import { createClient } from "#kube/api-client.ts";
import type { Client } from "#kube/client.ts";
import type { Transport } from "#kube/transport/transport.ts";
import { listen } from "#net/http/listen.ts";
import { API_LIMITS } from "#net/http/peer-limits.ts";
import { PeerTimeouts } from "#net/http/peer-timeouts.ts";
import { pageNotFound } from "#net/http/respond.ts";
import type { Clock } from "#runtime/clock.ts";
import { readMatchLog } from "../match-log.ts";
import type { Backend } from "../options.ts";
import type { Frame } from "../protocol.ts";
import { followLog, parseLogTarget } from "../server-log.ts";
import { closeServer, type Handler, json, listenerOf, loadAssets, ok, readJson } from "../site.ts";
import { parseViewQuery, type ViewQuery } from "../view-query.ts";
import { buildFrame, streamFrames } from "../view-stream.ts";
import { checkHost, readToken, Sessions } from "./access.ts";
import { allowedPart } from "./allowed-views.ts";
import { NamespaceCaches, notShown } from "./caches.ts";
import { confine } from "./confine.ts";

export const MAX_CONNECTIONS = 256;
export const MAX_PAGES = 64;
export const MAX_LOGS = 32;

export interface SupportOptions {
  readonly transport: Transport;
  readonly clock: Clock;
  /** The address to listen on. Undefined means all. */
  readonly address: string | undefined;
  readonly port: number;
  readonly tokenFile: string;
  /** The names that it answers to, in lower case. */
  readonly hosts: readonly string[];
  /** The pages start with the first. */
  readonly namespaces: readonly [string, ...string[]];
  /** The cluster's name on the page, unless its allocation policies give one. */
  readonly cluster: string;
  /** Reads a match's log, through the connection that it is given. */
  readonly matchLog: (connection: { readonly client: Client; readonly transport: Transport }) => Backend["matchLog"];
  /** Writes a line to the program's log. */
  readonly report: (message: string) => void;
}

export interface SupportDashboard extends AsyncDisposable {
  readonly port: number;
}

interface SupportBackend extends Backend {
  readonly caches: NamespaceCaches;
}

/** Rejects with `StadionError` without a valid token, and with the system's error if the port is unavailable. */
export async function startSupportDashboard(options: SupportOptions): Promise<SupportDashboard> {
  const { clock, tokenFile, namespaces } = options;
  const sessions = new Sessions(await readToken(tokenFile), clock);
  const assets = loadAssets();
  const server = createServer();
  // A proxy reuses idle connections, and may respond with 502 if this side closes one first.
  new PeerTimeouts(API_LIMITS, clock).watchHttp1(server);
  server.maxConnections = MAX_CONNECTIONS;
  await listen(server, { host: options.address, port: options.port });
  const { port } = server.address() as AddressInfo;
  const transport = confine(options.transport, namespaces);
  const connection = { transport, client: createClient(transport) };
  const backend: SupportBackend = {
    ...connection,
    clock,
    port,
    readOnly: true,
    cluster: options.cluster,
    namespace: namespaces[0],
    commandPrefix: "stadion",
    matchLog: options.matchLog(connection),
    caches: new NamespaceCaches(connection, clock, namespaces),
  };
  const [takePage, takeLog] = [limit(MAX_PAGES, "pages"), limit(MAX_LOGS, "logs")];

  const handle: Handler = async (request, signal) => {
    checkHost(request, options.hosts);
    const url = URL.parse(request.url ?? "", "https://dashboard.invalid");
    if (!url) return pageNotFound;
    const route = `${request.method} ${url.pathname}`;
    if (!url.pathname.startsWith("/api/")) return assets.get(route) ?? pageNotFound;
    if (route === "POST /api/sign-in") {
      const { token } = await readJson(request);
      if (typeof token !== "string") throw badRequest("token must be a string");
      return { ...json({}), headers: { "set-cookie": sessions.signIn(token) } };
    }
    sessions.admit(request, signal);
    switch (route) {
      case "GET /api/view": {
        const query = parseViewQuery(url.searchParams);
        takePage(signal);
        return stream("text/event-stream", streamPage(backend, query, signal));
      }
      case "GET /api/logs":
        takeLog(signal);
        return stream("text/plain", await followGameLog(backend, url.searchParams, signal));
      case "POST /api/match-log":
        takeLog(signal);
        return json(await readMatchLog(backend, await readJson(request), signal));
      default:
        return pageNotFound;
    }
  };
  server.on("request", listenerOf(handle));
  const stop = new AbortController();
  void sessions.follow(tokenFile, options.report, stop.signal);
  return {
    port,
    [Symbol.asyncDispose]: async () => {
      stop.abort();
      await closeServer(server);
      backend.caches.stop();
    },
  };
}

/** Returns a function that takes one of `max` places until its signal aborts, or throws. */
function limit(max: number, what: string): (closed: AbortSignal) => void {
  let open = 0;
  return (closed) => {
    if (open >= max) throw statusError("TooManyRequests", `The dashboard already has its limit of ${max} open ${what}`);
    open++;
    closed.addEventListener("abort", () => open--);
  };
}

/** The header keeps nginx from holding a stream back. */
const stream = (type: string, body: AsyncIterable<Uint8Array>): BytesResponse => ({
  ...ok(type, body),
  headers: { "x-accel-buffering": "no" },
});

function streamPage(backend: SupportBackend, query: ViewQuery, signal: AbortSignal): AsyncIterable<Uint8Array> {
  const { caches } = backend;
  const wanted = query.namespace || backend.namespace;
  const namespace = caches.namespaces.includes(wanted) ? wanted : backend.namespace;
  const cache = caches.for(namespace);
  const next = (): Frame => {
    const frame = buildFrame(backend, cache, { ...query, namespace, reveal: undefined }, cache.readers);
    // With a frame, the page still lets the visitor choose another namespace.
    const view = namespace === wanted ? frame.view : { type: "forbidden" as const, message: notShown(wanted) };
    return { ...frame, forSupport: true, view: allowedPart(view) };
  };
  return streamFrames(backend.clock, () => ({ frame: next(), cache }), signal);
}

/** Only the game's own container is offered. */
function followGameLog(
  backend: SupportBackend,
  parameters: URLSearchParams,
  signal: AbortSignal,
): Promise<AsyncIterable<Uint8Array>> {
  const { namespace, name, container: wanted } = parseLogTarget(parameters);
  const container = backend.caches.for(namespace).servers.lister.get(`${namespace}/${name}`)?.spec.container;
  if (container && wanted && wanted !== container)
    throw statusError("Forbidden", "This dashboard shows only the log of the game's container");
  return followLog(backend, { namespace, name, container }, signal);
}
