/** The dashboard's HTTP server. It offers a fixed set of operations and never forwards a path to the cluster. */
import { existsSync, readFileSync } from "node:fs";
import type { IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { PODS } from "#api/core/resources.ts";
import type { BytesResponse } from "#api/meta/exchange.ts";
import { checkJsonLimits, MAX_MESSAGE_VALUES } from "#api/meta/input-limits.ts";
import { isJsonObject, type JsonObject } from "#api/meta/json.ts";
import { badRequest, StatusError, statusError } from "#api/meta/status.ts";
import { pathOf } from "#kube/resource.ts";
import { decoding } from "#net/http/body-text.ts";
import { listen } from "#net/http/listen.ts";
import { createTimedServer } from "#net/http/peer-timeouts.ts";
import { readBody } from "#net/http/read-body.ts";
import { pageNotFound, respond } from "#net/http/respond.ts";
import { StadionError } from "#operations/errors.ts";
import { Access, checkOrigin, SECURITY_HEADERS } from "./access.ts";
import { ACTIONS } from "./actions.ts";
import { dryRun } from "./allocations.ts";
import { ClusterCaches } from "./cluster-cache.ts";
import { explain, explainFailedWrite } from "./errors.ts";
import { readMatchLog } from "./match-log.ts";
import type { Backend, DashboardOptions } from "./options.ts";
import { MAX_LOG_LINES } from "./protocol.ts";
import { templateDiff } from "./rollouts.ts";
import { newestNamed } from "./server-page.ts";
import { parseViewQuery, requireName } from "./view-query.ts";
import { streamView } from "./view-stream.ts";

const HOST = "127.0.0.1";
export const MAX_BODY_BYTES = 64 * 1024;
const MAX_CONNECTIONS = 128;
/** The page is always served from the build, even when this file runs from source. */
const ASSET_FOLDER = join(import.meta.dirname, import.meta.filename.endsWith(".ts") ? "../../dist" : ".");

export interface Dashboard extends AsyncDisposable {
  /** Contains the token. */
  readonly url: string;
  /** Like `url`, but works only once. */
  readonly launchUrl: string;
}

/** Rejects with the system's error if the port is unavailable. */
export async function startDashboard(options: DashboardOptions): Promise<Dashboard> {
  if (!existsSync(join(ASSET_FOLDER, "dashboard.html")))
    throw new StadionError("Usage", 'the dashboard\'s page has not been built: run "npm run build" in the checkout');
  const asset = (name: string, type: string): BytesResponse => ok(type, readFileSync(join(ASSET_FOLDER, name)));
  const assets = new Map([
    ["GET /", asset("dashboard.html", "text/html")],
    ["GET /dashboard.js", asset("dashboard.js", "text/javascript")],
    ["GET /dashboard.css", asset("dashboard.css", "text/css")],
  ]);
  const server = createTimedServer(options.clock);
  server.maxConnections = MAX_CONNECTIONS;
  await listen(server, { host: HOST, port: options.port });
  const origin = `http://${HOST}:${(server.address() as AddressInfo).port}`;
  const backend: Backend = { ...options, caches: new ClusterCaches(options, options.clock) };
  for (const match of options.earlierMatches?.toReversed() ?? [])
    backend.caches.for(match.namespace).ends.matches.add(match);
  const access = new Access();

  const handle = async (request: IncomingMessage, signal: AbortSignal): Promise<BytesResponse> => {
    checkOrigin(request);
    const url = URL.parse(request.url ?? "", origin);
    if (!url) return pageNotFound;
    const route = `${request.method} ${url.pathname}`;
    const token = url.searchParams.get("token");
    if (route === "GET /" && token !== null) {
      const cookie = access.exchange(request, token);
      return { ...json({}), status: 303, headers: { location: "/", ...(cookie && { "set-cookie": cookie }) } };
    }
    // The assets hold no cluster data, and the page explains a missing session.
    if (!url.pathname.startsWith("/api/")) return assets.get(route) ?? pageNotFound;
    access.checkSession(request);
    if (route === "GET /api/view")
      return ok("text/event-stream", streamView(backend, parseViewQuery(url.searchParams), signal));
    if (route === "GET /api/logs") return ok("text/plain", await followLog(backend, url.searchParams, signal));
    if (route === "POST /api/dry-run") return json(await dryRun(backend, await readJson(request)));
    if (route === "POST /api/match-log") return json(await readMatchLog(backend, await readJson(request), signal));
    if (route === "POST /api/diff") return json(await templateDiff(backend, await readJson(request)));
    const action = ACTIONS.get(route);
    if (!action) return pageNotFound;
    if (options.readOnly) throw statusError("Forbidden", "The dashboard was started with --read-only");
    return json((await action(backend, await readJson(request)).catch(explainFailedWrite)) ?? {});
  };
  server.on("request", (request, response) => {
    const closed = new AbortController();
    response.setHeaders(SECURITY_HEADERS).once("close", () => closed.abort());
    handle(request, closed.signal)
      .catch((error: unknown) => ({
        ...json({ message: explain(error) }),
        status: error instanceof StatusError ? error.status.code : error instanceof StadionError ? 409 : 502,
      }))
      .then((result) => respond(response, result))
      .catch(() => response.destroy());
  });
  return {
    url: `${origin}/?token=${access.token}`,
    launchUrl: `${origin}/?token=${access.launchToken}`,
    [Symbol.asyncDispose]: async () => {
      const closed = server[Symbol.asyncDispose]();
      server.closeAllConnections();
      await closed;
      backend.caches.stop();
    },
  };
}

const ok = (type: string, body: BytesResponse["body"]): BytesResponse => ({
  type: "bytes",
  status: 200,
  contentType: `${type}; charset=utf-8`,
  body,
});
const json = (value: unknown): BytesResponse => ok("application/json", Buffer.from(JSON.stringify(value)));

async function readJson(request: IncomingMessage): Promise<JsonObject> {
  const text = new TextDecoder().decode(await readBody(request, MAX_BODY_BYTES));
  const body: unknown = decoding("JSON", () => {
    checkJsonLimits(text, MAX_MESSAGE_VALUES);
    return JSON.parse(text);
  });
  if (!isJsonObject(body)) throw badRequest("The body must be a JSON object");
  return body;
}

/** Only the logs of game servers are offered, not those of any Pod that the user may read. */
function followLog(
  { caches, transport, isLocal }: Backend,
  parameters: URLSearchParams,
  signal: AbortSignal,
): Promise<AsyncIterable<Uint8Array>> {
  const [namespace = "", name = ""] = ["namespace", "name"].map((field) => requireName(field, parameters.get(field)));
  const container = parameters.has("container") ? requireName("container", parameters.get("container")) : undefined;
  const cache = caches.for(namespace);
  if (!(isLocal ? newestNamed(cache, namespace, name) : cache.servers.lister.get(`${namespace}/${name}`)))
    throw statusError("NotFound", `There is no game server ${name} in namespace ${namespace}`);
  const query = {
    container,
    follow: "true",
    tailLines: String(MAX_LOG_LINES),
    includeEnded: isLocal ? "true" : undefined,
  };
  return transport.text({ method: "GET", path: pathOf(PODS, namespace, name, "log"), query, signal });
}
