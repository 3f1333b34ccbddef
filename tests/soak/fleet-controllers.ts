/**
 * `npm run test:soak [-- --steps N] [-- --seed N]`: runs random fleet scenarios under the real controllers for the
 * given number of steps, 1,000,000 by default. A step is an action of a user, game or node, or a controller call that
 * may get a fault. A failing scenario prints the command that repeats it alone.
 */
import { parseArgs } from "node:util";
import { runScenario, soakScenario } from "#tests/controller-harness/scenario.ts";

const MAX_FAILURES = 10;

const { values } = parseArgs({ options: { steps: { type: "string" }, seed: { type: "string" } } });
const wanted = Number(values.steps ?? 1_000_000);
const first = Number(values.seed ?? Date.now() % 1_000_000_000);
const total = { passed: 0, failed: 0, steps: 0, faults: 0 };

for (let seed = first, next = wanted / 20; total.steps < wanted && total.failed < MAX_FAILURES; seed++) {
  const scenario = await soakScenario(seed);
  try {
    const { steps, calls, faults } = await runScenario(scenario);
    total.passed++;
    total.steps += steps + calls;
    total.faults += faults;
  } catch (error) {
    console.error(`seed ${seed} failed:`, error, JSON.stringify(scenario));
    console.error(`To repeat it: npm run test:soak -- --seed ${seed} --steps 1`);
    total.failed++;
    total.steps += scenario.steps.length;
  }
  if (total.steps < next) continue;
  console.log(`${total.steps} steps and ${total.faults} injected faults, seeds ${first} to ${seed}`);
  next += wanted / 20;
}
console.log(`${total.passed} passed, ${total.failed} failed`);
process.exitCode = total.failed > 0 ? 1 : 0;
