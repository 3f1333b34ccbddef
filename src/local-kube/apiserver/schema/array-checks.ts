/** Items of an array: each item's own schema, counts, `uniqueItems`, and `x-kubernetes-list-type`. */
import { duplicate, index, invalid } from "#api/meta/field.ts";
import { isJsonObject, type JsonArray, type JsonObject, type JsonValue, memberOf } from "#api/meta/json.ts";
import { setMember } from "./members.ts";
import type { SchemaNode } from "./node.ts";
import { countChecks, tooDeep } from "./object-checks.ts";
import { identityOf } from "./values.ts";
import type { Validate } from "./violations.ts";

export function arrayChecks(node: SchemaNode): readonly Validate[] {
  const { schema } = node;
  return [
    // First, so that the errors of too many items do not crowd it out.
    ...countChecks(schema.minItems, schema.maxItems, "items", (list: JsonArray) => list.length),
    ...itemsCheck(node),
    ...(schema.uniqueItems === true ? [uniqueCheck] : []),
    ...listTypeChecks(node),
  ];
}

/** In typed kinds the list type only says how lists are merged. */
function listTypeChecks({ context, schema }: SchemaNode): readonly Validate[] {
  if (context.typed) return [];
  switch (schema["x-kubernetes-list-type"]) {
    case "set":
      return [setCheck];
    case "map":
      return [mapCheck(schema["x-kubernetes-list-map-keys"])];
    default:
      return [];
  }
}

function itemsCheck(node: SchemaNode): readonly Validate[] {
  if (!node.items) return [];
  return [
    (value, violations) => {
      const { items } = node;
      if (violations.depth === 0) return violations.add(tooDeep);
      violations.depth--;
      const array = value as JsonArray;
      const { old } = violations;
      // Items cannot be correlated with the old ones.
      violations.old = undefined;
      for (let position = 0; position < array.length; position++) {
        const mark = violations.list.length;
        items?.validate(array[position] as JsonValue, violations);
        if (violations.list.length > mark) violations.belowItem(mark, position);
      }
      violations.old = old;
      violations.depth++;
    },
  ];
}

const uniqueCheck: Validate = (value, violations) => {
  const { repeated, unknown } = repetitions(value as JsonArray);
  if (unknown) violations.add(tooDeep);
  if (repeated.length > 0) violations.add((path) => invalid(path, "", `${path} in body shouldn't contain duplicates`));
};

const setCheck: Validate = (value, violations) => {
  const items = value as JsonArray;
  const { repeated, unknown } = repetitions(items);
  if (unknown) violations.add(tooDeep);
  for (const position of repeated) {
    violations.add((path) => duplicate(index(path, position), items[position]), true);
  }
};

function mapCheck(keyNames: JsonValue | undefined): Validate {
  const names = Array.isArray(keyNames) ? (keyNames as readonly string[]) : [];
  return (value, violations) => {
    const items = value as JsonArray;
    const odd = items.findIndex((item) => item !== null && !isJsonObject(item));
    if (odd >= 0) {
      const text = "must be an object for an array of list-type map";
      return violations.add((path) => invalid(index(path, odd), items[odd], text), true);
    }
    const keys = items.map((item) => keyOf(item, names));
    for (const position of repetitions(keys).repeated) {
      violations.add((path) => duplicate(index(path, position), keys[position]), true);
    }
  };
}

/** The key fields that are present. An absent field counts as a distinct value. */
function keyOf(item: JsonValue, names: readonly string[]): JsonObject {
  const key: { [name: string]: JsonValue | undefined } = {};
  if (!isJsonObject(item)) return key;
  for (const name of names) {
    const member = memberOf(item, name);
    if (member !== undefined) setMember(key, name, member);
  }
  return key;
}

/** The index of each duplicate's second occurrence; `unknown` if an item is nested too deeply to compare. */
function repetitions(items: JsonArray): { readonly repeated: readonly number[]; readonly unknown: boolean } {
  const repeated: number[] = [];
  if (items.length <= 1) return { repeated, unknown: false };
  const seen = new Map<string, number>();
  for (const [position, item] of items.entries()) {
    const identity = identityOf(item);
    if (identity === undefined) return { repeated: [], unknown: true };
    const times = (seen.get(identity) ?? 0) + 1;
    seen.set(identity, times);
    if (times === 2) repeated.push(position);
  }
  return { repeated, unknown: false };
}
