import { expect, test } from "vitest";
import type { GameServerSelector } from "#api/allocation/gameserverallocation.ts";
import { CHECK_LABEL } from "#api/stadion/check.ts";
import { serverOf } from "#tests/controller-harness/allocation.ts";
import { gates } from "#tests/controller-harness/embedded-api.ts";
import { compileSelectors } from "./select.ts";

test.for(["Ready", "Allocated"] as const)("only a selector that names a check gets its %s server", (state) => {
  const { metadata, status, ...rest } = serverOf("a");
  const labels = { [CHECK_LABEL]: "one" };
  const server = { ...rest, metadata: { ...metadata, labels }, status: { ...status, state } };
  const gets = (selector: GameServerSelector) =>
    compileSelectors("default", { selectors: [{ ...selector, gameServerState: state }] }, gates)[0]?.matches(server);
  expect(gets({ matchLabels: labels })).toBe(true);
  expect(gets({})).toBe(false);
  expect(gets({ matchExpressions: [{ key: "mode", operator: "NotIn", values: ["ranked"] }] })).toBe(false);
  expect(gets({ matchLabels: { [CHECK_LABEL]: "two" } })).toBe(false);
});
