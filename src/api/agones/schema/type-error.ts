/** Checks that JSON can be decoded as a schema's type: value types, integer ranges and timestamps only. */
import { asObject, memberOf } from "#api/meta/json.ts";
import { child, index, key } from "../../meta/field.ts";
import { isJsonObject, type JsonObject, type JsonValue, stringifyJson } from "../../meta/json.ts";
import { isTime } from "../../meta/time.ts";
import { INT64_MAX, INT64_MIN } from "../gameserver/counters-and-lists.ts";

/**
 * Returns the first error with its path, or undefined. `null` counts as an absent field, but is invalid as a map value
 * or a non-nullable list item. Unknown fields are ignored.
 */
export function typeError(schema: JsonObject, value: JsonValue, path = ""): string | undefined {
  const expected = schema["x-kubernetes-int-or-string"] ? "integer or string" : schema.type;
  if (typeof expected !== "string") return undefined;
  if (!fits(expected, value)) return `${path || "the object"}: expected ${expected}, found ${shownValue(value)}`;
  if (isJsonObject(value)) return memberError(schema, value, path);
  if (Array.isArray(value)) return itemError(schema, value, path);
  if (typeof value === "number" || typeof value === "bigint") return integerError(schema, value, path);
  if (schema.format === "date-time" && !isTime(value as string)) {
    return `${path}: ${JSON.stringify(value)} is not an RFC 3339 timestamp`;
  }
  return undefined;
}

function fits(expected: string, value: JsonValue): boolean {
  switch (expected) {
    case "integer or string":
      return typeof value === "string" || isInteger(value);
    case "integer":
      return isInteger(value);
    case "object":
      return isJsonObject(value);
    case "array":
      return Array.isArray(value);
    case "number":
      return typeof value === "number" || typeof value === "bigint";
    default:
      return typeof value === expected;
  }
}

const isInteger = (value: JsonValue): boolean => typeof value === "bigint" || Number.isInteger(value);

const MAX_SHOWN_LENGTH = 80;

/** A value as JSON, shortened for an error message. */
export function shownValue(value: JsonValue): string {
  const text = stringifyJson(value);
  return text.length > MAX_SHOWN_LENGTH ? `${text.slice(0, MAX_SHOWN_LENGTH).toWellFormed()}…` : text;
}

function memberError(schema: JsonObject, object: JsonObject, path: string): string | undefined {
  const properties = asObject(schema.properties);
  const others = schema.additionalProperties;
  for (const name of (schema.required ?? []) as readonly string[]) {
    if (object[name] === undefined) return `${child(path, name)}: is required`;
  }
  for (const [name, value] of Object.entries(object)) {
    const member = memberOf(properties, name);
    if (value === undefined || (value === null && !isJsonObject(others))) continue;
    const at = isJsonObject(member) ? child(path, name) : key(path, name);
    const known = isJsonObject(member) ? member : others;
    const error = isJsonObject(known) ? typeError(known, value, at) : undefined;
    if (error !== undefined) return error;
  }
  return undefined;
}

function itemError({ items }: JsonObject, array: readonly JsonValue[], path: string): string | undefined {
  if (!isJsonObject(items)) return undefined;
  for (const [position, item] of array.entries()) {
    if (item === null && items.nullable === true) continue;
    const error = typeError(items, item, index(path, position));
    if (error !== undefined) return error;
  }
  return undefined;
}

const INT32_MAX = 2n ** 31n - 1n;

/** An int-or-string holds an int32. An integer without a format is an int64. */
function integerError(schema: JsonObject, value: number | bigint, path: string): string | undefined {
  const format = schema["x-kubernetes-int-or-string"] ? "int32" : schema.format;
  const [min, max] = format === "int32" ? [-INT32_MAX - 1n, INT32_MAX] : [INT64_MIN, INT64_MAX];
  return value < min || value > max ? `${path}: ${value} does not fit in ${format ?? "int64"}` : undefined;
}
