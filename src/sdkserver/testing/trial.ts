/** An SDK server invariant, checked against generated scenarios in the tests and in `npm run test:soak -- sdk-writes`. */
import type { Property } from "fast-check";

export interface Trial {
  readonly invariant: string;
  /** Number of scenarios in a normal test run. */
  readonly runs: number;
  /** Fails for a scenario that breaks the invariant. */
  readonly property: Property<unknown>;
}
