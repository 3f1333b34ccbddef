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

/** Fails once at `now`, and returns the minutes until a trial is admitted. */
function pauseMinutes(history: ReuseHistory, now = 0): number {
  history.failed("trial", "start", now);
  let minutes = 0;
  while (!history.admit("trial", now + minutes * 60_000)) minutes++;
  return minutes;
}

test("pauses grow from two minutes to an hour, and are short again after many good restarts", () => {
  const history = new ReuseHistory();
  const pauses = Array.from({ length: 10 }, () => pauseMinutes(history));
  expect([pauses[0], pauses.at(-1)]).toEqual([2, 60]);
  history.succeeded("trial", "start");
  history.succeeded("good", "start");
  expect(pauseMinutes(history)).toBe(60);
  for (let each = 0; each < 100; each++) history.succeeded("trial", "start");
  expect(Array.from({ length: 10 }, () => pauseMinutes(history)).find((minutes) => minutes > 0)).toBe(2);
});

test.each([
  [50, "start", false],
  [3, "start", true],
  [50, "load", true],
] as const)("one failure after every %i successes of a %s pauses reuse: %s", (successes, wait, pauses) => {
  const history = new ReuseHistory();
  const results = Array.from({ length: 10 }, () => {
    for (let each = 0; each < successes; each++) history.succeeded("good", wait);
    return history.failed("bad", "start", 0);
  });
  expect(results.includes(true)).toBe(pauses);
});

test("other servers that fail or end do not prolong a pause, or admit a second trial", () => {
  const history = new ReuseHistory();
  history.failed("first", "start", 0);
  history.failed("second", "start", 100_000);
  history.succeeded("first", "start");
  expect(history.admit("trial", 120_000)).toBe(true);
  history.ended("second");
  history.succeeded("trial", "load");
  expect(history.admit("other", 120_000)).toBe(false);
});
