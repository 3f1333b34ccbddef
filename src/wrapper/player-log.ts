/** The log line about `--players-command` that `run` and `why` read back. An image keeps its wrapper, so keep its wording. */

export const noAnswerLine = (problem: string): string => `--players-command gave no number: ${problem}`;

/** How many of a log's last lines to search for `lastQueryProblem`. */
export const SEARCHED_LINES = 2000;

/** The line can follow one that the game has not finished. */
export const lastQueryProblem = (log: string | undefined): string | undefined =>
  [...(log ?? "").matchAll(new RegExp(`stadion wrap: ${noAnswerLine("(.{1,1000})")}\\r?$`, "gm"))].at(-1)?.[1];
