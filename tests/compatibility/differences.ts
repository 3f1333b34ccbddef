/** Where the previous release's tests may differ from this checkout. See maintainers/releasing.md. */
import type { Difference, Edit } from "./edits.ts";

export const SINCE = "0.9.0";

/** Each makes a test expect the new behaviour. */
export const DIFFERENCES: readonly Difference[] = [
  {
    reason: "corrected result",
    why: "A request can have 2,000 headers, because each of a Kubernetes user's groups takes one.",
    file: "tests/system/input/silent-peers.test.ts",
    from: 'b".repeat(200)',
    to: 'b".repeat(2001)',
  },
];

const moved = (harness: string, from: string, to: string): Edit => ({
  why: "The module has moved.",
  file: `tests/controller-harness/${harness}.ts`,
  from: `#allocation/${from}.ts`,
  to: `#allocation/${to}.ts`,
});

/** Each repairs a test that has a race, or relies on an internal detail. Users must see no difference. */
export const REPAIRS: readonly Edit[] = [
  moved("allocation", "write/engine", "engine"),
  moved("world", "write/engine", "engine"),
  moved("fake-clusters", "route/cluster-metrics", "report/cluster-metrics"),
  moved("scripted-places", "matches/match-message", "matches/messages"),
];
