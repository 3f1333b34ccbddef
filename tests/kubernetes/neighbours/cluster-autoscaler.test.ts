/** Fleets on node groups of the real Cluster Autoscaler, which `CLUSTER_AUTOSCALER` names. Each test has a group that starts empty. */
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { FLEET_LABEL } from "#api/agones/constants.ts";
import { FLEETS, GAMESERVERS } from "#api/agones/resources.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { applyMergePatch } from "#api/meta/patch/merge-patch.ts";
import { SDK_SERVER_KEY } from "#rules/pod/node-sdk.ts";
import { retry } from "../pod-cluster/commands.ts";
import { apiAllocator, bufferAutoscaler } from "../pod-cluster/games.ts";
import {
  type AutoscalerCluster,
  nodeSdkServers,
  SERVERS_PER_NODE,
  startAutoscalerCluster,
} from "./autoscaler-cluster.ts";
import { Matches } from "./matches.ts";
import { hasTaint, POOL_LABEL, START_ANNOTATION } from "./simulated-nodes.ts";

const { CLUSTER_AUTOSCALER = "" } = process.env;
const POOLS = [
  ...["evening", "scattered", "last-match", "on-upgrade", "ports", "daemon", "spare", "race"],
  ...["idle", "waiting", "impatient", "cold", "reopen", "slow", "bigger", "busy"],
];
const SCALE_DOWN_TAINT = "ToBeDeletedByClusterAutoscaler";
/** Twice the time in which the autoscaler removes an unneeded node. */
const REMOVAL_MS = 110_000;
/** Longer than `maxStartingSeconds` here, and than the time after which a rollout reports slow starts. */
const SLOW_BOOT_SECONDS = 200;
const LIMITED_START = { spec: { lifetime: { maxStartingSeconds: 60 } } };
/** Its replacement is Ready only after the eviction. */
const EVICTABLE = { metadata: { annotations: { [START_ANNOTATION]: "30" } }, spec: { eviction: { safe: "Always" } } };

let cluster: AutoscalerCluster;

const until = <T>(check: () => T) => retry(check, 600_000);
const merge = (patch: JsonObject) => ({ type: "merge", patch }) as const;

/** For a fleet with the pool's name. At the end of the test, no match may have failed. */
function openPool(name: string) {
  const matches = new Matches(cluster);
  const created = new Set<string | undefined>();
  const pod = (image = "game:1", cpu = "450m") => ({
    nodeSelector: { [POOL_LABEL]: name },
    containers: [{ name: "game", image, resources: { requests: { cpu } } }],
  });
  const nodes = () => cluster.nodes.lister.list().filter(({ metadata }) => metadata.labels?.[POOL_LABEL] === name);
  const servers = () => cluster.servers.lister.list().filter(({ metadata }) => metadata.labels?.[FLEET_LABEL] === name);
  const ready = () =>
    servers().filter(({ metadata, status }) => status?.state === "Ready" && !metadata.deletionTimestamp);
  const change = (spec: JsonObject) => cluster.client.patch(FLEETS, "default", name, merge({ spec }));
  const untilReady = (count: number) => until(() => expect(ready()).toHaveLength(count));
  /** `template` is a merge patch. */
  const create = (replicas: number, template: JsonObject = {}) =>
    cluster.create({
      apiVersion: "agones.dev/v1",
      kind: "Fleet",
      metadata: { name, namespace: "default" },
      spec: {
        replicas,
        template: applyMergePatch({ spec: { ports: [{ containerPort: 7654 }], template: { spec: pod() } } }, template),
      },
    });
  cluster.servers.addHandler({
    add: ({ metadata }) => void (metadata.labels?.[FLEET_LABEL] === name && created.add(metadata.name)),
  });
  return {
    ...{ matches, created, pod, nodes, ready, create, change, untilReady },
    readyImages: () => ready().map(({ spec }) => spec.template.spec?.containers[0]?.image),
    untilNodes: (count: number) => until(() => expect(nodes()).toHaveLength(count)),
    untilTainted: () =>
      until(() => nodes().find((node) => hasTaint(node, SCALE_DOWN_TAINT))?.metadata.name ?? expect.unreachable()),
    release: (spec: JsonObject = {}, cpu?: string) =>
      change({ ...spec, template: { spec: { template: { spec: pod("game:2", cpu) } } } }),
    untilRollout: (rollout: object) =>
      until(async () =>
        expect((await cluster.client.get(FLEETS, "default", name)).status?.rollout).toMatchObject(rollout),
      ),
    /** Leaves one Ready server on each of two nodes. */
    async scatter(template?: JsonObject) {
      await create(2 * SERVERS_PER_NODE, template);
      await untilReady(2 * SERVERS_PER_NODE);
      const kept = new Map(ready().map(({ metadata, status }) => [status?.nodeName, metadata.name ?? ""]));
      const setState = async (state: string) => {
        for (const server of kept.values())
          await cluster.client.patch(GAMESERVERS, "default", server, merge({ status: { state } }));
      };
      await setState("Reserved");
      await change({ replicas: 2 });
      await until(() => expect(servers()).toHaveLength(2));
      await setState("Ready");
      await untilReady(2);
    },
    [Symbol.asyncDispose]: async () => {
      await matches.ended();
      await cluster.client.delete(FLEETS, "default", name);
      expect(matches.failures).toEqual([]);
    },
  };
}

