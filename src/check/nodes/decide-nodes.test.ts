import { expect, test } from "vitest";
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import type { Node } from "#api/core/node.ts";
import { nodeMatches } from "#api/core/node-affinity.ts";
import type { PodSpec } from "#api/core/pod.ts";
import { offNodes, onNodes, type Placement, placementOf, podFields } from "../decide-placement.ts";
import type { Workload } from "./decide-nodes.ts";
import { decideFleetPlacement, decideGameNodes } from "./decide-nodes.ts";
import { groupByPool } from "./decide-pools.ts";
import { findPriority } from "./find-priority.ts";

const node = (name: string, labels = {}, spec = {}, ready = "True"): Node => ({
  apiVersion: "v1",
  kind: "Node",
  metadata: { name, labels },
  spec,
  status: { conditions: [{ type: "Ready", status: ready as "True" }] },
});
const fleet = (spec: object) =>
  ({
    metadata: { name: "arena", namespace: "default" },
    spec: { template: { spec: { template: { spec } } } },
  }) as Fleet;
const serverOn = (name: string, template: object, admitted: object = {}): Workload => ({
  namespace: "default",
  fleet: "arena",
  placement: placementOf(template as PodSpec),
  servers: [{ name: "server", node: name, created: "" }],
  pod: { containers: [], ...template, ...admitted },
});

const POOL = { pool: "games" };
const TAINT = { key: "games", effect: "NoSchedule" };
const tolerations = [{ key: "games", operator: "Exists" }];
const ARENA = fleet({ nodeSelector: POOL, tolerations });
const NODES = [
  node("web"),
  node("a", POOL, { taints: [TAINT] }),
  node("b", POOL, { taints: [TAINT] }),
  node("cordoned", POOL, { unschedulable: true }),
  node("down", POOL, { taints: [TAINT, { key: "node.kubernetes.io/not-ready", effect: "NoExecute" }] }, "False"),
  node("windows", { ...POOL, "kubernetes.io/os": "windows" }, { taints: [TAINT] }),
];

const decide = (fleets: Fleet[], workloads: Workload[] = [], nodes = NODES) =>
  decideGameNodes({ nodes, fleets, workloads }, false);
const names = (nodes: readonly { name: string }[]) => nodes.map(({ name }) => name);
const allowedBy = (placement: Placement) =>
  [node("web"), node("a", POOL), node("b", POOL), node("new", POOL)]
    .filter((each) => nodeMatches({ spec: { containers: [], ...podFields(placement) } }, each))
    .map(({ metadata }) => metadata.name);

test("game nodes are those of the studio's fleets, including the ones that cannot be tried", () => {
  const canBeTried = Object.fromEntries(decide([ARENA]).nodes.map(({ name, obstacle }) => [name, !obstacle]));
  expect(canBeTried).toEqual({ a: true, b: true, down: false, windows: false });
});

test("without fleets, game nodes are those without a taint, and those with a server that are not leaving", () => {
  expect(names(decide([], [serverOn("a", { tolerations }), serverOn("cordoned", {})]).nodes)).toEqual(["web", "a"]);
});

test("a toleration from admission also reaches the fleet's empty nodes", () => {
  const template = { nodeSelector: POOL };
  const { nodes } = decide([fleet(template)], [serverOn("a", template, { tolerations })]);
  expect(nodes.find(({ name }) => name === "b")?.placement).toMatchObject({ tolerations });
});

test("a node outside the fleets is tried for its server, but does not decide where the fleet plays", () => {
  const found = decide([ARENA], [serverOn("web", {})], [...NODES.slice(0, 2), node("web-2")]);
  expect(found.nodes.map(({ name, placement }) => allowedBy(onNodes(placement, [name])))).toEqual([["a"], ["web"]]);
  expect(allowedBy(decideFleetPlacement(found.nodes.toReversed(), found))).not.toContain("web");
});

test("a node that was tainted or relabelled under its servers is left out, unless an unread Pod may tolerate it", () => {
  const template = { nodeSelector: POOL };
  const servers = ["a", "web", "down"].map((name) => serverOn(name, template));
  expect(decide([fleet(template)], servers).nodes).toEqual([]);
  const unread = servers.map((server) => ({ ...server, pod: undefined }));
  expect(decide([fleet(template)], unread).nodes).toMatchObject([{ name: "a", mayBeLeaving: true }]);
});

test("a node selector from admission keeps other nodes out", () => {
  const servers = [serverOn("a", { tolerations }, { nodeSelector: POOL })];
  expect(names(decide([fleet({ tolerations })], servers, NODES.slice(0, 3)).nodes)).toEqual(["b", "a"]);
});

test("a pin allows no new node, but the fleet may use one", () => {
  expect(allowedBy(onNodes({ nodeSelector: POOL }, ["a", "b"]))).toEqual(["a", "b"]);
  expect(allowedBy(offNodes({ nodeSelector: POOL }, ["b"]))).toEqual(["a", "new"]);
});

test("nodes are grouped by pool label and zone, or else by selected labels, machine and taints", () => {
  const karpenter = (pool: string) => ({ "karpenter.sh/nodepool": pool, "kubernetes.azure.com/agentpool": "all" });
  const large = { "node.kubernetes.io/instance-type": "large" };
  const groups = [
    [node("a", karpenter("spot")), node("b", { ...karpenter("spot"), ...large })],
    [node("c", { ...karpenter("spot"), "topology.kubernetes.io/zone": "north" })],
    [node("d", karpenter("reserved"))],
    [node("e", { rack: "1" }), node("f", { rack: "2" }, { taints: [{ key: "idle", effect: "PreferNoSchedule" }] })],
    [node("g", POOL)],
    [node("h", large)],
    [node("i", {}, { taints: [TAINT] })],
  ];
  const { nodes } = decide([fleet({ tolerations }), ARENA], [], groups.flat());
  expect(groupByPool(nodes).map(names)).toEqual(groups.map((group) => group.map(({ metadata }) => metadata.name)));
});

test.each([
  [[1000], {}, undefined, []],
  [[1000, -1, -5], {}, "class-5", []],
  [[0, 5], { priority: 10 }, "class5", ["node0"]],
  [[0], { priority: 10, preemptionPolicy: "Never" }, undefined, []],
  [[-9, -1], {}, "class-1", ["node-9"]],
  [[-7], {}, undefined, ["node-7"]],
  [[1000], undefined, undefined, ["node1000"]],
])(
  "beside the priorities %j, a Pod with %j takes the class %s and avoids %j",
  async (values, own, priorityClassName, unsafe) => {
    // The class of -9 was deleted, and that of -7 was created again with another value.
    const classes: Record<string, number> = { "class-7": 7, "class-5": -5, "class-1": -1, class5: 5, class1000: 1000 };
    const preview = async (name?: string): Promise<PodSpec | undefined> => {
      if (!name) return own && { containers: [], ...own };
      return name in classes ? { containers: [], priority: classes[name] } : undefined;
    };
    const workloads = values.map((priority) =>
      serverOn(`node${priority}`, { priority, priorityClassName: priority ? `class${priority}` : undefined }),
    );
    expect(await findPriority(workloads, preview)).toEqual({ priorityClassName, unsafe: new Set(unsafe) });
  },
);
