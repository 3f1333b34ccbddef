import { expect, test } from "vitest";
import type { Node, NodeCondition, Taint } from "#api/core/node.ts";
import { nodeAvailability, nodeDeparture } from "./leaving-node.ts";

const SPOT = "aws-node-termination-handler/spot-itn";
const SCALE_DOWN = "ToBeDeletedByClusterAutoscaler";
const node = (parts: Partial<Node> = {}): Node => ({ apiVersion: "v1", kind: "Node", metadata: {}, ...parts });
const tainted = (...taints: Omit<Taint, "effect">[]) =>
  node({ spec: { taints: taints.map((taint) => ({ ...taint, effect: "NoSchedule" })) } });
const ready = (status: NodeCondition["status"], message = "") =>
  node({ status: { conditions: [{ type: "Ready", status, message }] } });

test.each([
  ["a node without conditions", node(), undefined, "Available"],
  ["a Ready node", ready("True"), undefined, "Available"],
  ["a scale-down candidate", tainted({ key: "DeletionCandidateOfClusterAutoscaler" }), undefined, "Available"],
  ["a cordoned node", node({ spec: { unschedulable: true } }), "cordoned", "Cordoned"],
  ["a deleted node", node({ metadata: { deletionTimestamp: "2030-05-01T12:00:00Z" } }), "being deleted", "Leaving"],
  ["a disrupted node", tainted({ key: "karpenter.sh/disrupted" }), "taint karpenter.sh/disrupted", "Leaving"],
  [
    "a disrupted node with a spot interruption taint",
    tainted({ key: "karpenter.sh/disrupted" }, { key: SPOT }),
    `taint ${SPOT}`,
    "Terminating",
  ],
  ["a node that is being scaled down", tainted({ key: SCALE_DOWN }), `taint ${SCALE_DOWN}`, "ScalingDown"],
  [
    "a NotReady node that is being scaled down",
    { ...ready("False"), spec: tainted({ key: SCALE_DOWN }).spec },
    `taint ${SCALE_DOWN}`,
    "ScalingDownNotReady",
  ],
  ["a NotReady node", ready("False", "PLEG is not healthy"), undefined, "NotReady"],
  ["a node that is shutting down", ready("False", "node is shutting down"), "shutting down", "Terminating"],
  ["a node that misses heartbeats", ready("Unknown"), undefined, "NotReady"],
  [
    "an unreachable node",
    node({ spec: { taints: [{ key: "node.kubernetes.io/unreachable", effect: "NoExecute" }] } }),
    undefined,
    "Unavailable",
  ],
  ["a node that is declared off", tainted({ key: "node.kubernetes.io/out-of-service" }), undefined, "Unavailable"],
  [
    "a reclaimed AKS spot node",
    tainted({ key: "remediator.kubernetes.azure.com/unschedulable" }),
    "taint remediator.kubernetes.azure.com/unschedulable",
    "Terminating",
  ],
])("classifies %s as $3, with the departure cause $2", (_, given, cause, availability) => {
  expect(nodeDeparture(given)?.cause).toBe(cause);
  expect(nodeAvailability(given)).toBe(availability);
});

test("computes the deadline from the taint's timeAdded, or else from when it was first seen", () => {
  expect(nodeDeparture(tainted({ key: SPOT }))?.deadline).toBeUndefined();
  expect(nodeDeparture(tainted({ key: SPOT }), undefined, 5000)?.deadline).toBe(125_000);
  const dated = tainted({ key: SPOT, timeAdded: "1970-01-01T00:00:01Z" });
  expect(nodeDeparture(dated, undefined, 5000)?.deadline).toBe(121_000);
});

test("reports the earliest deadline of several taints", () => {
  const gke = { key: "cloud.google.com/impending-node-termination" };
  const given = tainted(gke, { key: SPOT }, { key: "stadion.dev/maintenance", value: "60" });
  expect(nodeDeparture(given, undefined, 0)?.deadline).toBe(60_000);
});

test("configured taint lists replace the defaults, but the maintenance taint always applies", () => {
  const taints = { leaving: ["example.com/retiring"], termination: [] };
  expect(nodeAvailability(tainted({ key: SPOT }), taints)).toBe("Available");
  expect(nodeAvailability(tainted({ key: SCALE_DOWN }), taints)).toBe("Available");
  expect(nodeAvailability(tainted({ key: "example.com/retiring" }), taints)).toBe("Leaving");
  expect(nodeDeparture(tainted({ key: "stadion.dev/maintenance", value: "kernel" }), taints)).toEqual({
    cause: "taint stadion.dev/maintenance",
    terminating: true,
  });
});
