/** One run of Stryker, with the test runner in `stryker-plugin.ts`. */
import { spawnSync } from "node:child_process";
import { hash } from "node:crypto";
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";

/** Fetched by npx, so that other commands do not install it. */
const STRYKER = "@stryker-mutator/core@10.1.1";

/** Message strings decide nothing, and the type checker requires each `?.`. */
const NEVER_MUTATED = ["StringLiteral", "OptionalChaining"];

/** Without these, Stryker only deletes statements and forces conditions and flags. */
const EXPRESSIONS = [
  ...["ArithmeticOperator", "ArrayDeclaration", "ArrowFunction", "AssignmentOperator", "EqualityOperator"],
  ...["LogicalOperator", "MethodExpression", "ObjectLiteral", "Regex", "UnaryOperator", "UpdateOperator"],
];

export interface StrykerRun {
  /** Receives the reports. */
  readonly folder: string;
  readonly mutate: readonly string[];
  readonly tests: readonly string[];
  readonly expressions: boolean;
  /** Continues the folder's last report: tries only its survivors, and only the test files that have changed since. */
  readonly survivorsOnly: boolean;
}

interface Report {
  readonly files: Record<string, { mutants: readonly { readonly status: string }[] }>;
  /** Added here, by test file. */
  readonly testHashes?: Readonly<Record<string, string>>;
}

export const reportIn = (folder: string): string => join(folder, "report.json");

const readReport = (folder: string): Report => JSON.parse(readFileSync(reportIn(folder), "utf8"));

/** Stryker would keep a survivor's result too, unless a test with a new name reaches it. */
function withoutSurvivors(report: Report): Report {
  for (const file of Object.values(report.files))
    file.mutants = file.mutants.filter(({ status }) => status === "Killed" || status === "Timeout");
  return report;
}

/** Prints the survivors and each file's score. Returns false if Stryker could not finish. */
export function runStryker({ folder, mutate, tests, expressions, survivorsOnly }: StrykerRun): boolean {
  const known = join(folder, "known-results.json");
  mkdirSync(folder, { recursive: true });
  const testHashes = Object.fromEntries(tests.map((test) => [test, hash("sha256", readFileSync(test))]));
  const last = survivorsOnly ? readReport(folder) : undefined;
  const tried = tests.filter((test) => last?.testHashes?.[test] !== testHashes[test]);
  if (last) {
    writeFileSync(known, JSON.stringify(withoutSurvivors(last)));
    console.log(`Trying the survivors against the new and changed test files: ${tried.join(", ") || "none"}`);
  }
  const config = {
    mutate,
    testRunner: "warm-vitest",
    plugins: [join(import.meta.dirname, "stryker-plugin.ts")],
    mutator: { excludedMutations: expressions ? NEVER_MUTATED : [...NEVER_MUTATED, ...EXPRESSIONS] },
    incremental: survivorsOnly,
    incrementalFile: known,
    ignoreStatic: true,
    concurrency: 1,
    timeoutMS: 20_000,
    timeoutFactor: 3,
    ignorePatterns: ["/*", "!/package.json", "!/src", "!/tests", "!/tools", "!/examples"],
    tempDirName: join(folder, "sandbox"),
    cleanTempDir: "always",
    // Stryker would read tsconfig.json with TypeScript's JavaScript API, which version 7 does not have.
    tsconfigFile: "none",
    disableTypeChecks: false,
    reporters: ["clear-text", "progress", "html", "json"],
    clearTextReporter: { reportTests: false, logTests: false },
    htmlReporter: { fileName: join(folder, "report.html") },
    jsonReporter: { fileName: reportIn(folder) },
  };
  const file = join(folder, "stryker.json");
  writeFileSync(file, JSON.stringify(config));
  const { status } = spawnSync("npx", ["--yes", `--package=${STRYKER}`, "stryker", "run", file], {
    stdio: "inherit",
    env: {
      ...process.env,
      STADION_MUTATION_TESTS: JSON.stringify(tests),
      STADION_MUTATION_TRIED: JSON.stringify(tried),
    },
  });
  rmSync(known, { force: true });
  if (status === 0) writeFileSync(reportIn(folder), JSON.stringify({ ...readReport(folder), testHashes }));
  return status === 0;
}
