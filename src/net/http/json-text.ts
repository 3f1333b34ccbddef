/** Checks that `JSON.parse` does not perform. */
import { endOfJsonString, reportable } from "#api/meta/input-limits.ts";
import type { JsonValue } from "#api/meta/json.ts";

/**
 * A fast precheck for duplicate keys in well-formed JSON. Returns false if the parsed `value` has as many fields as the
 * text has keys. This is many times faster than locating duplicates.
 */
export function mayHaveDuplicateKeys(text: string, value: JsonValue): boolean {
  return namesIn(text) !== membersIn(value);
}

const QUOTE = '"';
const COLON = ":";

function namesIn(text: string): number {
  let count = 0;
  for (let start = text.indexOf(QUOTE); start >= 0;) {
    let next = endOfJsonString(text, start) + 1;
    while (isBlank(text.charCodeAt(next))) next++;
    if (text[next] === COLON) count++;
    start = text.indexOf(QUOTE, next);
  }
  return count;
}

const isBlank = (code: number): boolean => code === 0x20 || code === 0x0a || code === 0x0d || code === 0x09;

/** The value is no deeper than `MAX_DEPTH`. */
function membersIn(value: JsonValue | undefined): number {
  if (typeof value !== "object" || value === null) return 0;
  const inner = Object.values(value);
  return inner.reduce((sum: number, member) => sum + membersIn(member), Array.isArray(value) ? 0 : inner.length);
}

interface Frame {
  readonly path: string;
  /** The keys seen so far in an object. Arrays track the current index instead. */
  readonly names?: Set<string>;
  position: number;
}

const token = /"(?:[^"\\]|\\.)*"|[{}[\],:]/gs;

/**
 * Returns the distinct paths of duplicate keys in well-formed JSON (`spec.foo`, `items[0].name`), in document order.
 * Runs in linear time without recursion, and stops when the report is full.
 */
export function duplicateMembers(text: string): string[] {
  return [...new Set(reportable(duplicatePaths(text), (path) => path.length))];
}

function* duplicatePaths(text: string): Generator<string> {
  const stack: Frame[] = [];
  let name: string | undefined;
  let last = "";
  for (const [lexeme] of text.matchAll(token)) {
    const top = stack.at(-1);
    if (lexeme === "{" || lexeme === "[") {
      stack.push({ path: pathOf(top, name), names: lexeme === "{" ? new Set() : undefined, position: 0 });
      name = undefined;
    } else if (lexeme === "}" || lexeme === "]") {
      stack.pop();
      name = undefined;
    } else if (lexeme === "," && top) {
      top.position++;
      name = undefined;
    } else if (lexeme === ":" && top?.names) {
      name = JSON.parse(last) as string;
      if (top.names.has(name)) yield pathOf(top, name);
      top.names.add(name);
    }
    last = lexeme;
  }
}

function pathOf(parent: Frame | undefined, name: string | undefined): string {
  if (!parent) return "";
  if (!parent.names) return `${parent.path}[${parent.position}]`;
  return parent.path ? `${parent.path}.${name}` : (name ?? "");
}
