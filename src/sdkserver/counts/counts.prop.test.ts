/** @module-tag slow */
import * as fc from "fast-check";
import { describe, it } from "vitest";
import { COUNTS_TRIALS } from "../testing/counts-model.ts";

describe("under any mix of calls, API errors, restarts, delays, allocations and other writers", () => {
  for (const { invariant, property, runs } of COUNTS_TRIALS)
    it(invariant, () => fc.assert(property, { numRuns: runs }));
});
