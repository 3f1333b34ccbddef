/** Longer lines are truncated, to keep conditions and events readable. */
const LONGEST = 200;

/** The prefixes with which language runtimes report a fatal error. */
const CAUSE = /^\s*(?:Unhandled exception|panic|fatal|thread '.*' panicked|(?:[\w.]*\.)?\w*(?:Error|Exception))\b/i;

/** The wrapper's progress messages, which would hide the game's own last line. */
const WRAPPER_PROGRESS = /^stadion wrap: the (?:game|server) /;

/**
 * The line of output that best explains a failure: the last that looks like a runtime error, or else the last line.
 * Empty if there is no output.
 */
export function failureLine(text: string): string {
  const lines = text
    .split("\n")
    .map((line) => line.trim())
    .filter((line) => line !== "" && !WRAPPER_PROGRESS.test(line));
  const line = lines.findLast((each) => CAUSE.test(each)) ?? lines.at(-1) ?? "";
  return line.length > LONGEST ? `${line.slice(0, LONGEST)}…` : line;
}
