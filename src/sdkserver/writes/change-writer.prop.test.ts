import * as fc from "fast-check";
import { describe, it } from "vitest";
import { cases } from "#tests/random-cases.ts";
import { WRITER_TRIALS } from "../testing/change-writer-model.ts";

describe("under any mix of calls, API errors, delays and other writers", () => {
  for (const { invariant, property, runs } of WRITER_TRIALS)
    it(invariant, () => fc.assert(property, { numRuns: cases(runs) }));
});
