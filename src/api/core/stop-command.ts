/** A stop command is written to the game's input as text. Hosting panels use these notations for a signal. */
const SIGNAL_NOTATION = /^\s*(?:\^+(?:[a-z\\]|sig[a-z0-9]+)|ctrl[-+ ][a-z\\])\s*$/i;

/** The line of a stop command that stands for a signal, such as `^C`. */
export const signalNotationIn = (lines: readonly string[] = []): string | undefined =>
  lines.find((line) => SIGNAL_NOTATION.test(line));

/** What is wrong with such a line. */
export const notationProblem = (remedy = "--stop-signal SIGINT"): string =>
  `is written to the game's input as text, and sends no signal, so the game would be killed without saving. Use a stop signal instead, such as ${remedy}`;

/** For the lines of `--stop-command`. */
export function stopCommandProblem(lines: readonly string[] | undefined): string | undefined {
  const line = signalNotationIn(lines);
  return line && `--stop-command ${JSON.stringify(line)} ${notationProblem()}`;
}
