/** Rules for `x-kubernetes-list-type`, `x-kubernetes-list-map-keys` and `x-kubernetes-map-type`. */
import { child, type FieldError, forbidden, invalid, key, notSupported, required } from "#api/meta/field.ts";
import { isJsonObject, type JsonObject } from "#api/meta/json.ts";
import { objectAt } from "../resources/object-fields.ts";
import { textsOf } from "./definition.ts";

const LIST_TYPE = "x-kubernetes-list-type";
const MAP_TYPE = "x-kubernetes-map-type";
const MAP_KEYS = "x-kubernetes-list-map-keys";

export function listTypeErrors(schema: JsonObject, path: string): readonly FieldError[] {
  const items = isJsonObject(schema.items) ? schema.items : undefined;
  return [
    ...kindErrors(schema, path, MAP_TYPE, "object", ["atomic", "granular"]),
    ...kindErrors(schema, path, LIST_TYPE, "array", ["atomic", "set", "map"]),
    ...(schema[LIST_TYPE] === "set" && items ? setItemErrors(items, child(path, "items")) : []),
    ...(schema[LIST_TYPE] === "map" ? mapErrors(schema, items, path) : keysWithoutMap(schema, path)),
    ...nullableItems(schema, items, path),
  ];
}

function kindErrors(
  schema: JsonObject,
  path: string,
  extension: string,
  type: string,
  allowed: readonly string[],
): readonly FieldError[] {
  const value = schema[extension];
  if (value === undefined) return [];
  const errors: FieldError[] = [];
  if (schema.type !== type) {
    const text = `must be ${type} if ${extension} is specified`;
    const field = child(path, "type");
    errors.push(schema.type ? invalid(field, schema.type, text) : required(field, text));
  }
  if (!allowed.includes(String(value))) errors.push(notSupported(child(path, extension), value, allowed));
  return errors;
}

/** Items of a set are compared whole, so they must be atomic. */
function setItemErrors(items: JsonObject, path: string): readonly FieldError[] {
  const text = `must be atomic as item of a list with ${LIST_TYPE}=set`;
  if (items.type === "array" && (items[LIST_TYPE] ?? "atomic") !== "atomic") {
    return [invalid(child(path, LIST_TYPE), items[LIST_TYPE], text)];
  }
  if (items.type === "object" && items[MAP_TYPE] !== "atomic") {
    return [invalid(child(path, MAP_TYPE), items[MAP_TYPE], text)];
  }
  return [];
}

function keysWithoutMap(schema: JsonObject, path: string): readonly FieldError[] {
  if (textsOf(schema[MAP_KEYS]).length === 0) return [];
  const text = `must be map if ${MAP_KEYS} is non-empty`;
  const field = child(path, LIST_TYPE);
  const type = schema[LIST_TYPE];
  return [type === undefined ? required(field, text) : invalid(field, type, text)];
}

function mapErrors(schema: JsonObject, items: JsonObject | undefined, path: string): readonly FieldError[] {
  const errors: FieldError[] = [];
  const names = textsOf(schema[MAP_KEYS]);
  const keysField = child(path, MAP_KEYS);
  const itemsField = child(path, "items");
  if (names.length === 0) errors.push(required(keysField, `must not be empty if ${LIST_TYPE} is map`));
  if (!items) return [...errors, required(itemsField, `must have a schema if ${LIST_TYPE} is map`)];
  if (items.type !== "object") {
    const text = `must be object if parent array's ${LIST_TYPE} is map`;
    return [...errors, invalid(child(itemsField, "type"), items.type ?? "", text)];
  }
  for (const name of names) {
    const property = objectAt(items, "properties")[name];
    if (isJsonObject(property)) errors.push(...keyErrors(items, name, property, itemsField));
    else errors.push(invalid(keysField, names, "entries must all be names of item properties"));
  }
  if (new Set(names).size < names.length) {
    errors.push(invalid(keysField, names, "must not contain duplicate entries"));
  }
  return errors;
}

function keyErrors(items: JsonObject, name: string, property: JsonObject, itemsField: string): readonly FieldError[] {
  const field = key(child(itemsField, "properties"), name);
  const errors: FieldError[] = [];
  if (property.type === "array" || property.type === "object") {
    const text = `must be a scalar type if parent array's ${LIST_TYPE} is map`;
    errors.push(invalid(child(field, "type"), property.type, text));
  }
  const intro = `this property is in ${MAP_KEYS}, so it`;
  if (!textsOf(items.required).includes(name) && (property.default ?? null) === null) {
    errors.push(required(child(field, "default"), `${intro} must have a default or be a required property`));
  }
  if (property.nullable === true) errors.push(forbidden(child(field, "nullable"), `${intro} cannot be nullable`));
  return errors;
}

function nullableItems(schema: JsonObject, items: JsonObject | undefined, path: string): readonly FieldError[] {
  const type = schema[LIST_TYPE];
  if ((type !== "set" && type !== "map") || items?.nullable !== true) return [];
  return [forbidden(child(child(path, "items"), "nullable"), `cannot be nullable when ${LIST_TYPE} is ${type}`)];
}
