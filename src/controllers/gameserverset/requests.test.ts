/**
 * The requests that a set sends: creation with host ports, and the pace of status writes.
 * @module-tag extra
 */
import { expect, test } from "vitest";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS, GAMESERVERSETS } from "#api/agones/resources.ts";
import { PODS } from "#api/core/resources.ts";
import { statusError } from "#api/meta/status.ts";
import type { Client } from "#kube/client.ts";
import { withFaults } from "#kube/testing/fault-injection.ts";
import { TransportError } from "#kube/transport/transport.ts";
import { buildPod } from "#rules/pod/pod.ts";
import { inState, withFleet } from "#tests/controller-harness/arena.ts";
import { askForState, fleetOf, templateOf } from "#tests/controller-harness/changes.ts";
import { gates } from "#tests/controller-harness/embedded-api.ts";
import { containerOf } from "#tests/controller-harness/gameserver-rig.ts";
import { type LateCache, withLateCache } from "#tests/controller-harness/late-cache.ts";
import { buildGameServer } from "../testing/fixtures.ts";
import { createGameServerSetController } from "./controller.ts";

async function createSet({ api, clock }: LateCache, replicas: number, template = templateOf("1")) {
  await api.client.create(GAMESERVERSETS, {
    apiVersion: "agones.dev/v1",
    kind: "GameServerSet",
    metadata: { name: "arena", namespace: "default" },
    spec: { replicas, template },
  });
  await clock.advance(1000);
}
const servers = async ({ api }: LateCache) => (await api.client.list(GAMESERVERS)).items;
const hostPortOf = ({ spec }: GameServer) => spec.ports?.[0]?.hostPort;

/** Takes every port of the range that nothing holds, and counts them. */
function freePorts({ ports }: LateCache): number {
  const spec = { ports: [{ portPolicy: "Dynamic" as const, containerPort: 1 }] };
  let free = 0;
  while (!ports.allocate(buildGameServer(`probe-${free}`, "PortAllocation", { spec })).waitsForNode) free++;
  return free;
}

test("a fleet's server takes four requests to become Ready", { tags: "main" }, async () => {
  const counts: Record<string, number> = {};
  await withFleet(fleetOf("arena", 5), {
    wrapClient: (client) =>
      withFaults(client, ({ verb, resource }) => {
        if (/^(gameservers|pods)$/.test(resource) && verb !== "list" && verb !== "watch")
          counts[`${verb} ${resource}`] = (counts[`${verb} ${resource}`] ?? 0) + 1;
        return undefined;
      }),
  });
  expect(counts).toEqual({ "create gameservers": 5, "create pods": 5, "update gameservers": 10 });
});

test("servers get distinct ports although the cache shows none of them, and any beyond the range wait for allocation", {
  tags: "main",
}, async () => {
  const cache = await withLateCache(createGameServerSetController);
  cache.hide(GAMESERVERS.plural);
  await createSet(cache, 102);
  const created = inState(await servers(cache), "Creating");
  expect(new Set(created.map(hostPortOf)).size).toBe(100);
  expect(inState(await servers(cache), "PortAllocation").map(hostPortOf)).toEqual([undefined, undefined]);
});

test("Passthrough and TCPUDP ports pass admission", { tags: "main" }, async () => {
  const cache = await withLateCache(createGameServerSetController);
  const ports = [
    { name: "a", portPolicy: "Passthrough" as const },
    { name: "b", containerPort: 7777, protocol: "TCPUDP" as const },
  ];
  await createSet(cache, 1, { spec: { ...templateOf("1").spec, ports } });
  const [a, tcp, udp] = (await servers(cache))[0]?.spec.ports ?? [];
  expect(a?.containerPort).toBe(a?.hostPort);
  expect([tcp?.name, udp?.name, udp?.hostPort]).toEqual(["b-tcp", "b-udp", tcp?.hostPort]);
  expect(freePorts(cache)).toBe(98);
});

test("a server without a set, or with a port left unassigned, still may not specify a dynamic host port", {
  tags: "main",
}, async () => {
  const cache = await withLateCache(createGameServerSetController);
  await createSet(cache, 1);
  const { metadata, spec, ...rest } = (await servers(cache))[0] as GameServer;
  const copy = { ...rest, spec, metadata: { name: "copy", namespace: "default" } };
  const partly = {
    ...copy,
    metadata: { ...copy.metadata, ownerReferences: metadata.ownerReferences },
    spec: { ...spec, ports: [...(spec.ports ?? []), { name: "added", containerPort: 1 }] },
  };
  for (const server of [copy, partly])
    await expect(cache.api.client.create(GAMESERVERS, server)).rejects.toThrow("HostPort cannot be specified");
});

