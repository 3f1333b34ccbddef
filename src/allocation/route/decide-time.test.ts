import { expect, test } from "vitest";
import { decideShare, decideWait } from "./decide-time.ts";

test.each([
  ["all its time in a single cluster", 59_500, Infinity, 1, 1, 1, 60],
  ["two seconds in the first round", 60_000, Infinity, 1, 3, 3, 2],
  ["twice as long in each later round", 60_000, Infinity, 3, 3, 3, 8],
  ["no longer than its share of the time left", 9000, Infinity, 3, 3, 3, 3],
  ["not at all once its time is up", -5000, Infinity, 2, 1, 3, 0],
  ["no longer than fits its deadline", 50_000, 4750, 1, 1, 1, 4],
  ["once, however short its deadline", 50_000, 800, 1, 2, 2, 1],
  ["only once if its deadline is short", 50_000, 800, 1, 1, 2, 0],
])("a request waits %s", (_, waitMs, remainingMs, round, turnsLeft, clusters, seconds) => {
  expect(decideWait({ waitMs, remainingMs, round, turnsLeft, clusters })).toBe(seconds);
});

test.each([
  ["half of a short deadline", 3000, 0, 1500],
  ["at least a second", 1500, 0, 1000],
  ["three seconds of a long deadline", 60_000, 0, 3000],
  ["three seconds without a deadline", Infinity, 0, 3000],
  ["its wait in addition", 5000, 2000, 3500],
  ["no more than is left", 800, 1000, 800],
])("a cluster that another follows gets %s", (_, remainingMs, waitMs, shareMs) => {
  expect(decideShare(remainingMs, waitMs, 1000)).toBe(shareMs);
});
