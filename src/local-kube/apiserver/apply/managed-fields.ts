/**
 * Field ownership. An object is tracked from its first server-side apply on, so the GameServers and Pods of a Fleet, which are
 * written most often, cost nothing extra.
 */

import { deepEqual } from "#api/meta/equality.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { timeText } from "#api/meta/time.ts";
import { objectAt, objectsAt, textAt, withMeta } from "../resources/object-fields.ts";
import type { SchemaNode } from "../schema/node.ts";
import { decodeFields, encodeFields, type FieldSet, flatten } from "./field-set.ts";

export interface ManagerId {
  readonly manager: string;
  readonly operation: "Apply" | "Update";
  readonly subresource?: string;
}

export interface Owner extends ManagerId {
  readonly apiVersion: string;
  readonly time: string;
  readonly fields: FieldSet;
}

/** Who writes, when, and under which schema. */
export interface FieldWriter {
  readonly id: ManagerId;
  readonly root: SchemaNode;
  readonly now: number;
}

export interface Changes {
  /** Added or modified. */
  readonly changed: FieldSet;
  readonly removed: FieldSet;
}

export const managedFieldsOf = (object: JsonObject): readonly JsonObject[] =>
  objectsAt(objectAt(object, "metadata"), "managedFields");

/** An update clears the records with one empty entry. An absent or empty list keeps them. */
export const clearsManagedFields = (object: JsonObject): boolean => deepEqual(managedFieldsOf(object), [{}]);

export const withManagedFields = (object: JsonObject, entries: readonly JsonObject[]): JsonObject =>
  withMeta(object, { managedFields: entries.length > 0 ? entries : undefined });

/** The writer's own entry and those of all other managers. */
export function ownersOf(
  object: JsonObject,
  id: ManagerId,
): { readonly own?: Owner; readonly others: readonly Owner[] } {
  const all = managedFieldsOf(object).map(
    ({ fieldsV1, fieldsType: _, ...entry }) => ({ ...entry, fields: decodeFields(fieldsV1 as JsonObject) }) as Owner,
  );
  const own = all.find(
    ({ manager, operation, subresource }) =>
      manager === id.manager && operation === id.operation && subresource === id.subresource,
  );
  return { own, others: all.filter((owner) => owner !== own) };
}

export function changesBetween(old: JsonObject, object: JsonObject, root: SchemaNode): Changes {
  const [before, after] = [flatten(old, root), flatten(object, root)];
  const changed = new Set<string>();
  for (const [path, { value, isAtomic }] of after) {
    const was = before.get(path);
    if (!was || (isAtomic && !deepEqual(was.value, value))) changed.add(path);
  }
  return { changed, removed: new Set(before.keys()).difference(after) };
}

/** The object with `fields` owned by the writer. Other managers lose what was changed or removed. */
export function withOwnership(
  object: JsonObject,
  { id, now }: FieldWriter,
  { own, others }: ReturnType<typeof ownersOf>,
  { fields, changed, removed }: Changes & { readonly fields: FieldSet },
): JsonObject {
  // Keeping the time makes a repeated write a no-op, even if admission rewrites a value each time.
  const time = own?.fields.symmetricDifference(fields).size === 0 ? own.time : timeText(now);
  const owners: readonly Owner[] = [
    { ...id, apiVersion: textAt(object, "apiVersion"), time, fields },
    ...others.map((owner) => ({ ...owner, fields: owner.fields.difference(changed).difference(removed) })),
  ];
  const sortKey = (owner: Owner): string => [owner.operation, owner.time, owner.manager, owner.subresource].join(" ");
  const entries = owners
    .filter((owner) => owner.fields.size > 0)
    .sort((a, b) => (sortKey(a) < sortKey(b) ? -1 : 1))
    .map(({ fields: owned, ...entry }) => ({ ...entry, fieldsType: "FieldsV1", fieldsV1: encodeFields(owned) }));
  return withManagedFields(object, entries);
}

/** Records a write other than an apply: the writer takes over every field that it changed. */
export function trackUpdate(old: JsonObject, object: JsonObject, writer: FieldWriter): JsonObject {
  if (managedFieldsOf(old).length === 0) return object;
  const owners = ownersOf(old, writer.id);
  const changes = changesBetween(old, object, writer.root);
  const fields = changes.changed.union(owners.own?.fields ?? new Set<string>()).difference(changes.removed);
  return withOwnership(object, writer, owners, { ...changes, fields });
}
