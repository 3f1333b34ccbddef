/** Sets of field paths, as `metadata.managedFields` records them, and how a schema divides an object into fields. */
import { isJsonObject, type JsonObject, type JsonValue, stringifyJson } from "#api/meta/json.ts";
import { lazy } from "#api/meta/lazy.ts";
import { builtinSchema } from "../schema/builtin.ts";
import type { SchemaNode } from "../schema/node.ts";

/**
 * A path is a sequence of steps: `f:NAME` for a property, `k:{KEYS}` for an item of a keyed list, `v:VALUE` for an item of a set.
 * Each step is written as a newline and a JSON string.
 */
export type FieldSet = ReadonlySet<string>;

export interface Field {
  readonly value: JsonValue;
  readonly node: SchemaNode | undefined;
}

export interface FlatField {
  readonly value: JsonValue;
  /** It is replaced and owned as a whole. */
  readonly isAtomic: boolean;
  /** It is a list item or a map entry, not a property that the schema declares. */
  readonly isEntry: boolean;
}

/** Beyond these limits a value is owned as a whole. They bound the size of the field sets. */
export const MAX_PATH_STEPS = 32;
export const MAX_PATH_CHARS = 1024;

/** Custom resources share the built-in definition of metadata, which has the list types. */
const metadataNode = lazy(() => builtinSchema("io.k8s.api.core.v1.Pod").root.property("metadata"));

export const pathTo = (parent: string, step: string): string => `${parent}\n${JSON.stringify(step)}`;
export const stepsOf = (path: string): readonly string[] =>
  path
    .split("\n")
    .slice(1)
    .map((step) => JSON.parse(step));

/** The parts of a value by step, or `undefined` if the value is atomic. */
export function childrenOf({ value, node }: Field): ReadonlyMap<string, Field> | undefined {
  if (Array.isArray(value)) return itemsOf(value, node);
  if (!isJsonObject(value) || node?.schema["x-kubernetes-map-type"] === "atomic") return undefined;
  const children = new Map<string, Field>();
  for (const [name, member] of Object.entries(value)) {
    const child = name === "metadata" && node?.metadata ? metadataNode() : node?.child(name);
    if (member !== undefined) children.set(`f:${name}`, { value: member, node: child });
  }
  return children;
}

function itemsOf(items: readonly JsonValue[], node: SchemaNode | undefined): ReadonlyMap<string, Field> | undefined {
  const type = node?.schema["x-kubernetes-list-type"];
  if (!node || (type !== "set" && type !== "map")) return undefined;
  const keys = ((node.schema["x-kubernetes-list-map-keys"] ?? []) as readonly string[]).toSorted();
  // The built-in schemas carry no defaults. Among list keys, only a port's protocol has one.
  const defaultOf = (key: string) =>
    node.context.typed && key === "protocol" ? "TCP" : node.items?.property(key)?.completeDefault;
  const stepOf = (item: JsonValue): string =>
    type === "map" && isJsonObject(item)
      ? `k:${stringifyJson(Object.fromEntries(keys.map((key) => [key, item[key] ?? defaultOf(key)])))}`
      : `v:${stringifyJson(item)}`;
  const children = new Map(items.map((value) => [stepOf(value), { value, node: node.items }]));
  // Items with duplicate keys cannot be told apart.
  return children.size === items.length ? children : undefined;
}

/** Every field that a manager can own, including objects and lists, by path. */
export function flatten(object: JsonObject, root: SchemaNode): ReadonlyMap<string, FlatField> {
  const fields = new Map<string, FlatField>();
  const visit = (field: Field, path: string, depth: number, isEntry: boolean): void => {
    const children = depth < MAX_PATH_STEPS && path.length < MAX_PATH_CHARS ? childrenOf(field) : undefined;
    fields.set(path, { value: field.value, isAtomic: !children, isEntry });
    for (const [step, child] of children ?? [])
      visit(child, pathTo(path, step), depth + 1, !field.node?.property(step.slice(2)));
  };
  const { apiVersion: _version, kind: _kind, metadata, ...content } = object;
  const { labels, annotations, finalizers, ownerReferences, generateName } = isJsonObject(metadata)
    ? metadata
    : ({} as JsonObject);
  const value = { ...content, metadata: { labels, annotations, finalizers, ownerReferences, generateName } };
  visit({ value, node: root }, "", 0, false);
  fields.delete("");
  fields.delete(METADATA);
  return fields;
}

export const METADATA = '\n"f:metadata"';

interface Tree {
  [step: string]: Tree;
}

/** The `FieldsV1` form: a tree of steps, in which `.` marks an inner node that is itself a member. */
export function encodeFields(fields: FieldSet): JsonObject {
  const root: Tree = {};
  for (const path of [...fields].sort()) {
    let tree = root;
    let parent = "";
    for (const step of stepsOf(path)) {
      if (fields.has(parent)) tree["."] = {};
      tree[step] ??= {};
      tree = tree[step];
      parent = pathTo(parent, step);
    }
  }
  return root;
}

export function decodeFields(tree: JsonObject, path = "", fields = new Set<string>()): FieldSet {
  const entries = Object.entries(tree);
  if (path && entries.length === 0) fields.add(path);
  for (const [step, child] of entries)
    decodeFields(child as JsonObject, step === "." ? path : pathTo(path, step), fields);
  return fields;
}

/** A path as Kubernetes prints it: `.spec.containers[name="game"].image`. */
export function displayPath(path: string): string {
  const display = (step: string): string => {
    const text = step.slice(2);
    if (step.startsWith("f:")) return `.${text}`;
    if (step.startsWith("v:")) return `[=${text}]`;
    return `[${Object.entries(JSON.parse(text)).map(([key, value]) => `${key}=${JSON.stringify(value)}`)}]`;
  };
  return stepsOf(path).map(display).join("");
}
