/**
 * One worker loses power and another loses only the API server, at the same moment. The tests follow what happens next, in
 * order. Kubernetes needs 50 s to notice.
 */
import { afterAll, beforeAll, expect, test } from "vitest";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { PodCluster, SYSTEM } from "../pod-cluster/cluster.ts";
import { retry } from "../pod-cluster/commands.ts";
import {
  apiAllocator,
  assertPlaying,
  type Match,
  send,
  serversOf,
  spreadFleet,
  startMatchOn,
  untilReady,
} from "../pod-cluster/games.ts";
import { DAEMON, NODE_SDK_VALUES } from "../pod-cluster/node-sdk.ts";
import { startWorkers } from "../pod-cluster/start.ts";
import { Worker } from "../pod-cluster/worker.ts";

const cluster = await PodCluster.connect();
const dead = new Worker(cluster.sandbox, 1);
const partitioned = new Worker(cluster.sandbox, 2);
const healthy = new Worker(cluster.sandbox, 3);
/** Evicted from the dead node after 20 s. The Pods of other matches have the default toleration of 300 s. */
let evicted: Match;
let lost: Match;
let cutOff: Match[];

const serverOf = ({ gameServerName }: Match) => cluster.client.get(GAMESERVERS, "default", gameServerName);
const serversOn = async ({ nodeName }: Worker) =>
  (await cluster.client.list(GAMESERVERS)).items.filter(({ status }) => status?.nodeName === nodeName);
const untilNodeIs = (status: string, { nodeName }: Worker) =>
  cluster.kubectl("wait", `node/${nodeName}`, `--for=condition=Ready=${status}`, "--timeout=120s");
const unhealthyEvents = ({ gameServerName }: Match) =>
  cluster.kubectl(
    "get",
    "events",
    `--field-selector=reason=Unhealthy,involvedObject.kind=GameServer,involvedObject.name=${gameServerName}`,
    "--output=jsonpath={.items[*].message}",
  );

beforeAll(async () => {
  await cluster.reset();
  await startWorkers(cluster.sandbox, 3);
  await cluster.install(NODE_SDK_VALUES);
  await cluster.kubectl("rollout", "status", `daemonset/${DAEMON}`, `--namespace=${SYSTEM}`);
  const on = ({ nodeName }: Worker) => ({ nodeSelector: { "kubernetes.io/hostname": nodeName } });
  const toleration = { key: "node.kubernetes.io/unreachable", effect: "NoExecute", tolerationSeconds: 20 };
  const brief = spreadFleet("brief", 1, {
    pod: { ...on(dead), tolerations: [toleration], terminationGracePeriodSeconds: 5 },
  });
  const shared = spreadFleet("shared", 1, { pod: on(partitioned), sdkServer: "node" });
  await retry(() => cluster.apply(spreadFleet("arena", 6), brief, shared));
  await untilReady(cluster, "arena", 6);
  evicted = await startMatchOn(cluster, "brief", dead.nodeName);
  lost = await startMatchOn(cluster, "arena", dead.nodeName);
  cutOff = [
    await startMatchOn(cluster, "arena", partitioned.nodeName),
    await startMatchOn(cluster, "shared", partitioned.nodeName),
  ];
  await dead.kill();
  partitioned.partition();
});
afterAll(() => cluster.reset());

test("no server is allocated on a dead or partitioned node once it is NotReady", async () => {
  for (const worker of [dead, partitioned]) await untilNodeIs("Unknown", worker);
  // Packed allocation prefers the nodes that already have matches.
  for (let count = 0; count < 2; count++) {
    const match = await apiAllocator(cluster)("arena");
    expect(match.nodeName).toBe(healthy.nodeName);
    await send(match, "READY");
    await retry(async () => expect((await serverOf(match)).status?.state).toBe("Ready"));
  }
});

test("idle servers on NotReady nodes are replaced long before Kubernetes would evict them", async () => {
  await retry(async () => {
    const ready = await untilReady(cluster, "arena", 4);
    expect(ready.map(({ status }) => status?.nodeName)).toEqual(Array(4).fill(healthy.nodeName));
  }, 90_000);
  for (const match of [lost, ...cutOff]) expect((await serverOf(match)).status?.state).toBe("Allocated");
});

test("a match becomes Unhealthy once its Pod is evicted, although the Pod stays Terminating", async () => {
  await retry(async () => expect(await unhealthyEvents(evicted)).toBe(`Node ${dead.nodeName} is unreachable`), 90_000);
  await retry(async () => expect(await serversOf(cluster, "brief")).toHaveLength(2));
  expect(await cluster.kubectl("get", "pod", evicted.gameServerName)).toContain("Terminating");
});

test("matches on the partitioned node continue, and their changes are written when it returns", async () => {
  for (const match of cutOff) expect(await send(match, "LABEL during partition")).toBe("ACK: LABEL during partition");
  partitioned.reconnect();
  await untilNodeIs("True", partitioned);
  for (const match of cutOff) {
    await retry(async () =>
      expect((await serverOf(match)).metadata.labels?.["agones.dev/sdk-during"]).toBe("partition"),
    );
    await assertPlaying(cluster, match);
  }
  await retry(async () => expect(await serversOn(partitioned)).toHaveLength(cutOff.length));
});

test("when the dead node restarts, its match becomes Unhealthy and its old servers are removed", async () => {
  const old = (await serversOn(dead)).map(({ metadata }) => metadata.name);
  await startWorkers(cluster.sandbox, 3);
  await retry(async () =>
    expect((await serversOn(dead)).filter(({ metadata }) => old.includes(metadata.name))).toEqual([]),
  );
  expect(await unhealthyEvents(lost)).not.toBe("");
  await untilReady(cluster, "arena", 5);
  await assertPlaying(cluster, await startMatchOn(cluster, "brief", dead.nodeName));
});

test("when a dead node is deleted, all its servers are removed and replaced", async () => {
  expect(await serversOn(healthy)).not.toEqual([]);
  const match = await startMatchOn(cluster, "arena", healthy.nodeName);
  await healthy.kill();
  await cluster.kubectl("delete", "node", healthy.nodeName);
  await retry(async () => expect(await serversOn(healthy)).toEqual([]));
  expect(await unhealthyEvents(match)).not.toBe("");
  await untilReady(cluster, "arena", 5);
  for (const each of cutOff) await assertPlaying(cluster, each);
});
