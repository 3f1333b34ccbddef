/**
 * Generated fleet scenarios under the real controllers and the real API server. A failure prints its seed and path; play it again with
 * `WORLD_SEED=… WORLD_PATH=…`, and try more scenarios with `STADION_CASES=…`.
 * @module-tag slow
 */
import { env } from "node:process";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { runScenario, scenarios, soakScenario } from "#tests/controller-harness/scenario.ts";
import { cases } from "#tests/random-cases.ts";

test("invariants hold in every scenario, and every fleet converges to its spec", async () => {
  await fc.assert(
    fc.property(scenarios(1, 25), async (scenario) => void (await runScenario(scenario))),
    {
      numRuns: cases(60),
      ...(env.WORLD_SEED !== undefined && { seed: Number(env.WORLD_SEED) }),
      ...(env.WORLD_PATH !== undefined && { path: env.WORLD_PATH }),
    },
  );
}, 3_600_000);

test("a seed of the soak determines its whole run", { tags: "full" }, async () => {
  const scenario = { ...(await soakScenario(806145781)), faultRate: 0.4 };
  expect(await runScenario(scenario)).toEqual(await runScenario(scenario));
});
