/** Finds and normalizes the resource quantities in a pod template. */
import { memberOf } from "#api/meta/json.ts";
import { child, type FieldError, index, invalid, key } from "../meta/field.ts";
import { isJsonObject, type JsonArray, type JsonObject, type JsonValue } from "../meta/json.ts";
import { parseQuantity, QuantityError, quantityToString } from "../meta/quantity.ts";

type Scalar = string | number | bigint;
/** Transforms the quantity at a path. */
type Leaf = (value: Scalar, path: string) => JsonValue;
type Change = (value: JsonValue, path: string, leaf: Leaf) => JsonValue;

/**
 * Canonicalizes a pod template's quantities as a typed API would: `1000m` becomes `1`, and 0.5 becomes `500m`. Invalid
 * quantities and values of the wrong type are left alone. Returns the same object if nothing changed.
 */
export function canonicalQuantities(template: JsonObject): JsonObject {
  return podTemplate(template, "", (value) => canonical(value, () => value)) as JsonObject;
}

/** Reports the invalid quantities in the pod template at `path`. */
export function quantityErrors(template: JsonObject, path: string): readonly FieldError[] {
  const errors: FieldError[] = [];
  podTemplate(template, path, (value, place) => {
    canonical(value, ({ message }) => errors.push(invalid(place, value, message)));
    return value;
  });
  return errors;
}

/** Surrounding whitespace is ignored. */
function canonical(value: Scalar, otherwise: (error: QuantityError) => Scalar): Scalar {
  try {
    return quantityToString(parseQuantity(typeof value === "string" ? value.trim() : value));
  } catch (error) {
    if (error instanceof QuantityError) return otherwise(error);
    throw error;
  }
}

const quantity: Change = (value, path, leaf) =>
  typeof value === "string" || typeof value === "number" || typeof value === "bigint" ? leaf(value, path) : value;

/** Transforms these fields of an object, if present. */
const members =
  (changes: Readonly<Record<string, Change>>): Change =>
  (value, path, leaf) =>
    changed(value, Object.keys(changes), (name, before) => changes[name]?.(before, child(path, name), leaf));

const eachValue =
  (change: Change): Change =>
  (value, path, leaf) =>
    changed(value, Object.keys(value ?? {}), (name, before) => change(before, key(path, name), leaf));

function changed(
  value: JsonValue,
  names: readonly string[],
  change: (name: string, before: JsonValue) => JsonValue | undefined,
): JsonValue {
  if (!isJsonObject(value)) return value;
  const news = names.flatMap((name) => {
    const before = memberOf(value, name);
    const after = before === undefined ? undefined : change(name, before);
    return after === before ? [] : [[name, after] as const];
  });
  return news.length === 0 ? value : { ...value, ...Object.fromEntries(news) };
}

const eachItem =
  (change: Change): Change =>
  (value, path, leaf) => {
    if (!Array.isArray(value)) return value;
    const items: JsonArray = value.map((item, position) => change(item, index(path, position), leaf));
    return items.some((item, position) => item !== value[position]) ? items : value;
  };

const amounts = eachValue(quantity);
const resources = members({ limits: amounts, requests: amounts });
const containers = eachItem(
  members({
    resources,
    env: eachItem(members({ valueFrom: members({ resourceFieldRef: members({ divisor: quantity }) }) })),
  }),
);
const volumes = eachItem(
  members({
    emptyDir: members({ sizeLimit: quantity }),
    ephemeral: members({ volumeClaimTemplate: members({ spec: members({ resources }) }) }),
  }),
);
const podTemplate = members({
  spec: members({
    containers,
    initContainers: containers,
    ephemeralContainers: containers,
    resources,
    overhead: amounts,
    volumes,
  }),
});
