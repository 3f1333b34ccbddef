/** Where the previous release's tests may differ from this checkout. See maintainers/releasing.md. */
import type { Difference, Edit } from "./edits.ts";

export const SINCE = "0.8.0";

/** Each makes a test expect the new behaviour. */
export const DIFFERENCES: readonly Difference[] = ["grpc", "rest"].map((api) => ({
  reason: "addition",
  why: "The header stadion-features also names the calls for ends and joins.",
  file: `tests/wire/record/${api}.txt`,
  from: "parameters, current-server",
  to: "parameters, current-server, match-check, match-join",
}));

/** Each repairs a test that has a race, or relies on an internal detail. Users must see no difference. */
export const REPAIRS: readonly Edit[] = [];
