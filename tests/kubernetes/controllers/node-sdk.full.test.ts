/** The node SDK server and the allocation API on a real API server, without a controller. The test plays the game and the kubelet. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { featureGates } from "#api/agones/feature-gates.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { EVENTS, PODS } from "#api/core/resources.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { withFaults } from "#kube/testing/fault-injection.ts";
import { buildPod } from "#rules/pod/pod.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import { type Ports, runNodeServer } from "#sdkserver/node/node-server.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { openRigCluster } from "../rig/cluster.ts";
import { allocateBy, serverNamed } from "./objects.ts";

test("a game can read its GameServer before it is Scheduled, and its Reserve does not undo a concurrent allocation", async () => {
  await using cleanup = new AsyncDisposableStack();
  const cluster = cleanup.adopt(await openRigCluster("Kubernetes"), (opened) => opened.close());
  const { client } = cluster;
  const [gates, nodeName, labels] = [featureGates({}), "own", { game: "duel" }];
  const change = (patch: JsonObject) => client.patch(GAMESERVERS, "default", "duel", { type: "merge", patch });
  const stateOf = async () => (await client.get(GAMESERVERS, "default", "duel")).status?.state;

  const server = await client.create(GAMESERVERS, serverNamed("duel", { health: { disabled: true } }, { labels }));
  const wanted = buildPod(
    { ...server, metadata: { ...server.metadata, annotations: { "stadion.dev/sdk-server": "node" } } },
    { gates, version: "1", sidecar: { image: "sdk", requestsRateLimit: "0s" }, nodeSdkHost: () => "sdk" },
  );
  const containers = [{ name: "game", image: "game" }];
  const pod = await client.create(PODS, { ...wanted, spec: { nodeName, containers } });
  await client.updateStatus(PODS, { ...pod, status: { podIP: "127.0.0.1", podIPs: [{ ip: "127.0.0.1" }] } });

  const stateDir = mkdtempSync(join(tmpdir(), "stadion-node-"));
  cleanup.defer(() => rmSync(stateDir, { recursive: true }));
  const [stop, listening, allocated] = [new AbortController(), Promise.withResolvers<Ports>(), Promise.withResolvers()];
  const running = runNodeServer(
    {
      ...{ nodeName, stateDir, gates, clock, log, host: "127.0.0.1", ports: { grpc: 0, http: 0 } },
      ...{ intervalMs: 0, maxConnections: 64, callsPerSecond: 100, onListening: listening.resolve },
      client: withFaults(client, ({ verb }) =>
        verb === "patch" ? { type: "delay", until: allocated.promise } : undefined,
      ),
    },
    stop.signal,
  );
  cleanup.defer(() => {
    stop.abort();
    return running;
  });
  const sdk = `http://127.0.0.1:${(await listening.promise).http}`;
  const read = async () => (await fetch(`${sdk}/gameserver`)).json();
  expect(await read()).toMatchObject({ object_meta: { name: "duel" }, status: { address: "" } });

  await change({ status: { state: "Ready", nodeName, address: "10.0.0.9" } });
  await eventually(async () => expect(await read()).toMatchObject({ status: { state: "Ready" } }));
  expect((await fetch(`${sdk}/reserve`, { method: "POST", body: '{"seconds":"10"}' })).ok).toBe(true);
  await eventually(async () => expect(await allocateBy(cluster, labels)).toBe("duel"));
  // As from an allocator whose clock is behind.
  await change({ metadata: { annotations: { "agones.dev/last-allocated": "2001-01-01T00:00:00.000Z" } } });
  allocated.resolve(undefined);
  await eventually(async () =>
    expect((await client.list(EVENTS)).items).toContainEqual(expect.objectContaining({ reason: "SDKChangeDropped" })),
  );
  expect(await stateOf()).toBe("Allocated");

  await change({ metadata: { labels: { "stadion.dev/abandoned": "true" } } });
  await eventually(async () => expect(JSON.stringify(await read())).toContain("abandoned"));
  await fetch(`${sdk}/ready`, { method: "POST", body: "{}" });
  await eventually(async () => expect(await stateOf()).toBe("RequestReady"));
  expect((await client.get(GAMESERVERS, "default", "duel")).metadata.labels).toEqual(labels);
}, 180_000);
