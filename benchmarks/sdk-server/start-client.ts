/**
 * Runs in a cluster's network. For each input line, `server` or `pod`, it starts and removes one, and prints a `Start`.
 * With the argument `stadion` or `agones`, it installs that system instead.
 */
import assert from "node:assert/strict";
import { createInterface } from "node:readline";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import type { Pod } from "#api/core/pod.ts";
import { PODS } from "#api/core/resources.ts";
import type { KubeObject, ResourceType } from "#api/meta/object.ts";
import { agonesExampleFleet } from "#tests/kubernetes/pod-cluster/agones-example.ts";
import { PodCluster } from "#tests/kubernetes/pod-cluster/cluster.ts";
import { PAUSE_IMAGE } from "#tests/kubernetes/pod-cluster/node-daemons.ts";
import { installSystem } from "../kubernetes/systems.ts";

export interface Start {
  readonly ms: number;
  /** How long the game took to connect to its SDK server. */
  readonly connectMs?: number;
}

const TIMEOUT_MS = 120_000;
const namespace = "default";
const cluster = await PodCluster.connect();
const { client } = cluster;
const { template } = agonesExampleFleet("arena", 1, {}).spec as unknown as { template: Pick<GameServer, "spec"> };

/** Opens a watch, makes a change, and returns the time from the change until an object is done. */
async function timeUntil<T extends KubeObject>(
  type: ResourceType<T>,
  name: string,
  change: () => Promise<unknown>,
  isDone: (object: T, event: string) => boolean,
): Promise<number> {
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  const batches = await client.watch(type, {
    namespace,
    fieldSelector: `metadata.name=${name}`,
    resourceVersion: "0",
    signal,
  });
  const began = performance.now();
  await change();
  for await (const events of batches)
    if (events.some((event) => isDone(event.object as T, event.type))) return performance.now() - began;
  throw new Error(`The watch of ${name} has ended`);
}

/** Resolves when the Pod is gone. */
const remove = <T extends KubeObject>(type: ResourceType<T>, name: string): Promise<number> =>
  timeUntil(
    PODS,
    name,
    () => client.delete(type, namespace, name),
    (_, event) => event === "DELETED",
  );

async function startServer(name: string): Promise<Start> {
  const server = {
    apiVersion: "agones.dev/v1",
    kind: "GameServer",
    metadata: { name, namespace },
    spec: template.spec,
  };
  const create = () => client.create(GAMESERVERS, server as GameServer);
  const ms = await timeUntil(GAMESERVERS, name, create, ({ status }) => status?.state === "Ready");
  const lines = (await cluster.kubectl("logs", name, "--container=game", "--timestamps")).split("\n");
  const timeOf = (text: string) => Date.parse(lines.find((line) => line.includes(text))?.split(" ")[0] ?? "");
  const connectMs = timeOf("Starting Health Ping") - timeOf("Creating SDK instance");
  assert(connectMs >= 0, `The game's log does not show its connection:\n${lines.join("\n")}`);
  await remove(GAMESERVERS, name);
  return { ms, connectMs };
}

async function startPod(name: string): Promise<Start> {
  const spec = { containers: [{ name: "main", image: PAUSE_IMAGE }] };
  const create = () =>
    client.create(PODS, { apiVersion: "v1", kind: "Pod", metadata: { name, namespace }, spec } as Pod);
  const ms = await timeUntil(PODS, name, create, ({ status }) => status?.phase === "Running");
  await remove(PODS, name);
  return { ms };
}

const [system] = process.argv.slice(2);
if (system) {
  await installSystem(cluster, system);
  process.exit();
}
for await (const kind of createInterface(process.stdin)) {
  const name = `${kind}-${crypto.randomUUID().slice(0, 8)}`;
  console.log(JSON.stringify(await (kind === "pod" ? startPod(name) : startServer(name))));
}
process.exit();
