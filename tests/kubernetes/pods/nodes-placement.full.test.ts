/** Placement, host ports and the node SDK server on three workers. */
import { afterAll, afterEach, beforeAll, expect, test } from "vitest";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { PODS } from "#api/core/resources.ts";
import { PodCluster, SYSTEM } from "../pod-cluster/cluster.ts";
import { retry } from "../pod-cluster/commands.ts";
import {
  apiAllocator,
  assertPlaying,
  fleet,
  type Match,
  send,
  serversOf,
  spreadFleet,
  startMatchOn,
  untilReady,
} from "../pod-cluster/games.ts";
import { DAEMON, getGameServerFrom, NODE_SDK_VALUES } from "../pod-cluster/node-sdk.ts";
import { NODE_NAME } from "../pod-cluster/sandbox.ts";
import { startWorkers } from "../pod-cluster/start.ts";

const cluster = await PodCluster.connect();
const NODES = ["worker-1", "worker-2", "worker-3"];
const nodesOf = (servers: readonly GameServer[]) => servers.map(({ status }) => status?.nodeName).sort();
const scale = (name: string, replicas: number) => cluster.kubectl("scale", `fleet/${name}`, `--replicas=${replicas}`);

beforeAll(async () => {
  await cluster.reset();
  await startWorkers(cluster.sandbox, NODES.length);
  await cluster.install(NODE_SDK_VALUES, "gameservers.additionalPortRanges.narrow={9000,9001}");
});
afterEach(async () => {
  await cluster.kubectl("delete", "fleets", "--all");
  await retry(async () => expect(await cluster.kubectl("get", "gameservers", "--output=name")).toBe(""));
});
afterAll(() => cluster.reset());

test("a Packed fleet fills one node", async () => {
  await cluster.apply(fleet("packed", 1));
  const [first] = await untilReady(cluster, "packed", 1);
  await scale("packed", 5);
  expect(nodesOf(await untilReady(cluster, "packed", 5))).toEqual(Array(5).fill(first?.status?.nodeName));
});

test("a Distributed fleet uses every node without a spread constraint", async () => {
  const base = fleet("distributed", 6);
  await cluster.apply({ ...base, spec: { ...(base.spec as object), scheduling: "Distributed" } });
  expect(new Set(nodesOf(await untilReady(cluster, "distributed", 6)))).toEqual(new Set(NODES));
});

test("Packed allocation fills a node before it uses the next", async () => {
  await cluster.apply(spreadFleet("arena", 6));
  expect(nodesOf(await untilReady(cluster, "arena", 6))).toEqual([...NODES, ...NODES].sort());
  const first = await startMatchOn(cluster, "arena", "worker-2");
  const used = [first.nodeName];
  while (used.length < 6) used.push((await apiAllocator(cluster)("arena")).nodeName);
  expect(used).toEqual(["worker-2", "worker-2", used[2], used[2], used[4], used[4]]);
});

test("two host ports serve six servers on three nodes, and a seventh waits for a port", async () => {
  await cluster.apply(fleet("narrow", 6, { ports: [{ range: "narrow", containerPort: 7654 }] }));
  const addresses = async () => {
    const servers = await untilReady(cluster, "narrow", 6);
    for (const { metadata, status } of servers)
      expect(await send(status as Match, "GAMESERVER")).toBe(`NAME: ${metadata.name}`);
    return servers.map(({ status }) => `${status?.nodeName}:${status?.ports?.[0]?.port}`).sort();
  };
  const all = NODES.flatMap((node) => [`${node}:9000`, `${node}:9001`]);
  expect(await addresses()).toEqual(all);

  await scale("narrow", 7);
  await retry(async () => {
    const states = (await serversOf(cluster, "narrow")).map(({ status }) => status?.state);
    expect(states.sort()).toEqual([...Array(6).fill("Ready"), "Starting"]);
  });
  expect(await addresses()).toEqual(all);
});

test("each node's SDK server serves only the games on its node", async () => {
  await cluster.kubectl("rollout", "status", `daemonset/${DAEMON}`, `--namespace=${SYSTEM}`);
  await retry(() => cluster.apply(spreadFleet("shared", 3, { sdkServer: "node" })));
  await untilReady(cluster, "shared", 3);
  const daemons = await cluster.client.list(PODS, { labelSelector: "agones.dev/role=node-sdk-server" });
  for (const node of NODES) {
    const match = await startMatchOn(cluster, "shared", node);
    expect(await send(match, "GAMESERVER")).toBe(`NAME: ${match.gameServerName}`);
    await assertPlaying(cluster, match);
    const podIP = daemons.items.find(({ spec }) => spec.nodeName === node)?.status?.podIP ?? "";
    expect(await (await fetch(`http://${podIP}:8080/metrics`)).text()).toMatch(/^stadion_node_sdk_games 1$/m);
    expect(await getGameServerFrom([], podIP)).toMatchObject({ code: 7 });
  }
});

test("a rollout keeps a component on the dedicated node", async () => {
  const deployment = ["deployment/agones-extensions", `--namespace=${SYSTEM}`];
  await cluster.kubectl("rollout", "restart", ...deployment);
  await cluster.kubectl("rollout", "status", ...deployment);
  const { items } = await cluster.client.list(PODS, { labelSelector: "agones.dev/role=extensions" });
  const current = items.filter(({ metadata }) => !metadata.deletionTimestamp);
  expect(current.map(({ spec }) => spec.nodeName)).toContain(NODE_NAME);
});
