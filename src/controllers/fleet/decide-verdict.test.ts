import * as fc from "fast-check";
import { expect, test } from "vitest";
import { addCounts, decideVerdict, type MatchCounts, NO_MATCHES, withExpectedFailures } from "./decide-verdict.ts";

const verdict = (counts: Partial<MatchCounts>, running = 0, percent = 10) =>
  decideVerdict({ ...NO_MATCHES, stableMatches: 200, ...counts }, running, percent);

test.each<[string, Partial<MatchCounts>, number, string]>([
  ["Passing before any match", {}, 0, "Passing"],
  ["Passing when the failure rate equals the limit", { matches: 20, failures: 2 }, 0, "Passing"],
  ["Undecided after one failure in one match", { matches: 1, failures: 1 }, 0, "Undecided"],
  // At a rate of 10%, 6 or more of 20 fail with a probability of 1.13%, and 7 or more with 0.24%.
  ["Undecided when 6 of 20 matches fail", { matches: 20, failures: 6 }, 0, "Undecided"],
  ["Failing when 7 of 20 matches fail", { matches: 20, failures: 7 }, 0, "Failing"],
  ["Undecided when 20 matches failed and 2000 are still running", { matches: 20, failures: 20 }, 2000, "Undecided"],
  [
    "Passing when the stable version fails about as often",
    { matches: 20, failures: 7, stableFailures: 60 },
    0,
    "Passing",
  ],
  [
    "Failing when all 9 matches fail, even if the only stable match failed too",
    { matches: 9, failures: 9, stableMatches: 1, stableFailures: 1 },
    0,
    "Failing",
  ],
  ["Passing when an outage explains the failures", { matches: 20, failures: 7, expectedFailures: 6 }, 0, "Passing"],
  ["Failing when an outage explains few of them", { matches: 20, failures: 15, expectedFailures: 2 }, 0, "Failing"],
  ["Undecided for a million matches just above the limit", { matches: 1e6, failures: 100_100 }, 0, "Undecided"],
  ["Failing for a million matches clearly above the limit", { matches: 1e6, failures: 101_000 }, 0, "Failing"],
  ["Failing for a million matches that all fail", { matches: 1e6, failures: 1e6 }, 0, "Failing"],
])("the verdict is %s", (_, counts, running, expected) => {
  expect(verdict(counts, running)).toBe(expected);
});

test("a limit of 0 allows no failure, and one of 100 allows all", () => {
  expect(verdict({ matches: 500, failures: 1 }, 50, 0)).toBe("Failing");
  expect(verdict({ matches: 500, failures: 500 }, 0, 100)).toBe("Passing");
});

test("the verdict is Passing when an outage ends the same share of both versions' matches", async () => {
  const count = fc.integer({ min: 1, max: 200 });
  await fc.assert(
    fc.property(count, count, fc.integer({ min: 1, max: 10 }), fc.nat(5000), (canary, stable, tenths, earlier) => {
      const [failures, stableFailures] = [canary * tenths, stable * tenths];
      const running = { canary: canary * 10 - failures, stable: stable * 10 - stableFailures };
      const period = { ...NO_MATCHES, matches: failures, failures, stableMatches: stableFailures, stableFailures };
      const counts = { ...withExpectedFailures(period, running), stableMatches: stableFailures + earlier };
      expect(verdict(counts, running.canary)).toBe("Passing");
    }),
  );
});

test("if the stable version loses a third of its matches, a third of the new version's are expected to fail", () => {
  const period = { ...NO_MATCHES, matches: 2, failures: 2, stableMatches: 10, stableFailures: 10 };
  const counts = withExpectedFailures(period, { canary: 3, stable: 20 });
  expect(addCounts(counts, { matches: 1, expectedFailures: 1 })).toEqual({
    ...period,
    matches: 3,
    expectedFailures: 2.667,
  });
});

test("no failure is expected while the stable version has no matches", () => {
  const period = { ...NO_MATCHES, matches: 2, failures: 2 };
  expect(withExpectedFailures(period, { canary: 3, stable: 0 })).toEqual(period);
});
