/** The exact bytes that Go's encoding/json writes, for the fields that Kubernetes compares as bytes. */
import { isJsonObject, type JsonValue, stringifyJson } from "#api/meta/json.ts";

/** Sorts members by their UTF-8 names, and escapes the characters that are unsafe in HTML. */
export function stringifyAsGo(value: JsonValue): string {
  if (isJsonObject(value)) {
    const members = Object.entries(value)
      .sort(([a], [b]) => Buffer.compare(Buffer.from(a), Buffer.from(b)))
      .flatMap(([name, member]) => (member === undefined ? [] : `${stringifyAsGo(name)}:${stringifyAsGo(member)}`));
    return `{${members.join(",")}}`;
  }
  if (Array.isArray(value)) return `[${value.map(stringifyAsGo).join(",")}]`;
  return stringifyJson(value).replace(
    /[&<>\u2028\u2029]/g,
    (each) => `\\u${each.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
}
