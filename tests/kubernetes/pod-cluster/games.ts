/** Fleets of the example game in a test cluster, and clients that allocate from them. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import type { IncomingMessage } from "node:http";
import { type RequestOptions, request } from "node:https";
import { connect } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { parse } from "yaml";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { PODS } from "#api/core/resources.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { applyMergePatch } from "#api/meta/patch/merge-patch.ts";
import { SDK_SERVER_KEY } from "#rules/pod/node-sdk.ts";
import { askUdp } from "#tests/process-harness/ask.ts";
import type { PodCluster } from "./cluster.ts";
import { retry } from "./commands.ts";

export const EXAMPLE_FLEET = join(import.meta.dirname, "../../../examples/kubernetes/fleet.yaml");

/** The fields that both allocation APIs return. */
export interface Match {
  readonly gameServerName: string;
  readonly nodeName: string;
  readonly address: string;
  readonly ports: readonly { readonly port: number }[];
}

/** Allocates from a fleet in the default namespace, with extra request `fields`. Rejects if none is allocated. */
export type Allocate = (fleetName: string, fields?: JsonObject) => Promise<Match>;

/** The example fleet under another name. `spec` overrides fields of the GameServer spec. */
export function fleet(name: string, replicas: number, spec: JsonObject = {}): JsonObject {
  const example = parse(readFileSync(EXAMPLE_FLEET, "utf8"));
  const health = { initialDelaySeconds: 60, periodSeconds: 15 };
  return {
    ...example,
    metadata: { name },
    spec: { replicas, template: { spec: { ...example.spec.template.spec, health, ...spec } } },
  };
}

/** Like `fleet`, but its Pods are spread evenly over the schedulable nodes. `pod` adds fields to the Pod spec. */
export function spreadFleet(
  name: string,
  replicas: number,
  { pod = {}, sdkServer = "sidecar" }: { readonly pod?: JsonObject; readonly sdkServer?: "node" | "sidecar" } = {},
): JsonObject {
  const labels = { spread: name };
  const constraint = {
    topologyKey: "kubernetes.io/hostname",
    maxSkew: 1,
    whenUnsatisfiable: "ScheduleAnyway",
    labelSelector: { matchLabels: labels },
  };
  const { spec } = parse(readFileSync(EXAMPLE_FLEET, "utf8")).spec.template.spec.template;
  const template = { metadata: { labels }, spec: { ...spec, topologySpreadConstraints: [constraint], ...pod } };
  return applyMergePatch(fleet(name, replicas, { template }), {
    spec: { scheduling: "Distributed", template: { metadata: { annotations: { [SDK_SERVER_KEY]: sdkServer } } } },
  }) as JsonObject;
}

/** An autoscaler with the fleet's name, which acts every second. */
export const bufferAutoscaler = (fleetName: string, bufferSize: number): JsonObject => ({
  apiVersion: "autoscaling.agones.dev/v1",
  kind: "FleetAutoscaler",
  metadata: { name: fleetName },
  spec: {
    fleetName,
    policy: { type: "Buffer", buffer: { bufferSize, maxReplicas: 1000 } },
    sync: { type: "FixedInterval", fixedInterval: { seconds: 1 } },
  },
});

export async function serversOf({ client }: PodCluster, fleetName: string): Promise<readonly GameServer[]> {
  return (await client.list(GAMESERVERS, { labelSelector: `agones.dev/fleet=${fleetName}` })).items;
}

/** Waits until exactly `count` servers of the fleet are Ready, and returns them. */
export function untilReady(cluster: PodCluster, fleetName: string, count: number): Promise<readonly GameServer[]> {
  return retry(async () => {
    const servers = await serversOf(cluster, fleetName);
    const ready = servers.filter(({ status, metadata }) => status?.state === "Ready" && !metadata.deletionTimestamp);
    assert.equal(
      ready.length,
      count,
      `Expected ${count} Ready in ${fleetName}, got [${servers.map(({ status }) => status?.state)}]`,
    );
    return ready;
  });
}

/** Sends a datagram to the match's host port and returns the reply. */
export async function send({ address, ports }: Pick<Match, "address" | "ports">, message: string): Promise<string> {
  return (await askUdp({ address, port: ports[0]?.port ?? 0 }, message)).trim();
}

