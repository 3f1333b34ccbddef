import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { GAMESERVERS } from "#api/agones/resources.ts";
import type { ContainerUsage } from "#api/core/usage.ts";
import { buildCustomResourceDefinitions } from "#api/definitions/crds.ts";
import type { ApiGroup } from "#api/meta/admission.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { statusError } from "#api/meta/status.ts";
import { createClient } from "#kube/api-client.ts";
import { inProcessTransport } from "#kube/transport/transport-in-process.ts";
import { listenTls, openHttpListener, TOKEN } from "#local-kube/apiserver/testing/http-listener.ts";
import { gameServer, openCommandLine, startCommand } from "#tests/cli-harness/command-line.ts";

const MIB = 2 ** 20;

/** As metrics-server lists a Pod: CPU in nanocores, memory in Ki, and one entry for each container. */
const podMetrics = (name: string, cpu: string, memory: string): JsonObject => ({
  metadata: { name, namespace: "default", creationTimestamp: "2026-01-01T00:00:20Z" },
  timestamp: "2026-01-01T00:00:15Z",
  window: "14.982s",
  containers: [
    { name: "agones-gameserver-sidecar", usage: { cpu: "900000n", memory: "30000Ki" } },
    { name: "game", usage: { cpu, memory } },
  ],
});

const metricsApi = (items: () => JsonObject[]): ApiGroup => ({
  group: "metrics.k8s.io",
  version: "v1beta1",
  resources: [{ name: "pods", singularName: "", namespaced: true, kind: "PodMetrics", verbs: ["get", "list"] }],
  openApi: () => ({}),
  handle: async () => ({
    type: "json",
    status: 200,
    value: { kind: "PodMetricsList", apiVersion: "metrics.k8s.io/v1beta1", metadata: {}, items: items() },
  }),
});

/** A cluster that a kubeconfig names. */
async function openKubernetes(...groups: ApiGroup[]) {
  const definitions = buildCustomResourceDefinitions() as unknown as JsonObject[];
  const listener = await openHttpListener({ definitions, groups });
  const kubeconfig = join(listener.folder, "kubeconfig");
  const config = {
    "current-context": "c",
    clusters: [{ name: "c", cluster: await listenTls(listener) }],
    users: [{ name: "c", user: { token: TOKEN } }],
    contexts: [{ name: "c", context: { cluster: "c", user: "c" } }],
  };
  writeFileSync(kubeconfig, JSON.stringify(config));
  const client = createClient(
    inProcessTransport(listener.server.handler, { username: "test", groups: ["system:masters"] }),
  );
  return { client, run: (command: string) => startCommand(`${command} --kubeconfig ${kubeconfig}`).ended };
}

const cells = (text: string): string[][] => text.split("\n").map((line) => line.split(/ +/));

test("top joins servers with their game's metrics, and adds them up for each fleet", async () => {
  const { client, run } = await openKubernetes(
    metricsApi(() => [
      podMetrics("a", "340000000n", "102400Ki"),
      podMetrics("b", "0", "1Gi"),
      podMetrics("other", "1", "1"),
    ]),
  );
  for (const name of ["a", "b", "new"]) {
    const server = gameServer(name, { "agones.dev/fleet": "arena" });
    const lists = { players: { capacity: 8n, values: ["x", "y"] } };
    const status = name === "a" ? ({ state: "Allocated", lists } as const) : ({ state: "Ready" } as const);
    await client.create(GAMESERVERS, { ...server, spec: { ...server.spec, container: "game" }, status });
  }
  expect(cells((await run("top")).out)).toEqual([
    ["NAME", "STATE", "MATCH", "PLAYERS", "CPU", "MEMORY", "LIMIT"],
    ["b", "Ready", "<none>", "<none>", "0m", "1024Mi", "<none>"],
    ["a", "Allocated", "<none>", "2", "340m", "100Mi", "<none>"],
    ["new", "Ready", "<none>", "<none>", "<none>", "<none>", "<none>"],
  ]);
  expect(cells((await run("top --sort-by cpu")).out)[1]?.[0]).toBe("a");
  const totals = { servers: 3, matches: 1, players: 2, cpuCores: 0.34, memoryBytes: 1124 * MIB };
  expect(JSON.parse((await run("top fleets -o json")).out)).toEqual({
    items: [{ namespace: "default", name: "arena", ...totals, largestMemoryBytes: 1024 * MIB }],
  });
  expect(await run("top --fleet other")).toMatchObject({ code: 0, out: "" });
  expect((await run("top arena")).err).toContain("--fleet");
});

test("top says what to install, and what to check", { tags: "extra" }, async () => {
  expect(await (await openKubernetes()).run("top")).toMatchObject({
    code: 1,
    err: expect.stringContaining("install metrics-server"),
  });
  const down = metricsApi(() => {
    throw statusError("ServiceUnavailable", "the server is currently unable to handle the request");
  });
  expect((await (await openKubernetes(down)).run("top")).err).toContain("check the Pods of metrics-server");
});

test("status names the largest games of a low host, and lists a fleet above its limit once", async () => {
  const { client, agent, run } = await openCommandLine();
  const containers: ContainerUsage[] = [];
  for (const size of [300, 900, 200, 50]) {
    const pod = `game-${size}`;
    await client.create(GAMESERVERS, gameServer(pod, { "agones.dev/fleet": "arena" }));
    const exceeds = size > 256 ? { limitBytes: 256 * MIB, isEnforced: false } : undefined;
    containers.push({
      namespace: "default",
      pod,
      podUid: "",
      container: "game",
      cpuCores: 0,
      memoryBytes: size * MIB,
      exceeds,
    });
  }
  agent.sample = {
    ...agent.sample,
    containers,
    host: { totalBytes: 2048 * MIB, availableBytes: 100 * MIB, isLow: true },
  };
  const { warnings } = JSON.parse((await run("status -o json")).out) as { warnings: { reason: string }[] };
  expect(warnings.filter(({ reason }) => reason.includes("Memory"))).toMatchObject([
    {
      reason: "LowMemory",
      message: expect.stringMatching(/100Mi of 2048Mi.*game-900 \(900Mi\).*game-300.*game-200 \(200Mi\)\.$/),
    },
    {
      reason: "AboveMemoryLimit",
      object: "GameServer default/game-900 and 1 more",
      message: expect.stringMatching(/900Mi.*256Mi.*not enforced/),
    },
  ]);
});
