/** Converts our type schemas to CustomResourceDefinition schemas. */
import { memberOf } from "#api/meta/json.ts";
import { inlineObjectMetaSchema, inlinePodTemplateSchema } from "../../core/schemas.ts";
import { child, index, key } from "../../meta/field.ts";
import { isJsonObject, type JsonObject, type JsonValue } from "../../meta/json.ts";

const POD_TEMPLATE = "x-stadion-pod-template";
const OBJECT_META = "x-stadion-object-meta";
const LISTS_MAX_ITEMS = "x-stadion-lists-max-items";
const INT32_MAX = 2 ** 31 - 1;

/** Substitutes the pod template and metadata schemas for their placeholders. */
export function withTemplates(schema: JsonObject): JsonObject {
  return mapSchema(schema, (node) =>
    node[POD_TEMPLATE] ? inlinePodTemplateSchema() : node[OBJECT_META] ? inlineObjectMetaSchema() : undefined,
  );
}

export interface StructuralOptions {
  readonly listsMaxItems: number;
  readonly podPreserveUnknownFields: boolean;
}

/** A structural schema, with all placeholders removed and the installation's limits applied. */
export function structuralSchema(
  schema: JsonObject,
  { listsMaxItems, podPreserveUnknownFields }: StructuralOptions,
): JsonObject {
  const podTemplate = {
    ...inlinePodTemplateSchema(),
    ...(podPreserveUnknownFields && { "x-kubernetes-preserve-unknown-fields": true }),
  };
  return mapSchema(schema, (node) => {
    const { description } = node;
    if (node[POD_TEMPLATE]) return { ...podTemplate, description };
    if (node[OBJECT_META]) return { ...inlineObjectMetaSchema(), description };
    if (node[LISTS_MAX_ITEMS]) return withLimit(node, listsMaxItems);
    // An API server refuses every value where the maximum itself is outside the format.
    if (node.format === "int32" && Number(node.maximum) > INT32_MAX) return without(node, "format");
    return undefined;
  });
}

/** Sets the maximum of an array's length or of a number, and lowers a default that exceeds it. */
function withLimit(node: JsonObject, limit: number): JsonObject {
  const bare = without(node, LISTS_MAX_ITEMS);
  if (bare.type === "array") return { ...bare, maxItems: limit };
  return { ...bare, maximum: limit, default: Math.min(Number(bare.default), limit) };
}

function without(node: JsonObject, keyword: string): JsonObject {
  return Object.fromEntries(Object.entries(node).filter(([name]) => name !== keyword));
}

/** Maps a schema top-down. A node returned by `replace` is not descended into. */
function mapSchema(schema: JsonObject, replace: (node: JsonObject) => JsonObject | undefined): JsonObject {
  const replaced = replace(schema);
  if (replaced) return replaced;
  const inner = (value: JsonValue | undefined) => (isJsonObject(value) ? mapSchema(value, replace) : value);
  return Object.fromEntries(
    Object.entries(schema).map(([keyword, value]) => {
      if (keyword === "properties" && isJsonObject(value)) {
        return [keyword, Object.fromEntries(Object.entries(value).map(([name, property]) => [name, inner(property)]))];
      }
      return [keyword, keyword === "items" || keyword === "additionalProperties" ? inner(value) : value];
    }),
  );
}

export interface UnknownMember {
  readonly path: string;
  readonly name: string;
  /** The schemas of the fields that its object may have. */
  readonly properties: JsonObject;
}

/** The paths of all unknown fields below `path`, without descending into them. */
export const unknownMembers = (schema: JsonObject, value: JsonValue | undefined, path = ""): readonly string[] =>
  findUnknown(schema, value, path).map((member) => member.path);

export function findUnknown(schema: JsonObject, value: JsonValue | undefined, path = ""): readonly UnknownMember[] {
  if (Array.isArray(value)) {
    const { items } = schema;
    return isJsonObject(items) ? value.flatMap((item, at) => findUnknown(items, item, index(path, at))) : [];
  }
  if (!isJsonObject(value)) return [];
  const { properties, additionalProperties } = schema;
  if (isJsonObject(additionalProperties))
    return Object.entries(value).flatMap(([name, each]) => findUnknown(additionalProperties, each, key(path, name)));
  if (!isJsonObject(properties)) return [];
  return Object.entries(value).flatMap(([name, each]) => {
    const member = memberOf(properties, name);
    const at = child(path, name);
    return isJsonObject(member) ? findUnknown(member, each, at) : [{ path: at, name, properties }];
  });
}
