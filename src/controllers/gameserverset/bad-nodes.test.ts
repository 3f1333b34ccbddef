/** @module-tag extra */
import { describe, expect, test } from "vitest";
import { GAMESERVERS, GAMESERVERSETS } from "#api/agones/resources.ts";
import { nodePreference } from "#api/core/node-affinity.ts";
import { NODES } from "#api/core/resources.ts";
import { AVOIDED_NODES_ANNOTATION } from "#rules/match/keys.ts";
import { avoidedNodesOf } from "#rules/pod/avoided-nodes.ts";
import { buildPod } from "#rules/pod/pod.ts";
import { templateOf } from "#tests/controller-harness/changes.ts";
import { fixed, patchNodeStatus } from "#tests/controller-harness/release-fleets.ts";
import { buildGameServer } from "../testing/fixtures.ts";
import { BadNodes } from "./bad-nodes.ts";

const on = (nodeName: string, avoided = "") => ({
  ...buildGameServer("game", "Unhealthy", { metadata: { annotations: { [AVOIDED_NODES_ANNOTATION]: avoided } } }),
  status: { nodeName },
});
const failure = (at: number, calledReady = false) => ({ at, lifeMs: 5000, calledReady });

function failedOn(...names: string[]) {
  const nodes = new BadNodes();
  for (const name of names) nodes.onFailed(on(name), failure(0));
  return nodes;
}

test("one server at a time tries a node again, and a node without further failures is forgotten", {
  tags: "main",
}, () => {
  const nodes = failedOn("a", "b");
  const at = (seconds: number) =>
    nodes
      .forBatch(1, seconds * 1000)
      .flat()
      .join();
  expect([9, 10, 10].map(at)).toEqual(["a,b", "b", "a,b"]);
  nodes.onFailed(on("a", "b"), failure(15_000));
  expect([20, 25, 25, 120, 120].map(at)).toEqual(["b,a", "a", "b,a", "", ""]);
});

test("a Ready server clears its node, unless games fail there after Ready", { tags: "main" }, () => {
  const nodes = failedOn("a");
  nodes.onFailed(on("b"), failure(0, true));
  for (const name of ["a", "b"]) nodes.onReady(on(name));
  expect(nodes.forBatch(1, 0).flat()).toEqual(["b"]);
});

test("if every node is avoided, those that do not fail again are cleared", { tags: "main" }, () => {
  const nodes = failedOn("good", "bad-1", "bad-2");
  for (const name of ["bad-1", "bad-2"]) nodes.onFailed(on(name, "good,bad-1,bad-2"), failure(6000));
  expect(nodes.forBatch(1, 6000).flat()).toEqual(["bad-1", "bad-2"]);
});

test("no node is avoided after a failure without a node, or once a steered server fits nowhere", {
  tags: "main",
}, () => {
  expect(failedOn("").forBatch(1, 0).flat()).toEqual([]);
  const nodes = failedOn("a");
  nodes.withdraw([on("", "a")]);
  expect(nodes.forBatch(1, 0).flat()).toEqual([]);
});

test("an outage on many nodes keeps the list short", { tags: "main" }, () => {
  const avoided = failedOn(...Array.from({ length: 1000 }, (_, index) => `node-${index}`))
    .forBatch(1, 0)
    .flat();
  expect([avoided.length, avoided.at(-1)]).toEqual([16, "node-999"]);
});

test.each([
  ["three failed starts", 3, 15_000],
  ["an outage", 24, 20_000],
])("after %s, no healthy node gets much more than its share", async (_, replicas, outageMs) => {
  const { world, traffic } = await fixed(0, { spec: { scheduling: "Distributed" }, startMs: 10_000, turnMs: 2500 });
  for (const name of ["node-2", "node-3", "node-4"]) await world.nodes.add(name);
  traffic.behavesAs = () => "exits";
  await world.scale("arena", replicas);
  await traffic.idle(outageMs);
  traffic.behavesAs = () => undefined;
  await world.scale("arena", 24);
  await traffic.idle(40_000);
  expect(await traffic.ready()).toHaveLength(24);
  const byNode = Map.groupBy(await world.servers(), ({ status }) => status?.nodeName);
  expect(Math.max(...byNode.values().map(({ length }) => length))).toBeLessThanOrEqual(9);
});

test("a Pod that waits for a new node has no preference, and is not replaced again", async () => {
  const { world, traffic } = await fixed(0, { spec: { scheduling: "Distributed" }, turnMs: 1000 });
  traffic.behavesAs = () => "exits";
  await world.scale("arena", 1);
  await traffic.idle(1000);
  await patchNodeStatus(world, { allocatable: { pods: "0" } });
  await traffic.idle(20_000);
  const waiting = await world.nodes.pods();
  expect(waiting.map(({ spec }) => [spec.nodeName, spec.affinity])).toEqual([[undefined, undefined]]);
  await traffic.idle(20_000);
  expect(await world.nodes.pods()).toEqual(waiting);
});

