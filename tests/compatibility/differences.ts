/** Where the previous release's tests may differ from this checkout. See maintainers/releasing.md. */
import type { Difference, Edit } from "./edits.ts";

export const SINCE = "0.13.0";

/** Each makes a test expect the new behaviour. */
export const DIFFERENCES: readonly Difference[] = [];

/** Each repairs a test that has a race, or relies on an internal detail. Users must see no difference. */
export const REPAIRS: readonly Edit[] = [];