describe.runIf(CLUSTER_AUTOSCALER).concurrent("with the Cluster Autoscaler", () => {
  beforeAll(async () => {
    const settings = ["gameservers.additionalPortRanges.few={9000,9002}", "stadion.nodeSdkServer.enabled=true"];
    cluster = await startAutoscalerCluster(CLUSTER_AUTOSCALER, POOLS, settings);
  });
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  test("an evening grows a pool from zero, and shrinks it again", async () => {
    await using pool = openPool("evening");
    await pool.create(0);
    await cluster.create({ ...bufferAutoscaler("evening", 3), metadata: { name: "evening", namespace: "default" } });
    const playing = [];
    while (playing.length < 13) playing.push(await pool.matches.start("evening"));
    await pool.untilReady(3);
    expect(pool.nodes().length).toBeGreaterThanOrEqual(4);
    for (const match of playing) await pool.matches.end(await sleep(3000, match));
    await until(() => expect(pool.nodes().length).toBeLessThanOrEqual(2));
  });

  test.each([
    ["slow", "of the same size", 2 * SERVERS_PER_NODE, 0, "450m"],
    ["bigger", "that needs more nodes", SERVERS_PER_NODE, 0, "900m"],
    ["busy", "beside matches", SERVERS_PER_NODE, 3, "450m"],
  ])("%s: a release %s completes although nodes boot slowly", async (name, _, replicas, matchCount, cpu) => {
    await using pool = openPool(name);
    await pool.create(replicas, LIMITED_START);
    await pool.untilReady(replicas);
    cluster.bootSeconds.set(name, SLOW_BOOT_SECONDS);
    // The first revision becomes the stable one.
    await sleep(35_000);
    const playing = [];
    while (playing.length < matchCount) playing.push(await pool.matches.start(name));
    await pool.release({}, cpu);
    await pool.untilRollout({ revision: 2, phase: "Complete" });
    for (const match of playing) await pool.matches.end(match);
    await until(() => expect(pool.readyImages()).toEqual(Array(replicas).fill("game:2")));
  });

  test("waiting for a slow node is no failed start", async () => {
    await using pool = openPool("cold");
    cluster.bootSeconds.set("cold", SLOW_BOOT_SECONDS);
    await pool.create(SERVERS_PER_NODE, LIMITED_START);
    await pool.untilReady(SERVERS_PER_NODE);
    await pool.untilRollout({ phase: "Complete" });
    expect(pool.created.size).toBe(SERVERS_PER_NODE);
  });

  test("a fleet that reopens on a slow node starts no old build", async () => {
    await using pool = openPool("reopen");
    await pool.create(2);
    await pool.untilReady(2);
    await pool.untilRollout({ phase: "Complete" });
    await pool.change({ replicas: 0 });
    await pool.untilNodes(0);
    cluster.bootSeconds.set("reopen", SLOW_BOOT_SECONDS);
    await pool.release({ replicas: SERVERS_PER_NODE });
    await pool.untilRollout({ revision: 2, phase: "Complete" });
    expect([pool.readyImages(), pool.created.size]).toEqual([
      Array(SERVERS_PER_NODE).fill("game:2"),
      2 + SERVERS_PER_NODE,
    ]);
  });

  test("a waiting request gets no server that is about to be evicted", async () => {
    await using pool = openPool("waiting");
    await pool.scatter(EVICTABLE);
    const leaving = await pool.untilTainted();
    await sleep(2000);
    expect(pool.ready().map(({ status }) => status?.nodeName)).toContain(leaving);
    const playing = [await pool.matches.start("waiting"), await pool.matches.start("waiting")];
    expect(playing.map(({ nodeName }) => nodeName)).not.toContain(leaving);
    await pool.untilNodes(1);
    for (const match of playing) await pool.matches.end(match);
  });

  test("a request that cannot wait gets that server last", async () => {
    await using pool = openPool("impatient");
    await pool.scatter(EVICTABLE);
    const leaving = await pool.untilTainted();
    await sleep(2000);
    const allocate = async () => (await apiAllocator(cluster)("impatient")).nodeName;
    expect([await allocate(), await allocate()]).toEqual([expect.not.stringContaining(leaving), leaving]);
  });

  test("an evicted idle server is replaced once", async () => {
    await using pool = openPool("idle");
    await pool.scatter(EVICTABLE);
    await pool.untilNodes(1);
    await pool.untilReady(2);
    await sleep(30_000);
    expect(pool.created.size).toBe(2 * SERVERS_PER_NODE + 1);
  });

  test("the autoscaler keeps a node on which a protected match starts after the taint", async () => {
    await using pool = openPool("race");
    const tolerations = [SCALE_DOWN_TAINT, "node.kubernetes.io/unschedulable"].map((key) => ({
      key,
      operator: "Exists",
    }));
    await pool.create(1, { spec: { template: { spec: { tolerations } } } });
    await pool.untilReady(1);
    await pool.change({ replicas: 0 });
    const leaving = await pool.untilTainted();
    await pool.change({ replicas: 1 });
    const match = await pool.matches.start("race");
    expect(match.nodeName).toBe(leaving);
    await until(() => expect(hasTaint(cluster.nodes.lister.get(leaving), SCALE_DOWN_TAINT)).toBe(false));
    await pool.matches.end(match);
  });

  test("by default, one idle server keeps its node", async () => {
    await using pool = openPool("scattered");
    await pool.scatter();
    await sleep(REMOVAL_MS);
    expect([pool.nodes().length, pool.created.size]).toEqual([2, 2 * SERVERS_PER_NODE]);
  });

  test("the last match keeps its node until it ends", async () => {
    await using pool = openPool("last-match");
    await pool.create(1);
    const match = await pool.matches.start("last-match");
    await pool.change({ replicas: 0 });
    await pool.matches.end(await sleep(REMOVAL_MS, match));
    await pool.untilNodes(0);
  });

  test("an OnUpgrade match is not evicted", async () => {
    await using pool = openPool("on-upgrade");
    await pool.scatter({ spec: { eviction: { safe: "OnUpgrade" } } });
    for (const _ of [1, 2]) pool.matches.play("on-upgrade", REMOVAL_MS);
  });

  test("nodes are added for host ports, also from zero", async () => {
    await using pool = openPool("ports");
    const ports = [{ containerPort: 7654, range: "few" }];
    await pool.create(7, { spec: { ports, template: { spec: pool.pod("game:1", "10m") } } });
    await pool.untilReady(7);
    expect(pool.nodes().length).toBeGreaterThanOrEqual(3);
    await pool.change({ replicas: 0 });
    await pool.untilNodes(0);
    await pool.change({ replicas: 4 });
    await pool.untilReady(4);
  });

  test("the node SDK server neither prevents a new node nor keeps an empty one", async () => {
    await using pool = openPool("daemon");
    await cluster.create(await nodeSdkServers("daemon"));
    await pool.create(5, { metadata: { annotations: { [SDK_SERVER_KEY]: "node-localhost" } } });
    await pool.untilReady(5);
    await pool.change({ replicas: 0 });
    await pool.untilNodes(0);
  });

  test("a placeholder Pod keeps a spare node, which games take over", async () => {
    await using pool = openPool("spare");
    const priority = { metadata: { name: "spare-node" }, value: -1, preemptionPolicy: "Never" };
    await cluster.client.raw("POST", "/apis/scheduling.k8s.io/v1/priorityclasses", priority);
    const labels = { app: "spare" };
    const spec = { ...pool.pod("pause", "2000m"), priorityClassName: "spare-node", terminationGracePeriodSeconds: 0 };
    await cluster.client.raw("POST", "/apis/apps/v1/namespaces/default/deployments", {
      metadata: { name: "spare" },
      spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec } },
    });
    const untilSpare = () =>
      until(() => {
        const placeholders = cluster.pods.lister.list().filter(({ metadata }) => metadata.labels?.app === "spare");
        expect(placeholders.map(({ status }) => status?.phase)).toEqual(["Running"]);
      });
    await pool.create(SERVERS_PER_NODE);
    await pool.untilReady(SERVERS_PER_NODE);
    await untilSpare();
    const existing = pool.nodes().map(({ metadata }) => metadata.name);
    await pool.change({ replicas: 2 * SERVERS_PER_NODE });
    await pool.untilReady(2 * SERVERS_PER_NODE);
    expect(existing).toEqual(expect.arrayContaining(pool.ready().map(({ status }) => status?.nodeName)));
    await untilSpare();
    await pool.untilNodes(3);
  });
});
