/** Converts between the field names in an API server's errors and paths in a manifest. */
import { child, index } from "#api/meta/field.ts";
import { isJsonObject, type JsonValue } from "#api/meta/json.ts";
import type { FieldPath } from "#runtime/yaml/lines.ts";

export interface FoundField {
  /** The longest prefix of the field that the manifest has. */
  readonly path: FieldPath;
  /** `undefined` unless the manifest has the whole field. */
  readonly value: JsonValue | undefined;
}

/** A key may contain dots, and servers write it as `.key` or `[key]`, so the manifest's own keys decide where it ends. */
export function findField(value: JsonValue | undefined, field: string): FoundField {
  if (field === "") return { path: [], value };
  const rest = /^[.[]/.test(field) ? field : `.${field}`;
  let best: FoundField = { path: [], value: undefined };
  if (typeof value !== "object" || value === null) return best;
  for (const [name, member] of Object.entries(value)) {
    const written = [`.${name}`, `[${name}]`].find(
      (each) => rest.startsWith(each) && /^[.[]?$/.test(rest.charAt(each.length)),
    );
    if (written === undefined) continue;
    const below = findField(member, rest.slice(written.length));
    const found = { path: [isJsonObject(value) ? name : Number(name), ...below.path], value: below.value };
    if (found.value !== undefined) return found;
    if (found.path.length > best.path.length) best = found;
  }
  return best;
}

export const fieldName = (path: FieldPath): string =>
  path.reduce<string>((name, step) => {
    if (typeof step === "number") return index(name, step);
    return /^[\w-]+$/.test(step) ? child(name, step) : `${name}[${step}]`;
  }, "");
