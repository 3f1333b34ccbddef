/**
 * JSON as values: read-only, and exact for the 64-bit integers of the Kubernetes wire.
 *
 * An integer of 64 bits beyond ±(2^53−1) is a `bigint`; every other number is a `number`.
 * Fields that are int64 by contract become `bigint` in the typed objects of `api/agones` (see `int64.ts`).
 */
export type JsonValue = null | boolean | number | bigint | string | JsonArray | JsonObject;
export type JsonArray = readonly JsonValue[];
export interface JsonObject {
  readonly [key: string]: JsonValue | undefined;
}

declare global {
  interface JSON {
    rawJSON(text: string): { readonly rawJSON: string };
    parse(
      text: string,
      reviver: (this: unknown, key: string, value: unknown, context: { source?: string }) => unknown,
    ): unknown;
  }
}

/** An int64 has at most 19 digits. Longer numbers would be slow to parse exactly. */
const integer = /^-?\d{1,19}$/;
/** Matches string escapes, with a surrogate pair as one. Captures a lone surrogate, which UTF-8 cannot encode. */
const escapes = /\\(?:u[dD][89abAB][\da-fA-F]{2}\\u[dD][c-fC-F][\da-fA-F]{2}|(u[dD][89a-fA-F][\da-fA-F]{2})|[\s\S])/g;
const mayHoldHalf = /\\u[dD][89a-fA-F]/;

/**
 * Parses JSON (RFC 8259). As in Kubernetes, an integer beyond 64 bits becomes the nearest double and a lone surrogate
 * becomes U+FFFD. Throws `SyntaxError` for malformed text or a number too large for a double.
 *
 * The text is parsed a second time, with a reviver, only if the result holds an unsafe integer. A reviver makes `JSON.parse`
 * about five times slower. Scanning the text for long runs of digits is slow too, and matches names and hashes.
 */
export function parseJson(json: string): JsonValue {
  const text = mayHoldHalf.test(json) ? json.replace(escapes, (all, half) => (half ? "\\ufffd" : all)) : json;
  const parsed = JSON.parse(text) as JsonValue;
  if (!holdsLargeNumber(parsed)) return parsed;
  return JSON.parse(text, (_key, value, { source }) => {
    if (typeof value !== "number" || Number.isSafeInteger(value) || source === undefined) return value;
    if (!Number.isFinite(value)) throw new SyntaxError(`number out of range: ${source.slice(0, 24)}`);
    return integer.test(source) ? exactInteger(BigInt(source)) : value;
  }) as JsonValue;
}

/** Whether any number is outside the safe integer range. Iterative, because the input controls the depth. */
function holdsLargeNumber(root: JsonValue): boolean {
  const open: (JsonArray | JsonObject)[] = [];
  const isLarge = (value: JsonValue | undefined): boolean => {
    if (typeof value === "object" && value !== null) open.push(value);
    return typeof value === "number" && Math.abs(value) > Number.MAX_SAFE_INTEGER;
  };
  if (isLarge(root)) return true;
  for (let next = open.pop(); next; next = open.pop()) {
    if (isJsonObject(next)) {
      for (const name in next) if (isLarge(next[name])) return true;
    } else if (next.some(isLarge)) return true;
  }
  return false;
}

/** The integer as a JSON value: a `bigint` only where it needs one and 64 bits hold it. */
export function exactInteger(value: bigint): bigint | number {
  const number = Number(value);
  return Number.isSafeInteger(number) || BigInt.asIntN(64, value) !== value ? number : value;
}

/** Serialises to compact JSON text; a `bigint` keeps all its digits. Members that are `undefined` are left out. */
export function stringifyJson(value: unknown, indent?: number): string {
  try {
    // A replacer makes it three times slower, and hardly any object needs one: without it a `bigint` is a TypeError.
    return JSON.stringify(value, undefined, indent);
  } catch (error) {
    if (!(error instanceof TypeError)) throw error;
    return JSON.stringify(
      value,
      (_key, member) => (typeof member === "bigint" ? JSON.rawJSON(String(member)) : member),
      indent,
    );
  }
}

/** True for a JSON object: neither null nor an array nor a scalar. */
export function isJsonObject(value: unknown): value is JsonObject {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/** The value of a key. Unlike `map[key]`, it reads nothing inherited for a key such as `constructor` or `__proto__`. */
export function memberOf<T>(map: Readonly<Record<string, T>> | null | undefined, key: string): T | undefined {
  return map && Object.hasOwn(map, key) ? map[key] : undefined;
}

/** Follows member names. `undefined` where one is missing, or the path leads through anything but an object. */
export function valueAt(value: unknown, ...names: readonly string[]): JsonValue | undefined {
  return names.reduce(
    (parent, name) => (isJsonObject(parent) ? memberOf(parent, name) : undefined),
    value as JsonValue | undefined,
  );
}

/** The value if it is an object, and otherwise an empty one. */
export const asObject = (value: unknown): JsonObject => (isJsonObject(value) ? value : {});

/** The objects in a list. None if the value is not a list. */
export const objectsOf = (list: unknown): JsonObject[] => (Array.isArray(list) ? list.filter(isJsonObject) : []);

export function mapValues<T, U>(
  map: Readonly<Record<string, T>> | null | undefined,
  change: (value: T) => U,
): Record<string, U> {
  return Object.fromEntries(Object.entries(map ?? {}).map(([key, value]) => [key, change(value)]));
}
