import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { parse } from "yaml";
import { DEFAULT_NODE_TAINTS } from "#rules/gameserver/leaving-node.ts";
import { readConfig } from "#runtime/config.ts";
import { nodeTaints, taintSettings } from "./settings-nodes.ts";

const read = (env: Record<string, string>) => nodeTaints(readConfig(taintSettings, { argv: [], env }));

test("the chart's default taint lists equal DEFAULT_NODE_TAINTS", () => {
  const values = parse(readFileSync(new URL("../../../deploy/helm/stadion/values.yaml", import.meta.url), "utf8"));
  const { leavingTaints, terminationTaints } = values.stadion.nodes;
  expect(read({ LEAVING_TAINTS: leavingTaints.join(), TERMINATION_TAINTS: terminationTaints.join() })).toEqual(
    DEFAULT_NODE_TAINTS,
  );
});

test("LEAVING_TAINTS and TERMINATION_TAINTS replace the default lists, and an empty value clears one", () => {
  expect(read({ LEAVING_TAINTS: "", TERMINATION_TAINTS: "example.com/a=30s, b" })).toEqual({
    leaving: [],
    termination: [{ key: "example.com/a", noticeMs: 30_000 }, { key: "b" }],
  });
});

test.each([
  ["LEAVING_TAINTS", "a:NoSchedule"],
  ["LEAVING_TAINTS", "a=1m"],
  ["TERMINATION_TAINTS", "a=true"],
  ["TERMINATION_TAINTS", "a=-1m"],
  ["TERMINATION_TAINTS", "=1m"],
])("rejects %s=%s", (variable, value) => {
  expect(() => read({ [variable]: value })).toThrow(new RegExp(`^${variable} must be .* but is "${value}"$`));
});
