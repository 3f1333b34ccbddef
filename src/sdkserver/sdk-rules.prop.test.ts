/** A failure prints its shortest scenario. Try more scenarios with `STADION_CASES=…`, and others with `STADION_SEED=…`. */
import * as fc from "fast-check";
import { test } from "vitest";
import { cases } from "#tests/random-cases.ts";
import { RULES_TRIAL } from "./testing/sdk-rules-scenario.ts";

const { invariant, property, runs } = RULES_TRIAL;

test(invariant, { timeout: 60_000 }, () => fc.assert(property, { numRuns: cases(runs) }));
