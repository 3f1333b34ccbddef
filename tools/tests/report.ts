import { writeFileSync } from "node:fs";
import type { Reporter, SerializedError, TestModule, Vitest } from "vitest/node";

export interface Report {
  readonly passed: number;
  /** Failed tests, hooks and imports, and the errors that no test caught. Each has its file and message. */
  readonly failures: readonly string[];
  /** The tags of each test that did not run. */
  readonly skipped: readonly (readonly string[])[];
  readonly files: readonly { readonly path: string; readonly seconds: number }[];
}

/** Writes a `Report` to the file in `--outputFile.summary`. Vitest's JSON report lacks uncaught errors and the time of hooks. */
export default class SummaryReporter implements Reporter {
  #file: string | undefined;

  onInit({ config: { outputFile } }: Vitest): void {
    this.#file = typeof outputFile === "object" ? outputFile.summary : undefined;
  }

  onTestRunEnd(modules: readonly TestModule[], uncaught: readonly SerializedError[]): void {
    const inState = (state: "passed" | "skipped") => modules.flatMap(({ children }) => [...children.allTests(state)]);
    const report: Report = {
      passed: inState("passed").length,
      failures: [...modules.flatMap(failuresOf), ...uncaught.map(describeUncaught)],
      skipped: inState("skipped").map(({ tags }) => tags),
      files: modules.map((module) => ({ path: module.relativeModuleId, seconds: module.diagnostic().duration / 1000 })),
    };
    if (this.#file) writeFileSync(this.#file, JSON.stringify(report));
  }
}

const textOf = (errors: readonly SerializedError[] = []): string =>
  errors.map(({ stack, message }) => stack || message).join("\n");

/** A file that failed outside its tests counts as one failure. */
function failuresOf(module: TestModule): string[] {
  const { moduleId, children } = module;
  const failed = [...children.allTests("failed")];
  if (failed.length > 0) return failed.map((test) => `${moduleId}: ${test.fullName}\n${textOf(test.result().errors)}`);
  if (module.state() !== "failed") return [];
  return [`${moduleId}\n${textOf([module, ...children.allSuites()].flatMap((each) => each.errors()))}`];
}

/** The file and the test are those that ran last. An earlier one can be the cause. */
function describeUncaught(error: SerializedError): string {
  const { VITEST_TEST_PATH: file, VITEST_TEST_NAME: test } = error;
  return `${file ? `${file}: uncaught` : "Uncaught"} error${test ? ` during or after "${test}"` : ""}\n${textOf([error])}`;
}
