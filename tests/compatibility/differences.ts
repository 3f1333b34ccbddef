/** Where the previous release's tests may differ from this checkout. See maintainers/releasing.md. */
import type { Difference, Edit } from "./edits.ts";

export const SINCE = "0.12.0";

/** Each makes a test expect the new behaviour. */
export const DIFFERENCES: readonly Difference[] = [
  {
    reason: "upgrade step",
    why: "Every cluster runs 0.12.0 before a client is upgraded, so each outcome comes with a `stopResult`.",
    file: "tests/clients/scenarios/match-calls.ts",
    from: "endpoint.faults.push(success(end));",
    to: 'endpoint.faults.push(success({ ...end, stopResult: "Unknown" }));',
    clients: "new",
  },
  {
    reason: "upgrade step",
    why: "A running cluster passes through 0.12.0, which refuses the games of 0.4.0.",
    file: "tests/system/host/upgrade.test.ts",
    from: "expect(await cluster.launch().ended).toMatchObject({",
    to: "void ({",
  },
];

/** Each repairs a test that has a race, or relies on an internal detail. Users must see no difference. */
export const REPAIRS: readonly Edit[] = [];
