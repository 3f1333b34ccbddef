/** @module-tag slow */
import * as fc from "fast-check";
import { describe, it } from "vitest";
import { JOURNAL_TRIALS } from "../testing/change-journal-model.ts";

describe("under any mix of calls, API errors, restarts, delays and other writers", () => {
  for (const { invariant, property, runs } of JOURNAL_TRIALS)
    it(invariant, () => fc.assert(property, { numRuns: runs }));
});
