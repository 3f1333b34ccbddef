import * as fc from "fast-check";
import { expect, test } from "vitest";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { serverOf } from "#tests/controller-harness/allocation.ts";
import { CanaryCounter } from "./canary-counter.ts";
import type { Revisions } from "./decide-revision.ts";
import type { MatchEnds } from "./match-ends.ts";

const NONE = { matches: 0, failures: 0, stableMatches: 0, stableFailures: 0 };
const NO_ENDS = { waitingIn: () => new Set() } as unknown as MatchEnds;
const before = serverOf("a", { state: "Allocated" });
const COMPLETED = { before, after: serverOf("a", { state: "Shutdown" }), reason: "Completed" } as const;
const CRASHED = { before, after: serverOf("a", { state: "Unhealthy" }), reason: "Crashed" } as const;

function count(counts: typeof NONE, { isStable, hasFailed }: { isStable: boolean; hasFailed: boolean }): void {
  counts[isStable ? "stableMatches" : "matches"]++;
  counts[isStable ? "stableFailures" : "failures"] += Number(hasFailed);
}

const step = fc.oneof(
  { weight: 3, arbitrary: fc.record({ isStable: fc.boolean(), hasFailed: fc.boolean() }) },
  { weight: 2, arbitrary: fc.record({ passAfterMs: fc.constantFrom(0, 2000, 6000), isStored: fc.boolean() }) },
  { weight: 1, arbitrary: fc.constant("abort" as const) },
);

test("each match since the last abort is counted once, and none from before it", async () => {
  await fc.assert(
    fc.property(fc.array(step, { minLength: 5 }), async (steps) => {
      const clock = new FakeClock();
      const counter = new CanaryCounter(NO_ENDS, clock);
      let [expected, stored] = [{ ...NONE }, { ...NONE }];
      for (const each of [...steps, { passAfterMs: 60_000, isStored: true }]) {
        if (each === "abort") {
          counter.clear();
          [expected, stored] = [{ ...NONE }, { ...NONE }];
        } else if ("hasFailed" in each) {
          counter.add(each.hasFailed ? CRASHED : COMPLETED, each.isStable);
          count(expected, each);
        } else {
          await clock.advance(each.passAfterMs);
          const { ended } = counter.observe({} as Revisions, clock.monotonic());
          if (!each.isStored) continue;
          for (const name of Object.keys(NONE) as (keyof typeof NONE)[]) stored[name] += ended[name];
          counter.subtract(ended);
        }
      }
      expect(stored).toEqual(expected);
    }),
  );
});
