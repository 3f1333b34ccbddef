import { writeFileSync } from "node:fs";
import type { Reporter, SerializedError, Vitest } from "vitest/node";

/** Writes the errors that no test caught to the file in `--outputFile.uncaught`, because the JSON report leaves them out. */
export default class UncaughtErrorsReporter implements Reporter {
  #file: string | undefined;

  onInit({ config: { outputFile } }: Vitest): void {
    this.#file = typeof outputFile === "object" ? outputFile.uncaught : undefined;
  }

  onTestRunEnd(_: unknown, errors: readonly SerializedError[]): void {
    if (this.#file) writeFileSync(this.#file, JSON.stringify(errors.map(describe)));
  }
}

/** The file and the test are those that ran last. An earlier one can be the cause. */
function describe({ VITEST_TEST_PATH: file, VITEST_TEST_NAME: test, stack, message }: SerializedError): string {
  return `${file ? `${file}: uncaught` : "Uncaught"} error${test ? ` during or after "${test}"` : ""}\n${stack || message}`;
}
