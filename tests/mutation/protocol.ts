/** The messages between the Stryker plugin and the Vitest worker. Results have the shapes of Stryker's test runner API. */

export const CHANNEL = "stadion-mutation";

/** Without `mutant`, every test runs unmutated and coverage is recorded. */
export interface Request {
  readonly mutant?: {
    readonly id: string;
    /** The IDs of the tests that cover the mutant. */
    readonly tests: readonly string[];
    /** Running the mutated code more often than this counts as an endless loop. */
    readonly hitLimit: number | undefined;
  };
}

export interface TestResult {
  readonly id: string;
  readonly name: string;
  /** Stryker's `TestStatus`: 0 is success, and 1 is failure. */
  readonly status: 0 | 1;
  readonly timeSpentMs: number;
  readonly failureMessage: string | undefined;
}

export type Result =
  | { readonly status: "complete"; readonly tests: readonly TestResult[]; readonly mutantCoverage: unknown }
  /** Not one of Stryker's results. A test is flaky, or a mutant has damaged the worker. */
  | { readonly status: "unreliable"; readonly reason: string }
  | { readonly status: "survived"; readonly nrOfTests: number }
  | {
      readonly status: "killed";
      readonly nrOfTests: number;
      readonly killedBy: readonly string[];
      readonly failureMessage: string;
    };
