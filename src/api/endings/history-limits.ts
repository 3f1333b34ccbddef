/** How many ends a cluster keeps by default. docs/performance.md has their cost. */
export const DEFAULT_HISTORY_LIMIT = 10_000;
export const MAX_HISTORY_LIMIT = 200_000;
export const MAX_HISTORY_AGE_MS: number = 30 * 24 * 3_600_000;
/** A longer match ID is stored as the digest that its label has. */
export const MAX_STORED_ID_LENGTH = 128;
