/** Which values a launch parameter accepts. RE2 matches in linear time. The SDK server does not import this, to stay small. */
import { RE2JS, RE2JSException } from "re2js";
import { DEFAULT_PATTERN, type LaunchParameter, MAX_PARAMETER_BYTES } from "#api/agones/gameserver/launch.ts";

/** Bounds the time of a match, which is at most the size of the program times the length of the value. */
const MAX_PROGRAM_SIZE = 2000;
const MAX_CACHED = 256;
const compiled = new Map<string, RE2JS | string>();

/** The expression, or why it is refused. */
function compile(pattern: string): RE2JS | string {
  try {
    const expression = RE2JS.compile(pattern);
    return expression.programSize() > MAX_PROGRAM_SIZE ? "is too complex: use smaller repeat counts" : expression;
  } catch (error) {
    if (error instanceof RE2JSException) return `must be an RE2 expression: ${error.message}`;
    throw error;
  }
}

function expressionOf(pattern: string): RE2JS | string {
  if (!compiled.has(pattern) && compiled.size >= MAX_CACHED) compiled.clear();
  const expression = compiled.get(pattern) ?? compile(pattern);
  compiled.set(pattern, expression);
  return expression;
}

/** The rule that a pattern breaks, if any. */
export function patternProblem(pattern: string): string | undefined {
  const expression = expressionOf(pattern);
  return typeof expression === "string" ? expression : undefined;
}

/** The rule that a value breaks whatever its pattern, if any. */
export function textProblem(value: string): string | undefined {
  if (Buffer.byteLength(value) > MAX_PARAMETER_BYTES) return `must be at most ${MAX_PARAMETER_BYTES} bytes`;
  return /\p{Cc}/u.test(value) || !value.isWellFormed() ? "must be text without control characters" : undefined;
}

/** The rule that a value breaks, if any. It never repeats the value, which may be a password. */
export function valueProblem({ pattern = DEFAULT_PATTERN }: LaunchParameter, value: string): string | undefined {
  const expression = expressionOf(pattern);
  return (
    textProblem(value) ??
    (typeof expression !== "string" && expression.matches(value) ? undefined : `must match the pattern ${pattern}`)
  );
}