describe("while a node omits its external address", () => {
  const addresses = [{ type: "InternalIP", address: "10.0.0.2" }];
  const external = { type: "ExternalIP", address: "203.0.113.7" };
  async function open() {
    const opened = await fixed(0, { turnMs: 1000 });
    await patchNodeStatus(opened.world, { addresses: [...addresses, external] });
    await opened.world.scale("arena", 1);
    await opened.traffic.idle(20_000);
    await patchNodeStatus(opened.world, { addresses });
    return opened;
  }

  test("new servers go to another node, until the address returns", { tags: "main" }, async () => {
    const { world, traffic } = await open();
    const avoided = async () => {
      await traffic.idle(5000);
      return (await world.api.client.list(GAMESERVERS)).items.flatMap(avoidedNodesOf);
    };
    await world.nodes.add("node-2");
    await world.scale("arena", 4);
    expect(await avoided()).toEqual(["node-1", "node-1", "node-1"]);
    const nodes = (await world.nodes.pods()).map(({ spec }) => spec.nodeName);
    expect(nodes.sort()).toEqual(["node-1", "node-2", "node-2", "node-2"]);
    await patchNodeStatus(world, { addresses: [...addresses, external] });
    await world.scale("arena", 8);
    expect(await avoided()).toHaveLength(3);
  });

  test("a server that has to wait there is no failed or stuck start", async () => {
    const { world, traffic } = await open();
    await world.scale("arena", 2);
    await traffic.idle(100_000);
    const waiting = await world.nodes.pods();
    await traffic.idle(150_000);
    expect(await world.nodes.pods()).toEqual(waiting);
    const { items } = await world.api.client.list(GAMESERVERSETS);
    expect(items.map(({ status }) => [status?.readyReplicas, status?.startProblems ?? []])).toEqual([[0, []]]);
  });
});

describe("after a failed start on the only node", () => {
  async function recovered(scheduling: "Packed" | "Distributed", pod = {}, safeguards = "true") {
    const { spec } = templateOf("good");
    const template = { spec: { ...spec, template: { spec: { ...spec.template.spec, ...pod } } } };
    const { world, traffic } = await fixed(0, { spec: { scheduling, template }, turnMs: 1000 });
    const annotations = { "stadion.dev/safeguards": safeguards };
    await world.changeFleet("arena", (fleet) => ({ ...fleet, metadata: { ...fleet.metadata, annotations } }));
    traffic.behavesAs = () => "exits";
    await world.scale("arena", 1);
    await traffic.idle(4000);
    traffic.behavesAs = () => undefined;
    await traffic.idle(8000);
    expect(await traffic.ready()).toEqual(["good"]);
    return world;
  }

  const term = { matchExpressions: [{ key: "pool", operator: "DoesNotExist" }] };
  const required = { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms: [term] } };
  const preferred = { preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 1, preference: term }] };
  const spread = { maxSkew: 1, topologyKey: "zone", whenUnsatisfiable: "ScheduleAnyway" };

  test.each([
    ["a required affinity", true, "Distributed", { affinity: { nodeAffinity: required } }, "true"],
    ["a preference", false, "Distributed", { affinity: { nodeAffinity: preferred } }, "true"],
    ["a spread constraint", false, "Distributed", { topologySpreadConstraints: [spread] }, "true"],
    ["no safeguards", false, "Distributed", {}, "false"],
    ["Packed", false, "Packed", {}, "true"],
  ] as const)(
    "a fleet with %s recovers, and prefers other nodes: %s",
    async (_, avoids, scheduling, pod, safeguards) => {
      const [{ spec } = {}] = await (await recovered(scheduling, pod, safeguards)).nodes.pods();
      expect(JSON.stringify(spec?.affinity ?? {}).includes("node-1")).toBe(avoids);
    },
  );

  test("a node that is being vacated remains the last choice", async () => {
    const world = await recovered("Distributed");
    for (const name of ["vacated", "working"]) await world.nodes.add(name);
    const sidecar = { image: "sdk", requestsRateLimit: "500ms" };
    const options = { gates: world.gates, version: "0.0.0", sidecar, vacatedNode: () => "vacated" };
    const nodes = await world.all(NODES);
    const pods = (await world.servers()).map((server) => buildPod(server, options));
    expect(pods.flatMap((pod) => nodes.map((node) => nodePreference(pod, node)))).toEqual([100, 0, 200]);
  });
});