/** Checks that the game replies, that its sidecar can still write to the GameServer, and that this is still Allocated. */
export async function assertPlaying({ client }: PodCluster, match: Match): Promise<void> {
  const token = crypto.randomUUID();
  assert.equal(await send(match, `LABEL check ${token}`), `ACK: LABEL check ${token}`);
  await retry(async () => {
    const { metadata, status } = await client.get(GAMESERVERS, "default", match.gameServerName);
    assert.deepEqual(
      [status?.state, metadata.labels?.["agones.dev/sdk-check"], metadata.deletionTimestamp],
      ["Allocated", token, undefined],
    );
  }, 60_000);
}

/** Creates a fleet, waits until it is Ready and allocates one of its servers. */
export async function startMatch(
  cluster: PodCluster,
  fleetName: string,
  replicas = 1,
  spec: JsonObject = {},
): Promise<Match> {
  await cluster.apply(fleet(fleetName, replicas, spec));
  await untilReady(cluster, fleetName, replicas);
  return retry(() => apiAllocator(cluster)(fleetName));
}

/** Allocates a Ready server of the fleet on the given node. */
export async function startMatchOn(cluster: PodCluster, fleetName: string, nodeName: string): Promise<Match> {
  return retry(async () => {
    const servers = await serversOf(cluster, fleetName);
    const server = servers.find(({ status }) => status?.state === "Ready" && status.nodeName === nodeName);
    assert(server, `No server of ${fleetName} is Ready on ${nodeName}`);
    const chosen = crypto.randomUUID();
    await cluster.kubectl("label", `gameserver/${server.metadata.name}`, `chosen=${chosen}`, "--overwrite");
    return retry(() => apiAllocator(cluster)(fleetName, { selectors: [{ matchLabels: { chosen } }] }), 5000);
  });
}

const selectorsFor = (fleetName: string): JsonObject[] => [{ matchLabels: { "agones.dev/fleet": fleetName } }];

/** Allocates through the Kubernetes API. */
export function apiAllocator({ client }: Pick<PodCluster, "client">): Allocate {
  return async (fleetName, fields) => {
    const response = await client.raw(
      "POST",
      "/apis/allocation.agones.dev/v1/namespaces/default/gameserverallocations",
      {
        apiVersion: "allocation.agones.dev/v1",
        kind: "GameServerAllocation",
        spec: { selectors: selectorsFor(fleetName), ...fields },
      },
    );
    const { status } = response as unknown as { status: Match & { state: string } };
    assert.equal(status.state, "Allocated");
    return status;
  };
}

/** Allocates through the allocator Service, with the certificates that the cluster holds at the time of this call. */
export async function mtlsAllocator(cluster: PodCluster, overrides: RequestOptions = {}): Promise<Allocate> {
  const pair = await cluster.secret("allocator-client.default", "default");
  const options: RequestOptions = {
    host: await cluster.serviceAddress("agones-allocator"),
    servername: "agones-allocator.agones-system.svc",
    ca: overrides.ca ?? (await cluster.secret("allocator-tls-ca"))["tls-ca.crt"],
    cert: pair["tls.crt"],
    key: pair["tls.key"],
    method: "POST",
    path: "/gameserverallocation",
    headers: { "content-type": "application/json" },
    agent: false,
    ...overrides,
  };
  // kube-proxy routes a Service up to a second after its Pod is Ready.
  await retry(async () => {
    const socket = connect(443, options.host ?? "");
    await once(socket, "connect", { signal: AbortSignal.timeout(2000) }).finally(() => socket.destroy());
  });
  return async (fleetName, fields) => {
    const body = JSON.stringify({ namespace: "default", gameServerSelectors: selectorsFor(fleetName), ...fields });
    const outgoing = request({ ...options, signal: AbortSignal.timeout(15_000) })
      .on("error", () => {})
      .end(body);
    const [response] = (await once(outgoing, "response")) as [IncomingMessage];
    const reply = await text(response);
    assert.equal(response.statusCode, 200, reply);
    return JSON.parse(reply) as Match;
  };
}

/** The image of the SDK sidecar in a match's Pod. */
export async function sidecarOf({ client }: PodCluster, { gameServerName }: Match): Promise<string | undefined> {
  return (await client.get(PODS, "default", gameServerName)).spec.initContainers?.[0]?.image;
}