test("if admission refuses the ports, as in an upgrade, servers are created without them and without a back-off", async () => {
  let refusals = 0;
  const earlierAdmission = (client: Client): Client => ({
    ...client,
    create: (type, object) => {
      if (!hostPortOf(object as unknown as GameServer)) return client.create(type, object);
      refusals++;
      return Promise.reject(statusError("Invalid", "HostPort cannot be specified"));
    },
  });
  const cache = await withLateCache(createGameServerSetController, earlierAdmission);
  await createSet(cache, 40);
  expect(inState(await servers(cache), "PortAllocation")).toHaveLength(40);
  expect(refusals).toBe(16);
  expect(freePorts(cache)).toBe(100);
});

test.each([
  { error: statusError("Forbidden", "exceeded quota: games"), free: 100 },
  { error: new TransportError("the connection broke"), free: 97 },
])("after creations fail with '$error.message', $free of 100 ports are free", async ({ error, free }) => {
  const cache = await withLateCache(createGameServerSetController, (client) => ({
    ...client,
    create: () => Promise.reject(error),
  }));
  await createSet(cache, 3);
  await cache.clock.advance(30_000);
  expect(freePorts(cache)).toBe(free);
});

test("a creation that may still arrive keeps its port although its repeats are rejected", async () => {
  const errors: Error[] = [new TransportError("the connection broke")];
  const cache = await withLateCache(createGameServerSetController, (client) => ({
    ...client,
    create: () => Promise.reject(errors.shift() ?? statusError("TooManyRequests", "slow down")),
  }));
  await createSet(cache, 1);
  await cache.clock.advance(30_000);
  expect(freePorts(cache)).toBe(99);
});

test("a server that is deleted before the cache shows it is replaced, and its port is free again", async () => {
  const cache = await withLateCache(createGameServerSetController);
  cache.hide(GAMESERVERS.plural);
  await createSet(cache, 1);
  const { name = "" } = ((await servers(cache))[0] as GameServer).metadata;
  const patch = { metadata: { finalizers: null } };
  await cache.api.client.patch(GAMESERVERS, "default", name, { type: "merge", patch });
  await cache.api.client.delete(GAMESERVERS, "default", name);
  await cache.clock.advance(15_000);
  expect((await servers(cache)).map(({ metadata }) => metadata.name === name)).toEqual([false]);
  expect(freePorts(cache)).toBe(99);
});

test("deleting a set releases the ports of its unconfirmed creations", async () => {
  const cache = await withLateCache(createGameServerSetController, (client) => ({
    ...client,
    create: () => Promise.reject(new TransportError("the connection broke")),
  }));
  await createSet(cache, 3);
  await cache.api.client.delete(GAMESERVERSETS, "default", "arena");
  await cache.clock.advance(61_000);
  expect(freePorts(cache)).toBe(100);
});

test.each([
  ["stays deleted", 0],
  ["is created again", 2],
])("creations that are in flight keep their ports if their set %s", async (_, replicas) => {
  const arrival = Promise.withResolvers<void>();
  const cache = await withLateCache(createGameServerSetController, (client) =>
    withFaults(client, ({ verb }) => (verb === "create" ? { type: "delay", until: arrival.promise } : undefined)),
  );
  await createSet(cache, 3);
  await cache.api.client.delete(GAMESERVERSETS, "default", "arena");
  if (replicas > 0) await createSet(cache, replicas);
  await cache.clock.advance(50_000);
  const free = freePorts(cache);
  arrival.resolve();
  expect(free).toBe(97);
});

test("a busy set writes its status twice a second, loses no change, and then writes nothing", async () => {
  let writes = 0;
  const cache = await withLateCache(createGameServerSetController, (client) => ({
    ...client,
    updateStatus: (type, object) => {
      writes++;
      return client.updateStatus(type, object);
    },
  }));
  await createSet(cache, 100);
  for (const [index, { metadata }] of (await servers(cache)).entries()) {
    if (index === 20) writes = 0;
    await askForState(cache.api.client, metadata.name ?? "", "Ready");
    await cache.clock.advance(50);
  }
  expect(writes).toBe(8);
  await cache.clock.advance(500);
  expect((await cache.api.client.get(GAMESERVERSETS, "default", "arena")).status?.readyReplicas).toBe(100);
  writes = 0;
  await cache.clock.advance(5000);
  expect(writes).toBe(0);
});

test("an image that cannot be pulled is reported at once, although the server does not change", async () => {
  const cache = await withLateCache(createGameServerSetController);
  const { client } = cache.api;
  await createSet(cache, 1);
  const options = { gates, version: "0.0.0", sidecar: { image: "sdk", requestsRateLimit: "500ms" } };
  const { spec, ...pod } = buildPod((await servers(cache))[0] as GameServer, options);
  const created = await client.create(PODS, { ...pod, spec: { ...spec, nodeName: "node-1" } });
  await cache.clock.advance(10_000);
  const containerStatuses = [containerOf({ waiting: { reason: "ImagePullBackOff", message: "no such image" } }, "")];
  await client.updateStatus(PODS, { ...created, status: { phase: "Pending", containerStatuses } });
  await cache.clock.advance(100);
  const { status } = await client.get(GAMESERVERSETS, "default", "arena");
  expect(status?.startProblems).toMatchObject([{ detail: expect.stringContaining("no such image") }]);
});
