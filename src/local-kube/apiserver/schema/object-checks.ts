/** Members of an object: counts, unknown members, each member's own schema, `required`, and the type of embedded resources. */
import { child, type FieldError, invalid, required, tooMany } from "#api/meta/field.ts";
import { isJsonObject, type JsonObject, type JsonValue, memberOf } from "#api/meta/json.ts";
import type { SchemaNode } from "./node.ts";
import type { Validate, Violations } from "./violations.ts";

export function objectChecks(node: SchemaNode): readonly Validate[] {
  return [
    ...countChecks(node.schema.minProperties, node.schema.maxProperties, "properties", countMembers),
    membersCheck(node),
    ...requiredCheck(node),
    ...typeMetaCheck(node),
  ];
}

function countMembers(value: JsonObject): number {
  let count = 0;
  for (const key in value) if (value[key] !== undefined) count++;
  return count;
}

function membersCheck(node: SchemaNode): Validate {
  const closed = node.additional === false;
  return (value, violations) => {
    if (violations.depth === 0) return violations.add(tooDeep);
    violations.depth--;
    const object = value as JsonObject;
    const { old } = violations;
    for (const key in object) {
      const member = object[key];
      if (member === undefined) continue;
      const mark = violations.list.length;
      violations.old = isJsonObject(old) ? memberOf(old, key) : undefined;
      // Skip an unchanged object, since ratcheting would discard its errors.
      if (member === violations.old && typeof member === "object" && !closed) continue;
      const isMapKey = checkMember(node, key, member, violations);
      if (violations.list.length > mark) {
        if (!violations.forgive(mark, member)) violations.belowMember(mark, key, isMapKey);
      } else if (isMapKey && closed) {
        violations.add((path) => invalid(path, key, `${path}.${key} in body is a forbidden property`));
      }
    }
    violations.old = old;
    violations.depth++;
  };
}

/** Checks one member by the schema it has, if any; true when it is a key of a map rather than a named property. */
function checkMember(node: SchemaNode, key: string, member: JsonValue, violations: Violations): boolean {
  const known = node.property(key);
  known?.validate(member, violations);
  if (node.metadata && key === "metadata") node.metadata.validate(member, violations);
  if (known || (node.metadata && isMeta(key))) return false;
  if (typeof node.additional === "object") node.additional.validate(member, violations);
  return true;
}

const isMeta = (key: string): boolean => key === "metadata" || key === "apiVersion" || key === "kind";

export const tooDeep = (path: string): FieldError => invalid(path, "", "is nested too deeply");

function requiredCheck(node: SchemaNode): readonly Validate[] {
  const names = node.schema.required;
  if (!node.context.enforceRequired || !Array.isArray(names) || names.length === 0) return [];
  return [
    (value, violations) => {
      for (const name of names as readonly string[]) {
        if (memberOf(value as JsonObject, name) === undefined) {
          violations.add((path) => required(child(path, name), ""));
        }
      }
    },
  ];
}

function typeMetaCheck(node: SchemaNode): readonly Validate[] {
  if (node.role !== "embedded") return [];
  return [
    (value, violations) => {
      for (const name of ["apiVersion", "kind"]) {
        const member = memberOf(value as JsonObject, name);
        if (member === undefined) violations.add((path) => required(child(path, name), ""), true);
        else if (typeof member !== "string") {
          violations.add((path) => invalid(child(path, name), member, "must be a string"), true);
        } else if (member === "")
          violations.add((path) => invalid(child(path, name), member, "must not be empty"), true);
      }
    },
  ];
}

/** Checks the size of a list or an object. */
export function countChecks<T>(
  min: unknown,
  max: unknown,
  noun: string,
  countOf: (value: T) => number,
): readonly Validate[] {
  if (typeof min !== "number" && typeof max !== "number") return [];
  return [
    (value, violations) => {
      const count = countOf(value as T);
      if (typeof min === "number" && count < min)
        violations.add((path) => invalid(path, count, `${path} in body should have at least ${min} ${noun}`));
      if (typeof max === "number" && count > max) violations.add((path) => tooMany(path, count, max));
    },
  ];
}
