import { expect, test } from "vitest";
import { avoidNodes, nodePreference, tolerates } from "./node-affinity.ts";

test.each([
  ["Gt", "950", true],
  ["Gt", "900", false],
  ["Lt", "850", true],
  ["Lt", "900", false],
  ["Lt", "low", false],
] as const)("a toleration %s 900 matches the taint value %s: %s", (operator, value, expected) => {
  expect(tolerates([{ key: "sla", operator, value: "900" }], { key: "sla", value, effect: "NoSchedule" })).toBe(
    expected,
  );
});

test("a Pod that avoids a node prefers every other one, and among those keeps its own preference", () => {
  const preference = { matchExpressions: [{ key: "zone", operator: "In", values: ["a"] }] };
  const affinity = { nodeAffinity: { preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 50, preference }] } };
  const spec = avoidNodes({ containers: [], affinity }, ["vacated"]);
  const score = (name: string, zone: string) =>
    nodePreference(
      { apiVersion: "v1", kind: "Pod", metadata: {}, spec },
      { apiVersion: "v1", kind: "Node", metadata: { name, labels: { zone } } },
    );
  expect(score("other", "a")).toBeGreaterThan(score("other", "b"));
  expect(score("other", "b")).toBeGreaterThan(score("vacated", "a"));
});
