import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import type { Report } from "./report.ts";
import { FAST_TIER, isInSlowTier, SLOW_TIER } from "./tiers.ts";
import { describeOverBudget } from "./time-budget.ts";

/** Vitest counts the other tier as skipped, which would hide the tests that lack a tool. */
function reportSkipped({ skipped }: Report, args: readonly string[]): void {
  const all = skipped.filter((tags) => !(process.env.STADION_SMOKE && tags.includes("full")));
  if (all.length < skipped.length && !args.includes(FAST_TIER))
    console.log(`${skipped.length - all.length} left out of this smoke run`);
  const slow = all.filter(isInSlowTier).length;
  let count = all.length;
  if (args.includes(SLOW_TIER)) count = slow;
  if (args.includes(FAST_TIER)) {
    count -= slow;
    console.log("The other tests run with npm run test:slow");
  }
  if (count > 0) console.log(`${count} skipped`);
}

export interface Totals {
  readonly passed: number;
  readonly failed: number;
}

/** Runs Vitest with extra arguments, and reports the result. `earlier` is added to it. */
export const runTests = (args: readonly string[], earlier?: Totals): boolean => reportTotals(runVitest(args, earlier));

/** Prints `N passed, N failed`. Returns false if anything failed or nothing ran. */
export function reportTotals({ passed, failed }: Totals): boolean {
  console.log(`${passed} passed, ${failed} failed`);
  return failed === 0 && passed > 0;
}

/** Lists any failed tests and uncaught errors under `Failures:`. */
export function runVitest(
  args: readonly string[],
  earlier: Totals = { passed: 0, failed: 0 },
  cwd: string = join(import.meta.dirname, "..", ".."),
): Totals {
  const folder = mkdtempSync(join(tmpdir(), "stadion-test-"));
  const report = join(folder, "report.json");
  const { status } = spawnSync(
    process.execPath,
    [
      "node_modules/vitest/vitest.mjs",
      "run",
      "--reporter=default",
      `--reporter=${fileURLToPath(import.meta.resolve("./progress.ts"))}`,
      `--reporter=${fileURLToPath(import.meta.resolve("./report.ts"))}`,
      `--outputFile.summary=${report}`,
      ...(process.env.STADION_SMOKE ? ["--tagsFilter=!full"] : []),
      ...args,
    ],
    { stdio: "inherit", cwd },
  );

  let passed = 0;
  let failed = 0;
  try {
    const results = JSON.parse(readFileSync(report, "utf8")) as Report;
    const { failures, files } = results;
    const overBudget = args.includes(FAST_TIER) && describeOverBudget(files);
    if (overBudget) console.log(overBudget);
    if (failures.length > 0) console.log(`Failures:\n${failures.join("\n\n")}`);
    passed = results.passed;
    // A run can also fail without either, for example if no file matches the filter.
    failed = failures.length === 0 && status !== 0 ? 1 : failures.length;
    reportSkipped(results, args);
  } catch {
    failed = 1;
  }
  rmSync(folder, { recursive: true, force: true });
  return { passed: earlier.passed + passed, failed: earlier.failed + failed };
}
