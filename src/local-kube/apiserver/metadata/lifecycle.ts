/** Server-managed metadata fields, on create and update. */

import { type FieldError, forbidden, invalid } from "#api/meta/field.ts";
import type { JsonObject } from "#api/meta/json.ts";
import type { ObjectMeta } from "#api/meta/object.ts";
import { conflict, staleVersion } from "#api/meta/status.ts";
import { timeText } from "#api/meta/time.ts";
import type { ResourceDefinition } from "../resource-definition.ts";
import { metaOf, withMeta } from "../resources/object-fields.ts";

/**
 * Initializes a new object: a fresh UID, no resourceVersion and no deletion state. `now` is in milliseconds since the
 * epoch.
 */
export function initializeObject(
  object: JsonObject,
  birth: { readonly name: string; readonly uid: string; readonly now: number; readonly hasGeneration: boolean },
): JsonObject {
  return withMeta(object, {
    name: birth.name,
    uid: birth.uid,
    creationTimestamp: timeText(birth.now),
    generation: birth.hasGeneration ? 1 : undefined,
    resourceVersion: undefined,
    deletionTimestamp: undefined,
    deletionGracePeriodSeconds: undefined,
  });
}

/** Throws Conflict if the resourceVersion or UID does not match. */
export function checkPreconditions(
  { group, plural }: ResourceDefinition,
  current: ObjectMeta,
  wanted: { readonly uid?: string; readonly resourceVersion?: string },
): void {
  const name = current.name ?? "";
  if (wanted.uid && wanted.uid !== current.uid)
    throw conflict(
      group,
      plural,
      name,
      `Precondition failed: UID in precondition: ${wanted.uid}, UID in object meta: ${current.uid ?? ""}`,
    );
  if (wanted.resourceVersion && wanted.resourceVersion !== current.resourceVersion)
    throw conflict(group, plural, name, staleVersion);
}

/** Deletions use a different message for a resourceVersion mismatch. */
export function checkDeletePreconditions(
  definition: ResourceDefinition,
  current: ObjectMeta,
  wanted: { readonly uid?: string; readonly resourceVersion?: string } = {},
): void {
  checkPreconditions(definition, current, { uid: wanted.uid });
  if (wanted.resourceVersion && wanted.resourceVersion !== current.resourceVersion)
    throw conflict(
      definition.group,
      definition.plural,
      current.name ?? "",
      `Precondition failed: ResourceVersion in precondition: ${wanted.resourceVersion}, ResourceVersion in object meta: ${current.resourceVersion ?? ""}`,
    );
}

/** Copies server-managed fields that an update omits from the old object. */
export function carriedOver(object: JsonObject, old: JsonObject): JsonObject {
  const before = metaOf(old);
  const now = metaOf(object);
  return withMeta(object, {
    uid: now.uid || before.uid,
    creationTimestamp: now.creationTimestamp || before.creationTimestamp,
    deletionTimestamp: now.deletionTimestamp || before.deletionTimestamp,
    deletionGracePeriodSeconds: now.deletionGracePeriodSeconds ?? before.deletionGracePeriodSeconds,
    generation: before.generation,
    resourceVersion: before.resourceVersion,
  });
}

const immutable = [
  "name",
  "namespace",
  "uid",
  "creationTimestamp",
  "deletionTimestamp",
  "deletionGracePeriodSeconds",
] as const;

/** Validates metadata changes (apimachinery `ValidateObjectMetaUpdate`). */
export function metadataUpdateErrors(object: JsonObject, old: JsonObject): FieldError[] {
  const before = metaOf(old);
  const now = metaOf(object);
  const errors = immutable
    .filter((member) => now[member] !== before[member])
    .map((member) => invalid(`metadata.${member}`, now[member], "field is immutable"));
  const added = (now.finalizers ?? []).filter((each) => !before.finalizers?.includes(each));
  if (before.deletionTimestamp && added.length > 0)
    errors.push(
      forbidden(
        "metadata.finalizers",
        `no new finalizers can be added if the object is being deleted, found new finalizers []string{${added.map((each) => JSON.stringify(each)).join(", ")}}`,
      ),
    );
  return errors;
}

/**
 * Marks the object for deletion in `seconds`. Returns it unchanged if it already has an equal or shorter grace period.
 */
export function markedForDeletion(object: JsonObject, seconds: number, now: number): JsonObject {
  const { deletionTimestamp, deletionGracePeriodSeconds = 0, generation } = metaOf(object);
  if (deletionTimestamp && deletionGracePeriodSeconds <= seconds) return object;
  return withMeta(object, {
    deletionTimestamp: timeText(now + seconds * 1000),
    deletionGracePeriodSeconds: seconds,
    ...(generation !== undefined && !deletionTimestamp && { generation: generation + 1 }),
  });
}
