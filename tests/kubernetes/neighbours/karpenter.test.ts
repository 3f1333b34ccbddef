/** The example NodePool and placeholder Pods, with the real Karpenter. Each test has its own pool, which starts with no node. */
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, describe, expect, test } from "vitest";
import { DRAIN_REASON_ANNOTATION, FLEET_LABEL } from "#api/agones/constants.ts";
import { avoidNodes } from "#api/core/node-affinity.ts";
import { PODS } from "#api/core/resources.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { retry } from "../pod-cluster/commands.ts";
import type { Match } from "../pod-cluster/games.ts";
import {
  bufferAutoscaler,
  example,
  gameFleet,
  gamePod,
  KarpenterCluster,
  nodeClass,
  nodePool,
  SERVERS_PER_NODE,
} from "./karpenter-cluster.ts";
import { Matches } from "./matches.ts";

/** Karpenter looks for work every 10 s, and confirms a removal after another 15 s. */
const KARPENTER_DELAY_MS = 60_000;
const DRIFT = { metadata: { labels: { image: "2" } } };

const cluster = await KarpenterCluster.start("stadion.nodes.consolidateAfter=20s");
afterAll(() => cluster[Symbol.asyncDispose]());

const until = (check: () => unknown) => retry(check, 240_000);

const untilWarned = ({ gameServerName }: Match) =>
  until(() => {
    const { annotations } = cluster.servers.lister.get(`default/${gameServerName}`)?.metadata ?? {};
    expect(annotations?.[DRAIN_REASON_ANNOTATION]).toBe("NodeLeaving");
  });

/** Creates a NodePool, for a fleet of the same name. At the end of the test, no match may have failed. */
async function openPool(name: string, spec: JsonObject = {}) {
  await cluster.apply(nodeClass(name), nodePool(name, spec));
  const matches = new Matches(cluster);
  const nodes = () => cluster.nodesOf(name).map(({ metadata }) => metadata.name ?? "");
  const ready = (fleet = name) =>
    cluster.servers.lister
      .list()
      .filter(({ metadata, status }) => metadata.labels?.[FLEET_LABEL] === fleet && status?.state === "Ready");
  return {
    matches,
    nodes,
    ready,
    scale: (replicas: number, annotations?: JsonObject) => cluster.apply(gameFleet(name, name, replicas, annotations)),
    untilReady: (count: number, fleet = name) => until(() => expect(ready(fleet)).toHaveLength(count)),
    untilNodes: (count: number) => until(() => expect(nodes()).toHaveLength(count)),
    untilGone: (old: readonly string[]) =>
      until(() => expect(nodes().filter((each) => old.includes(each))).toEqual([])),
    [Symbol.asyncDispose]: async () => {
      await matches.ended();
      await cluster.kubectl("delete", `fleet/${name}`, `nodepool/${name}`, "--ignore-not-found", "--wait=false");
      expect(matches.failures).toEqual([]);
    },
  };
}

// Stadion consolidates nothing while any node is leaving, so this runs alone.
test("consolidation empties a node of idle servers, and Karpenter removes it", async () => {
  await using pool = await openPool("packed");
  await pool.scale(SERVERS_PER_NODE);
  await pool.untilReady(SERVERS_PER_NODE);
  const busy = pool.nodes();
  await cluster.apply(gameFleet("quiet", "packed", 2));
  await pool.untilReady(2, "quiet");
  await pool.scale(4);
  await pool.matches.during("packed", 4000, () => until(() => expect(pool.nodes()).toEqual(busy)));
  expect(pool.ready("quiet")).toHaveLength(2);
  expect(cluster.launchesOf("packed")).toBe(busy.length + 1);
  await cluster.kubectl("delete", "fleet/quiet");
});

