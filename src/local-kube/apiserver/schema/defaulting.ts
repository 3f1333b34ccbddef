/**
 * Structural defaulting. A default applies only if its parent exists. A non-nullable null is replaced by the default,
 * or dropped if there is none.
 */

import { MAX_DEPTH } from "#api/meta/input-limits.ts";
import { type JsonObject, type JsonValue, memberOf } from "#api/meta/json.ts";
import { copyBefore, type MutableObject, setMember } from "./members.ts";
import type { SchemaNode } from "./node.ts";

/** Applies defaults. Returns the same reference if nothing was missing. */
export function fillValue(value: JsonValue, node: SchemaNode, depth = MAX_DEPTH): JsonValue {
  if (typeof value !== "object" || value === null || depth === 0) return value;
  return Array.isArray(value) ? fillArray(value, node.items, depth) : fillObject(value as JsonObject, node, depth);
}

function fillArray(value: readonly JsonValue[], items: SchemaNode | undefined, depth: number): JsonValue {
  if (!items) return value;
  let copy: JsonValue[] | undefined;
  for (let position = 0; position < value.length; position++) {
    const before = value[position] as JsonValue;
    // An item cannot be dropped, so a null without a default is left for validation to report.
    const after = fillMember(before, items, depth) ?? null;
    if (after === before) continue;
    copy ??= value.slice();
    copy[position] = after;
  }
  return copy ?? value;
}

function fillObject(value: JsonObject, node: SchemaNode, depth: number): JsonObject {
  let copy: MutableObject | undefined;
  for (const key in value) {
    const before = value[key];
    const child = (key === "metadata" ? node.metadata : undefined) ?? node.child(key);
    const after = before === undefined || !child ? before : fillMember(before, child, depth);
    if (after !== before) copy ??= copyBefore(value, key);
    if (copy && after !== undefined) setMember(copy, key, after);
  }
  for (const [key, child] of node.defaulted) {
    if (memberOf(copy ?? value, key) !== undefined) continue;
    copy ??= { ...value };
    setMember(copy, key, child.completeDefault);
  }
  return copy ?? value;
}

/** The filled member; `undefined` drops it. */
function fillMember(value: JsonValue, node: SchemaNode, depth: number): JsonValue | undefined {
  if (value === null) return node.nullable ? null : node.completeDefault;
  return fillValue(value, node, depth - 1);
}
