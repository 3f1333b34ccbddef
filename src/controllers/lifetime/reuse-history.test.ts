import { expect, test } from "vitest";
import { ReuseHistory } from "./reuse-history.ts";

test.each(["start", "load"] as const)("after a failed %s, only the trial's success ends the pause", (wait) => {
  const history = new ReuseHistory();
  history.failed("failed", wait, 0);
  history.succeeded("lucky", wait);
  expect(history.admit("other", 1000)).toBe(false);
  expect([history.admit("trial", 120_000), history.admit("other", 120_000)]).toEqual([true, false]);
  history.succeeded("trial", wait);
  expect(history.admit("other", 120_000)).toBe(true);
});

test("a slow load that finishes ends the pause that it caused", () => {
  const history = new ReuseHistory();
  expect(history.failed("slow", "load", 0)).toBe(true);
  history.succeeded("slow", "load");
  expect(history.admit("other", 1000)).toBe(true);
});
