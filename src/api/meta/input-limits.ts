/**
 * Limits on the structure of input. A size limit is not enough, because two bytes of input can decode to hundreds of
 * bytes of objects. Every format is checked before it is decoded. docs/reference/limits.md lists the limits for users.
 */

/** Keeps recursive traversals from overflowing the stack. */
export const MAX_DEPTH = 256;
/** Values in one allocation request or SDK message. Each scalar, array and object counts as one. */
export const MAX_MESSAGE_VALUES = 100_000;
/** Values in one API object. An object of the maximum stored size would need a value for every six bytes to reach it. */
export const MAX_OBJECT_VALUES = 250_000;
/** Values in one manifest file, which can hold many objects. */
export const MAX_FILE_VALUES = 2_000_000;
/** The size of a kubeconfig, or of the file of `sdk-server --local`. */
export const MAX_CONFIG_BYTES = 16 * 1024 * 1024;
/** Tokens in one YAML document, including white space and comments. The parser keeps all of them in memory. */
export const MAX_YAML_TOKENS = 1_200_000;
/** Text that YAML aliases may add to one body or file. */
export const MAX_ALIAS_CHARACTERS = 16 * 1024 * 1024;
/** Text of the errors or warnings that are reported for one object. */
export const MAX_REPORT_CHARACTERS = 1024 * 1024;

/**
 * The first items that fit in a report, and always the very first. Each error repeats the path to its field, so a long
 * key above many errors would otherwise take quadratic time and memory.
 */
export function reportable<T>(items: Iterable<T>, lengthOf: (item: T) => number): T[] {
  const taken: T[] = [];
  let characters = 0;
  for (const item of items) {
    characters += lengthOf(item);
    if (characters > MAX_REPORT_CHARACTERS && taken.length > 0) break;
    taken.push(item);
  }
  return taken;
}

/** The message completes a sentence whose subject is the input, such as "the body". */
export class InputLimitError extends Error {
  override readonly name = "InputLimitError";
  readonly code = "InputLimit";
}

export const tooDeep = (limit = MAX_DEPTH): InputLimitError => new InputLimitError(`nests deeper than ${limit} levels`);
const tooManyValues = (limit: number): InputLimitError => new InputLimitError(`has more than ${limit} values`);

/** Counts the values of one input while it is decoded. */
export class ValueBudget {
  readonly #limit: number;
  #used = 0;

  constructor(limit: number) {
    this.#limit = limit;
  }

  /** Throws `InputLimitError` beyond the limit. */
  spend(values = 1): void {
    this.#used += values;
    if (this.#used > this.#limit) throw tooManyValues(this.#limit);
  }
}

/** For a value that was not decoded from text. Throws `InputLimitError`, also for a value that contains itself. */
export function checkValueLimits(value: unknown, maxValues: number): void {
  const budget = new ValueBudget(maxValues);
  const visit = (node: unknown, depth: number): void => {
    budget.spend();
    if (typeof node !== "object" || node === null) return;
    if (depth === MAX_DEPTH) throw tooDeep();
    for (const member of Array.isArray(node) ? node : Object.values(node)) visit(member, depth + 1);
  };
  visit(value, 0);
}

const QUOTE = 0x22;
const COMMA = 0x2c;
const BACKSLASH = 0x5c;
const SPACE = 0x20;

/**
 * Returns the number of values in JSON text, or throws `InputLimitError` as soon as it exceeds a limit. It allocates
 * nothing, and leaves syntax errors to the parser.
 */
export function checkJsonLimits(text: string, maxValues: number, maxDepth = MAX_DEPTH): number {
  let depth = 0;
  let values = 0;
  let expectsValue = true;
  for (let at = 0; at < text.length; at++) {
    const code = text.charCodeAt(at);
    if (code <= SPACE) continue;
    const closes = code === 0x5d || code === 0x7d;
    if (expectsValue && !closes && ++values > maxValues) throw tooManyValues(maxValues);
    const opens = code === 0x5b || code === 0x7b;
    expectsValue = opens || code === COMMA;
    if (code === QUOTE) at = endOfJsonString(text, at);
    else if (closes) depth--;
    else if (opens && ++depth > maxDepth) throw tooDeep(maxDepth);
  }
  return values;
}

/** The index of the quote that closes the string opened at `start`, or the text's length if there is none. */
export function endOfJsonString(text: string, start: number): number {
  for (let end = text.indexOf('"', start + 1); end >= 0; end = text.indexOf('"', end + 1)) {
    let first = end;
    while (text.charCodeAt(first - 1) === BACKSLASH) first--;
    if ((end - first) % 2 === 0) return end;
  }
  return text.length;
}
