/** The messages that are one value in JSON: quantities, times, int-or-strings, raw JSON, lists of strings. */
import { formatDuration } from "#api/meta/duration.ts";
import { checkJsonLimits, MAX_OBJECT_VALUES, type ValueBudget } from "#api/meta/input-limits.ts";
import { type JsonValue, parseJson } from "#api/meta/json.ts";
import type { Scalar, Wrapper } from "./tables.ts";
import { forEachField, malformed, readBytes, readScalar } from "./wire.ts";

/** The JSON value of a wrapper's message; an empty time or an empty raw value is null. */
export function readWrapper(bytes: Uint8Array, type: Wrapper, budget: ValueBudget): JsonValue {
  switch (type) {
    case "quantity":
      return readFlat(bytes, { 1: "string" })[1] || "0";
    case "intOrString": {
      const { 1: isString, 2: number, 3: text } = readFlat(bytes, { 1: "int64", 2: "int32", 3: "string" });
      return isString ? (text ?? "") : (number ?? 0);
    }
    case "time":
    case "microTime": {
      if (bytes.length === 0) return null;
      const { 1: seconds, 2: nanoseconds } = readFlat(bytes, { 1: "int64", 2: "int32" });
      return formatTime(Number(seconds ?? 0), Number(nanoseconds ?? 0), type === "microTime");
    }
    case "duration":
      return formatDuration(Number(readFlat(bytes, { 1: "int64" })[1] ?? 0) / 1e6);
    case "json":
      return readJsonText(bytes, budget);
    case "strings": {
      const items: JsonValue[] = [];
      forEachField(bytes, (field) => {
        budget.spend();
        return field.number === 1 && items.push(readScalar(field, "string")) > 0;
      });
      return items;
    }
  }
}

/** The scalar fields of a small message, by number. */
function readFlat(bytes: Uint8Array, types: Readonly<Record<number, Scalar>>): Readonly<Record<number, JsonValue>> {
  const values: Record<number, JsonValue> = {};
  forEachField(bytes, (field) => {
    const type = types[field.number];
    if (type) values[field.number] = readScalar(field, type);
    return type !== undefined;
  });
  return values;
}

/** Years 1 to 9999: what RFC 3339 can write. */
const FIRST_SECOND = -62_135_596_800;
const LAST_SECOND = 253_402_300_799;

/** RFC 3339 in UTC: whole seconds for `Time`, microseconds for `MicroTime`. */
function formatTime(seconds: number, nanoseconds: number, withMicroseconds: boolean): string {
  if (seconds < FIRST_SECOND || seconds > LAST_SECOND || nanoseconds < 0 || nanoseconds > 999_999_999)
    throw malformed("a time is out of range");
  const text = new Date(seconds * 1000).toISOString().slice(0, 19);
  return withMicroseconds ? `${text}.${String(Math.floor(nanoseconds / 1000)).padStart(6, "0")}Z` : `${text}Z`;
}

/** Deeper values could overflow the stack when they are traversed. */
export const MAX_JSON_DEPTH = 200;

function readJsonText(bytes: Uint8Array, budget: ValueBudget): JsonValue {
  let raw: Uint8Array = new Uint8Array();
  forEachField(bytes, (field) => {
    if (field.number !== 1) return false;
    raw = readBytes(field);
    return true;
  });
  const text = new TextDecoder("utf-8", { fatal: true }).decode(raw);
  budget.spend(checkJsonLimits(text, MAX_OBJECT_VALUES, MAX_JSON_DEPTH));
  return text === "" ? null : parseJson(text);
}
