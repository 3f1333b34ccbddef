import { expect, test } from "vitest";
import type { Node, Taint } from "#api/core/node.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { SPOT_TAINT } from "#tests/controller-harness/node-changes.ts";
import { buildGameServer } from "../testing/fixtures.ts";
import { LeavingNodes } from "./leaving-nodes.ts";

const nodeOf = (spec: Node["spec"], name = "a"): Node => ({ apiVersion: "v1", kind: "Node", metadata: { name }, spec });
const tainted = (key: string, effect: Taint["effect"] = "NoSchedule") => nodeOf({ taints: [{ key, effect }] });
const CORDONED = nodeOf({ unschedulable: true });
const serverOf = (pod = {}) =>
  buildGameServer("game", "Ready", {
    spec: { template: { spec: { containers: [], ...pod } } },
    status: { nodeName: "a" },
  });

test.each([
  ["just after a cordon", true, CORDONED, 1000, {}],
  ["just after a taint", true, tainted(SPOT_TAINT), 1000, {}],
  ["long after a cordon", false, CORDONED, 60_000, {}],
  ["just after a soft taint", false, tainted(SPOT_TAINT, "PreferNoSchedule"), 1000, {}],
  ["just after a cordon of the node that it names", false, CORDONED, 1000, { nodeName: "a" }],
])("a server that is created %s is moved: %s", async (_, moves, node, afterMs, pod) => {
  const clock = new FakeClock();
  const nodes = new LeavingNodes(undefined, clock);
  nodes.observe(node);
  await clock.advance(afterMs);
  nodes.serverCreated(serverOf(pod));
  // Neither a heartbeat nor another node's return makes it an earlier server.
  await clock.advance(1000);
  for (const each of [node, nodeOf({ unschedulable: true }, "b"), nodeOf({}, "b")]) nodes.observe(each);
  expect(nodes.shouldMove(serverOf(pod))).toBe(moves);
});

test("a notice counts from its taint, and not from an earlier cordon or a later change", async () => {
  const clock = new FakeClock();
  const nodes = new LeavingNodes(undefined, clock);
  nodes.observe(CORDONED);
  await clock.advance(600_000);
  const deadline = clock.now() + 120_000;
  for (const unschedulable of [true, false]) {
    nodes.observe(nodeOf({ ...tainted(SPOT_TAINT).spec, unschedulable }));
    expect(nodes.departureOf("a")?.deadline).toBe(deadline);
    await clock.advance(30_000);
  }
});