describe("in pools side by side", { concurrent: true }, () => {
  test("matches scale a pool up from no nodes, and the empty nodes go afterwards", async () => {
    await using pool = await openPool("growing");
    await cluster.apply(gameFleet("growing", "growing"), bufferAutoscaler("growing", 3));
    const hasGrown = () => expect(pool.nodes().length).toBeGreaterThanOrEqual(3);
    await pool.matches.during("growing", 70_000, () => until(hasGrown));
    await pool.untilNodes(1);
    await pool.untilReady(3);
  });

  test("drifted nodes are replaced, and one with a long match stays until that ends", async () => {
    await using pool = await openPool("drifting");
    await pool.scale(6);
    await pool.untilReady(6);
    const old = pool.nodes();
    const long = await pool.matches.start("drifting");
    await pool.matches.during("drifting", 5000, async () => {
      await cluster.apply(nodePool("drifting", { template: DRIFT }));
      await untilWarned(long);
      await sleep(KARPENTER_DELAY_MS);
      await pool.matches.end(long);
      await pool.untilGone(old);
    });
    await pool.untilReady(6);
    expect(cluster.launchesOf("drifting")).toBe(2);
  });

  test("expired nodes are replaced, and one with a long match stays until that ends", async () => {
    await using pool = await openPool("expiring", { template: { spec: { expireAfter: "80s" } } });
    await pool.scale(SERVERS_PER_NODE + 2);
    await pool.untilReady(SERVERS_PER_NODE + 2);
    const old = pool.nodes();
    const long = await pool.matches.start("expiring");
    await pool.matches.during("expiring", 5000, async () => {
      await untilWarned(long);
      await pool.untilGone(old.filter((name) => name !== long.nodeName));
      await pool.matches.end(long);
      await pool.untilGone(old);
    });
  });

  test.each([
    ["no node is launched for the match on a deleted node", "protected", {}, 0],
    ["without Stadion's annotation, one is", "unprotected", { "karpenter.sh/do-not-disrupt": "false" }, 1],
  ])("%s", async (_, name, annotations, extraNodes) => {
    await using pool = await openPool(name);
    await pool.scale(1, annotations);
    const match = await pool.matches.start(name);
    await pool.scale(0, annotations);
    await cluster.kubectl("delete", "node", match.nodeName, "--wait=false");
    await untilWarned(match);
    await sleep(KARPENTER_DELAY_MS);
    expect(cluster.launchesOf(name)).toBe(1 + extraNodes);
    await pool.matches.end(match);
    await pool.untilNodes(0);
  });

  test("an empty node goes while another waits for its match, which Karpenter's default budget prevents", async () => {
    await using pool = await openPool("budget", { disruption: { budgets: [{ nodes: "10%" }] } });
    await pool.scale(1);
    const long = await pool.matches.start("budget");
    await cluster.kubectl("delete", "node", long.nodeName, "--wait=false");
    await untilWarned(long);
    await pool.scale(2);
    await pool.untilReady(1);
    await pool.scale(0);
    await sleep(10_000 + KARPENTER_DELAY_MS);
    expect(pool.nodes()).toHaveLength(2);
    await cluster.apply(nodePool("budget"));
    await pool.untilNodes(1);
    await pool.matches.end(long);
  });

  test("without terminationGracePeriod, one idle server keeps a drifted node", async () => {
    const spec = { terminationGracePeriod: null };
    await using pool = await openPool("stuck", { template: { spec } });
    await pool.scale(1);
    await pool.untilReady(1);
    const old = pool.nodes();
    await cluster.apply(nodePool("stuck", { template: { ...DRIFT, spec } }));
    await cluster.kubectl(
      "wait",
      "nodeclaims",
      "-l=karpenter.sh/nodepool=stuck",
      "--for=condition=Drifted",
      "--timeout=240s",
    );
    await sleep(KARPENTER_DELAY_MS);
    expect(pool.nodes()).toEqual(old);
    expect(cluster.launchesOf("stuck")).toBe(1);
  });

  test("a node that is launched during consolidation follows the template's preference", async () => {
    await using pool = await openPool("zoned");
    const key = "topology.kubernetes.io/zone";
    const term = { weight: 50, preference: { matchExpressions: [{ key, operator: "In", values: ["test-zone-c"] }] } };
    const affinity = { nodeAffinity: { preferredDuringSchedulingIgnoredDuringExecution: [term] } };
    const spec = avoidNodes({ ...gamePod("zoned", "3"), affinity }, ["vacated"]);
    await cluster.apply(
      ...["a", "b", "c", "d"].map((name) => ({ apiVersion: "v1", kind: "Pod", metadata: { name }, spec })),
    );
    await pool.untilNodes(4);
    expect(cluster.nodesOf("zoned").map(({ metadata }) => metadata.labels?.[key])).toEqual(
      Array(4).fill("test-zone-c"),
    );
  });

  test("a placeholder keeps a node free, and gives it up to a burst that cannot wait for a new one", async () => {
    await using pool = await openPool("games");
    await pool.scale(SERVERS_PER_NODE - 2);
    await pool.untilReady(SERVERS_PER_NODE - 2);
    await cluster.apply(...example("spare-nodes.yaml"));
    await pool.untilNodes(2);
    const nodes = pool.nodes();
    await sleep(KARPENTER_DELAY_MS);
    expect(pool.nodes()).toEqual(nodes);

    await cluster.apply(nodeClass("games", "45s"));
    await pool.scale(2 * SERVERS_PER_NODE);
    await pool.untilReady(2 * SERVERS_PER_NODE);
    expect(nodes).toEqual(expect.arrayContaining(pool.ready().map(({ status }) => status?.nodeName)));
    await until(async () => {
      const { items } = await cluster.client.list(PODS, { labelSelector: "app=spare-node" });
      expect(items.map(({ status }) => status?.phase)).toEqual(["Running"]);
    });
    expect(cluster.launchesOf("games")).toBe(3);
    await pool.scale(SERVERS_PER_NODE - 2);
    await pool.untilNodes(2);
  });
});
