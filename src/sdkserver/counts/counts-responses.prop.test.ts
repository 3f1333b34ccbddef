/** @module-tag slow */
import * as fc from "fast-check";
import { describe, it } from "vitest";
import { RESPONSE_TRIALS } from "../testing/counts-responses-model.ts";

describe("under any mix of calls, API errors, restarts and delays", () => {
  for (const { invariant, property, runs } of RESPONSE_TRIALS)
    it(invariant, () => fc.assert(property, { numRuns: runs }));
});
