/** Typed accessors and copy-on-write helpers for objects of any kind. */
import {
  asObject,
  isJsonObject,
  type JsonObject,
  type JsonValue,
  objectsOf,
  stringifyJson,
  valueAt,
} from "#api/meta/json.ts";
import type { ObjectMeta } from "#api/meta/object.ts";
import { type MutableObject, setMember } from "../schema/members.ts";

/** The metadata of an object whose shape has been checked. */
export const metaOf = (object: JsonObject): ObjectMeta => (object.metadata ?? {}) as ObjectMeta;

/** A copy with some members of metadata replaced; `undefined` removes one. The same object when none changes. */
export function withMeta(
  object: JsonObject,
  changes: Partial<ObjectMeta> & Readonly<Record<string, unknown>>,
): JsonObject {
  let metadata = objectAt(object, "metadata");
  for (const name in changes) metadata = withMember(metadata, name, changes[name] as JsonValue | undefined);
  return metadata === object.metadata ? object : { ...object, metadata };
}

/** A copy with a member replaced; `undefined` removes it. */
export function withMember(object: JsonObject, name: string, value: JsonValue | undefined): JsonObject {
  if (object[name] === value) return object;
  if (value !== undefined) return { ...object, [name]: value };
  const { [name]: _removed, ...rest } = object;
  return rest;
}

/** Fills members that are absent (not those that are null); the same object when none was. */
export function withDefaults(object: JsonObject, defaults: JsonObject): JsonObject {
  let filled: MutableObject | undefined;
  for (const name in defaults) {
    if (defaults[name] === undefined || object[name] !== undefined) continue;
    filled ??= { ...object };
    setMember(filled, name, defaults[name]);
  }
  return filled ?? object;
}

/** The member as an object; an empty one when it is anything else. */
export function objectAt(object: JsonObject, name: string): JsonObject {
  return asObject(object[name]);
}

/** The objects of a member that is a list; none when it is anything else. */
export function objectsAt(object: JsonObject, name: string): readonly JsonObject[] {
  return objectsOf(object[name]);
}

/** The text at a path of members, `""` when there is none; for field selectors. */
export function textAt(object: JsonObject, ...path: readonly string[]): string {
  const value = valueAt(object, ...path);
  return value === undefined || value === null ? "" : asText(value);
}

/** Any value as text: strings as they are, anything else as JSON. */
export const asText = (value: JsonValue | undefined): string =>
  typeof value === "string" ? value : stringifyJson(value ?? null);

/** A copy with the objects of a list member changed one by one; the same object when none changed. */
export function mapObjectsAt(object: JsonObject, name: string, change: (item: JsonObject) => JsonObject): JsonObject {
  const value = object[name];
  if (!Array.isArray(value)) return object;
  const changed = value.map((item: JsonValue) => (isJsonObject(item) ? change(item) : item));
  return changed.every((item, position) => item === value[position]) ? object : { ...object, [name]: changed };
}

/** A copy with an object member changed; the same object when it did not change or is no object. */
export function mapObjectAt(object: JsonObject, name: string, change: (member: JsonObject) => JsonObject): JsonObject {
  const value = object[name];
  if (!isJsonObject(value)) return object;
  const changed = change(value);
  return changed === value ? object : { ...object, [name]: changed };
}
