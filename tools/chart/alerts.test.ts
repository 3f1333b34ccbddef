/**
 * The chart's alerts, evaluated by Prometheus' own rule tester.
 * @module-tag extra
 */
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { expect, test } from "vitest";

const hasPromtool = spawnSync("promtool", ["--version"]).status === 0;

test.skipIf(!hasPromtool)("the alerts fire for the series in alert-cases.yaml, and only for those", () => {
  const cases = join(import.meta.dirname, "alert-cases.yaml");
  const { status, stdout, stderr } = spawnSync("promtool", ["test", "rules", cases], { encoding: "utf8" });
  expect(status, stdout + stderr).toBe(0);
});
