/** The server of `stadion dashboard`. It offers a fixed set of operations and never forwards a path to the cluster. */
import type { AddressInfo } from "node:net";
import { statusError } from "#api/meta/status.ts";
import { listen } from "#net/http/listen.ts";
import { createTimedServer } from "#net/http/peer-timeouts.ts";
import { pageNotFound } from "#net/http/respond.ts";
import { Access, checkOrigin } from "./access.ts";
import { ACTIONS } from "./actions.ts";
import { dryRun } from "./allocations.ts";
import { ClusterCaches } from "./cluster-cache.ts";
import { explainFailedWrite } from "./errors.ts";
import { readMatchLog } from "./match-log.ts";
import type { DashboardOptions } from "./options.ts";
import { templateDiff } from "./rollouts.ts";
import { followLog, parseLogTarget } from "./server-log.ts";
import { closeServer, type Handler, json, listenerOf, loadAssets, ok, readJson } from "./site.ts";
import { parseViewQuery } from "./view-query.ts";
import { streamView } from "./view-stream.ts";

const HOST = "127.0.0.1";
const MAX_CONNECTIONS = 128;

export interface Dashboard extends AsyncDisposable {
  /** Contains the token. */
  readonly url: string;
  /** Like `url`, but works only once. */
  readonly launchUrl: string;
}

/** Rejects with the system's error if the port is unavailable. */
export async function startDashboard(options: DashboardOptions): Promise<Dashboard> {
  const assets = loadAssets();
  const server = createTimedServer(options.clock);
  server.maxConnections = MAX_CONNECTIONS;
  await listen(server, { host: HOST, port: options.port });
  const origin = `http://${HOST}:${(server.address() as AddressInfo).port}`;
  const backend = { ...options, caches: new ClusterCaches(options, options.clock) };
  for (const match of options.earlierMatches?.toReversed() ?? [])
    backend.caches.for(match.namespace).ends.matches.add(match);
  const access = new Access();

  const handle: Handler = async (request, signal) => {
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
    if (route === "GET /api/logs")
      return ok("text/plain", await followLog(backend, parseLogTarget(url.searchParams), signal));
    if (route === "POST /api/dry-run") return json(await dryRun(backend, await readJson(request)));
    if (route === "POST /api/match-log") return json(await readMatchLog(backend, await readJson(request), signal));
    if (route === "POST /api/diff") return json(await templateDiff(backend, await readJson(request)));
    const action = ACTIONS.get(route);
    if (!action) return pageNotFound;
    if (options.readOnly) throw statusError("Forbidden", "The dashboard was started with --read-only");
    return json((await action(backend, await readJson(request)).catch(explainFailedWrite)) ?? {});
  };
  server.on("request", listenerOf(handle));
  return {
    url: `${origin}/?token=${access.token}`,
    launchUrl: `${origin}/?token=${access.launchToken}`,
    [Symbol.asyncDispose]: async () => {
      await closeServer(server);
      backend.caches.stop();
    },
  };
}
