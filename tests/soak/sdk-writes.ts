/**
 * `npm run test:soak -- sdk-writes [--lives N] [--seed N]`: checks each SDK server invariant against N scenarios (default
 * 100,000) of random calls, restarts and faults. A failure prints the shortest scenario; the same flags reproduce it.
 */
import { parseArgs } from "node:util";
import * as fc from "fast-check";
import { JOURNAL_TRIALS } from "#sdkserver/testing/change-journal-model.ts";
import { WRITER_TRIALS } from "#sdkserver/testing/change-writer-model.ts";
import { COUNTS_TRIALS } from "#sdkserver/testing/counts-model.ts";
import { RESPONSE_TRIALS } from "#sdkserver/testing/counts-responses-model.ts";
import { RULES_TRIAL } from "#sdkserver/testing/sdk-rules-scenario.ts";

/** Scenarios per seed and per progress line. */
const SLICE = 1000;

const { values } = parseArgs({ options: { lives: { type: "string" }, seed: { type: "string" } } });
const wanted = Number(values.lives ?? 100_000);
const first = Number(values.seed ?? Date.now() % 1_000_000_000);
const trials = [...WRITER_TRIALS, ...JOURNAL_TRIALS, ...COUNTS_TRIALS, ...RESPONSE_TRIALS, RULES_TRIAL];

let completed = 0;
for (let seed = first; completed < wanted; seed++) {
  const numRuns = Math.min(SLICE, wanted - completed);
  for (const { invariant, property } of trials) {
    await fc.assert(property, { seed, numRuns }).catch((error) => {
      console.error(`"${invariant}" does not hold:`, error);
      process.exitCode = 1;
    });
  }
  if (process.exitCode) break;
  completed += numRuns;
  console.log(`${completed} scenarios for each of ${trials.length} invariants, seeds ${first} to ${seed}`);
}
