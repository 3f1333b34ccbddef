/** A failure prints its seed and scenario. Try more scenarios with `STADION_CASES=…`, and others with `STADION_SEED=…`. */
import * as fc from "fast-check";
import { describe, test } from "vitest";
import { playReleases } from "#tests/controller-harness/release-scenario.ts";
import { releaseScenarios } from "#tests/controller-harness/release-steps.ts";
import { cases } from "#tests/random-cases.ts";

const play = (maxEpisodes: number, numRuns: number): Promise<void> =>
  fc.assert(fc.property(releaseScenarios(maxEpisodes), playReleases), {
    numRuns,
    plugins: [fc.unbiased()],
    endOnFailure: true,
  });

describe("through any releases, drains, limits and leader changes, players get working servers", () => {
  test("in short runs", { timeout: 120_000 }, () => play(4, cases(2)));
  test("in long runs", { tags: ["slow", "full"], timeout: 3_600_000 }, () => play(14, cases(12)));
});
