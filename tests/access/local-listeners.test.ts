/**
 * The table's callers against every port of a real local cluster and its dashboard.
 *
 * @module-tag slow
 * @module-tag linux
 */
import { readdirSync, readFileSync, readlinkSync, statSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { ACTIONS } from "#dashboard/actions.ts";
import { readEndpoints } from "#local/service-endpoints.ts";
import { Cluster } from "#tests/process-harness/cluster.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import type { Program } from "#tests/process-harness/program.ts";
import { Connection } from "./callers.ts";
import { sdkRoutes } from "./routes.ts";
import { CALLS, DASHBOARD_CALLS, LOCAL_CALLERS, LOCAL_LISTENERS } from "./table.ts";

interface Listener {
  readonly port: number;
  readonly routes: readonly string[];
  readonly ca?: string;
  /** The headers that carry a secret, by whether it is the right one. */
  readonly secrets?: Readonly<Record<"right" | "wrong", Record<string, string>>>;
}

const cluster = new Cluster();
const dashboards: Program[] = [];
let listeners: Record<keyof typeof LOCAL_LISTENERS, Listener>;
let sdkGrpcPort: number;

const portOf = (url = ""): number => Number(new URL(url).port);

/** Each resource's list, creation and deletion, from the API's discovery. */
async function apiRoutes(): Promise<string[]> {
  const { groups } = await cluster.get<{ groups: { preferredVersion: { groupVersion: string } }[] }>("/apis");
  const routes = ["/", "/version", "/healthz", "/openapi/v3"].map((path) => `GET ${path}`);
  for (const prefix of ["/api/v1", ...groups.map(({ preferredVersion }) => `/apis/${preferredVersion.groupVersion}`)]) {
    const { resources } = await cluster.get<{ resources: { name: string; namespaced: boolean }[] }>(prefix);
    for (const { name, namespaced } of resources) {
      const [plural, subresource = ""] = name.split(/(?=\/)/);
      const list = `${prefix}${namespaced ? "/namespaces/default" : ""}/${plural}`;
      routes.push(`GET ${list}/absent${subresource}`, `POST ${list}`, `DELETE ${list}/absent`);
    }
  }
  const calls = Object.values(CALLS).flatMap(({ aggregated }) => aggregated ?? []);
  return [...new Set(routes), ...calls.map((path) => `POST /apis/allocation.agones.dev/v1/namespaces/default/${path}`)];
}

async function openDashboard(flags: readonly string[]): Promise<Listener> {
  const program = cluster.startStadion(["dashboard", "--no-open", ...flags]);
  dashboards.push(program);
  await program.prints(/token=/);
  const url = /http:\S+/.exec(program.out + program.err)?.[0] ?? "";
  const [cookie = ""] = (await fetch(url, { redirect: "manual" })).headers.get("set-cookie")?.split(";") ?? [];
  const secrets = { right: { cookie }, wrong: { cookie: `${cookie}x` } };
  return { port: portOf(url), routes: Object.keys(DASHBOARD_CALLS), secrets };
}

beforeAll(async () => {
  await cluster.start("--no-quick-start");
  const script = "echo up $AGONES_SDK_HTTP_PORT $AGONES_SDK_GRPC_PORT; exec sleep 600";
  await cluster.stadion([..."run --name game --replicas 1 --ready-on-log up -- sh -c".split(" "), script]);
  const [name = ""] = (await cluster.servers("game", 1)).map(({ metadata }) => metadata.name);
  const [http, grpc] = await eventually(async () =>
    /up (\d+) (\d+)/
      .exec(await cluster.stadion(["logs", name]))!
      .slice(1)
      .map(Number),
  );
  sdkGrpcPort = grpc!;
  const [endpoints, { server, authority, token }] = [await readEndpoints(cluster.dataDir), cluster.access];
  const secrets = { right: { authorization: `Bearer ${token}` }, wrong: { authorization: `Bearer ${token}x` } };
  listeners = {
    "Kubernetes API": { port: portOf(server), routes: await apiRoutes(), ca: `${authority}`, secrets },
    allocator: {
      port: portOf(endpoints?.allocatorUrl),
      routes: Object.values(CALLS).flatMap(({ rest }) => rest ?? []),
    },
    metrics: { port: portOf(endpoints?.metricsUrl), routes: ["GET /metrics"] },
    "SDK server": { port: http!, routes: sdkRoutes().map(({ route }) => route) },
    dashboard: await openDashboard([]),
    "read-only dashboard": await openDashboard(["--read-only"]),
  };
}, 240_000);

afterAll(async () => {
  for (const dashboard of dashboards) await dashboard[Symbol.asyncDispose]();
  await cluster.end();
});

/** The addresses on which the cluster's own processes listen, as `/proc` writes them. */
function listeningAddresses(): string[] {
  const own = new Set(
    cluster.processes().flatMap(({ pid }) =>
      readdirSync(`/proc/${pid}/fd`).flatMap((fd) => {
        try {
          return readlinkSync(`/proc/${pid}/fd/${fd}`);
        } catch {
          return [];
        }
      }),
    ),
  );
  return ["tcp", "tcp6"]
    .flatMap((table) => readFileSync(`/proc/net/${table}`, "utf8").split("\n"))
    .map((line) => line.trim().split(/\s+/))
    .flatMap((fields) => (fields[3] === "0A" && own.has(`socket:[${fields[9]}]`) ? fields[1]! : []));
}

test("every port has a row and is on loopback, and only the owner can reach the sockets", () => {
  const addresses = listeningAddresses().map((address) => address.split(":"));
  const ports = new Set(addresses.map(([, port = ""]) => Number.parseInt(port, 16)));
  // The SDK's gRPC port authenticates nobody, and no web page can speak its protocol.
  expect(ports).toEqual(new Set([sdkGrpcPort, ...Object.values(listeners).map(({ port }) => port)]));
  for (const [host] of addresses) expect(["0100007F", `${"0".repeat(24)}01000000`]).toContain(host);
  expect(statSync(cluster.dataDir).mode & 0o77).toBe(0);
  expect(statSync(join(cluster.dataDir, "agent.sock")).mode & 0o77).toBe(0);
});

test("every action of the dashboard has a row", () => {
  const changes = Object.keys(DASHBOARD_CALLS).filter((route) => DASHBOARD_CALLS[route] === "change");
  expect([...ACTIONS.keys()].sort()).toEqual(changes.sort());
});

test.each(Object.entries(LOCAL_LISTENERS))(
  "each caller gets what the table says from: %s",
  async (listener, served) => {
    const { port, routes, ca, secrets } = listeners[listener as keyof typeof listeners];
    expect(routes).not.toEqual([]);
    const wrong: string[] = [];
    for (const [name, { secret, headers }] of Object.entries(LOCAL_CALLERS)) {
      // A page that uses DNS rebinding is its own origin.
      const origin = `http://${"host" in headers ? headers.host : `127.0.0.1:${port}`}`;
      const all = { origin, ...(secret !== "none" && secrets?.[secret]), ...headers };
      using connection = new Connection(port, { headers: all }, ca);
      for (const route of routes) {
        // A malformed request shows that a caller is let in, without changing anything.
        const result = await connection.rest(route, route.startsWith("GET") ? undefined : "malformed");
        const isBarred = listener === "read-only dashboard" && DASHBOARD_CALLS[route] === "change";
        const isServed = (served as readonly string[]).includes(name) && !isBarred;
        if (!(isServed ? /^(OK|HTTP \d+)$/ : /^(Unauthenticated|PermissionDenied)$/).test(result))
          wrong.push(`${name}, ${route}: ${result}`);
      }
    }
    expect(wrong).toEqual([]);
  },
);
