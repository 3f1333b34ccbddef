import { expect, test } from "vitest";
import { elapsedText, matchTimeline, type TimedMatch } from "./match-timeline.ts";

const startedAt = 100_000;
const stepsOf = (match: TimedMatch) => matchTimeline(match).map(({ step, time }) => [step, time - startedAt]);

test("a step whose time is not known is left out", () => {
  expect(stepsOf({})).toEqual([]);
  expect(stepsOf({ startedAt, times: { loadMs: 0 } })).toEqual([
    ["Allocated", 0],
    ["Loaded", 0],
  ]);
  expect(stepsOf({ endedAt: startedAt, times: { waitMs: 1, loadMs: 1 } })).toEqual([["Ended", 0]]);
});

test("steps keep the order of the lifecycle, but a confirmation can precede the load", () => {
  const times = { waitMs: 700, loadMs: 900, confirmMs: 50 };
  const match = { startedAt, times, endedAt: startedAt - 5, endedAtExact: true, stoppedAt: startedAt - 900 };
  expect(
    stepsOf(match)
      .map(([step]) => step)
      .join(),
  ).toBe("Requested,Allocated,Confirmed,Loaded,Ended,Stopped");
  expect(matchTimeline(match).at(-2)?.message).not.toMatch(/\d/);
});

test("a wait that may have been longer says so", () => {
  const messageOf = (waitInexact: boolean) =>
    matchTimeline({ startedAt, times: { waitMs: 9700, waitInexact } })[1]?.message;
  expect(messageOf(true)).toContain("at least 9.7s");
  expect(messageOf(false)).not.toContain("at least");
});

test("a time has tenths of a second only below a minute", () => {
  expect([0, 9749, 59_949, 59_950, 125_400, 3_605_000].map(elapsedText).join()).toBe(
    "0.0s,9.7s,59.9s,1m0s,2m5s,1h0m5s",
  );
});
