import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

/** The parts of Vitest's JSON report that are used here. */
interface Report {
  readonly numPassedTests: number;
  readonly testResults: readonly {
    readonly name: string;
    readonly status: string;
    readonly message: string;
    readonly assertionResults: readonly {
      readonly fullName: string;
      readonly status: string;
      readonly tags: readonly string[];
      readonly failureMessages: readonly string[];
    }[];
  }[];
}

/** The failed tests of a report, each with its file and message. A file that did not load counts as a failure. */
function failures({ testResults }: Report): string[] {
  return testResults.flatMap(({ name, status, message, assertionResults }) => {
    const failed = assertionResults.filter((test) => test.status === "failed");
    if (failed.length === 0) return status === "failed" ? [`${name}\n${message}`] : [];
    return failed.map(({ fullName, failureMessages }) => `${name}: ${fullName}\n${failureMessages.join("\n")}`);
  });
}

/** The arguments that select the two tiers of `npm test`. */
export const FAST_TIER = "--tagsFilter=!slow";
const SLOW_TIER = "--tagsFilter=slow";

/** Vitest counts the other tier as skipped, which would hide the tests that lack a tool. */
function reportSkipped({ testResults }: Report, args: readonly string[]): void {
  const notRun = testResults.flatMap(({ assertionResults }) => assertionResults).filter((t) => t.status === "skipped");
  const all = notRun.filter(({ tags }) => !(process.env.STADION_SMOKE && tags.includes("full")));
  if (all.length < notRun.length && !args.includes(FAST_TIER))
    console.log(`${notRun.length - all.length} left out of this smoke run`);
  const slow = all.filter(({ tags }) => tags.includes("slow")).length;
  let skipped = all.length;
  if (args.includes(SLOW_TIER)) skipped = slow;
  if (args.includes(FAST_TIER)) {
    skipped -= slow;
    console.log(`${slow} left for npm run test:slow`);
  }
  if (skipped > 0) console.log(`${skipped} skipped`);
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
  const uncaught = join(folder, "uncaught.json");
  const { status } = spawnSync(
    process.execPath,
    [
      "node_modules/vitest/vitest.mjs",
      "run",
      "--reporter=default",
      `--reporter=${fileURLToPath(import.meta.resolve("./progress.ts"))}`,
      "--reporter=json",
      `--outputFile.json=${report}`,
      `--reporter=${fileURLToPath(import.meta.resolve("./uncaught-errors.ts"))}`,
      `--outputFile.uncaught=${uncaught}`,
      ...(process.env.STADION_SMOKE ? ["--tagsFilter=!full"] : []),
      ...args,
    ],
    { stdio: "inherit", cwd },
  );

  let passed = 0;
  let failed = 0;
  try {
    const results = JSON.parse(readFileSync(report, "utf8")) as Report;
    const failureLines = [...failures(results), ...(JSON.parse(readFileSync(uncaught, "utf8")) as string[])];
    if (failureLines.length > 0) console.log(`Failures:\n${failureLines.join("\n\n")}`);
    passed = results.numPassedTests;
    // A run can also fail without either, for example if no file matches the filter.
    failed = failureLines.length === 0 && status !== 0 ? 1 : failureLines.length;
    reportSkipped(results, args);
  } catch {
    failed = 1;
  }
  rmSync(folder, { recursive: true, force: true });
  return { passed: earlier.passed + passed, failed: earlier.failed + failed };
}
