import { expect, test } from "vitest";
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import type { Node } from "#api/core/node.ts";
import { nodeMatches } from "#api/core/node-affinity.ts";
import { decideFleetPlacement, decideGameNodes, decidePlacements, podFields } from "./decide-nodes.ts";

const node = (name: string, labels = {}, spec = {}, ready = "True"): Node => ({
  apiVersion: "v1",
  kind: "Node",
  metadata: { name, labels },
  spec,
  status: { conditions: [{ type: "Ready", status: ready as "True" }] },
});
const fleet = (name: string, spec: object) =>
  ({ metadata: { name }, spec: { template: { spec: { template: { spec } } } } }) as Fleet;

const POOL = { pool: "games" };
const TAINT = { key: "games", effect: "NoSchedule" };
const ARENA = fleet("arena", { nodeSelector: POOL, tolerations: [{ key: "games", operator: "Exists" }] });
const NODES = [
  node("web"),
  node("a", POOL, { taints: [TAINT] }),
  node("b", POOL, { taints: [TAINT] }),
  node("cordoned", POOL, { unschedulable: true }),
  node("down", POOL, { taints: [TAINT, { key: "node.kubernetes.io/not-ready", effect: "NoExecute" }] }, "False"),
  node("windows", { ...POOL, "kubernetes.io/os": "windows" }, { taints: [TAINT] }),
];

test("game nodes are those of the studio's fleets, including the ones that cannot be tried", () => {
  const nodes = decideGameNodes(NODES, decidePlacements([fleet("stadion-check-0123abcd", {}), ARENA], false), false);
  const canBeTried = Object.fromEntries(nodes.map(({ name, obstacle }) => [name, !obstacle]));
  expect(canBeTried).toEqual({ a: true, b: true, down: false, windows: false });
});

test("without fleets, game nodes are those without a taint", () => {
  expect(decideGameNodes(NODES, decidePlacements([], false), false).map(({ name }) => name)).toEqual(["web"]);
});

test("the fleet avoids the nodes that failed, and may use ones that join later", () => {
  const placement = decideFleetPlacement(decidePlacements([ARENA], false), ["b"]) ?? expect.unreachable();
  const pod = { spec: { containers: [], ...podFields(placement) } };
  const allowed = [node("web"), node("a", POOL), node("b", POOL), node("new", POOL)].filter((each) =>
    nodeMatches(pod, each),
  );
  expect(allowed.map(({ metadata }) => metadata.name)).toEqual(["a", "new"]);
});
