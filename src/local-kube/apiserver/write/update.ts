/** The update path shared by PUT, all PATCH types and writable subresources. */

import { deepEqual } from "#api/meta/equality.ts";
import { invalid } from "#api/meta/field.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { invalidObject, notFound } from "#api/meta/status.ts";
import type { Mutation, StoredObject } from "../../store/objects.ts";
import { clearsManagedFields, managedFieldsOf, trackUpdate, withManagedFields } from "../apply/managed-fields.ts";
import { identified } from "../metadata/identity.ts";
import { carriedOver, checkPreconditions, metadataUpdateErrors } from "../metadata/lifecycle.ts";
import { metadataErrors } from "../metadata/validate.ts";
import type { WriteOptions } from "../request/options.ts";
import type { ResourceDefinition } from "../resource-definition.ts";
import { metaOf, withMember, withMeta } from "../resources/object-fields.ts";
import { keyOf, type ServedResource, shown } from "../resources/served-resource.ts";
import type { AdmissionSubject } from "./admission.ts";
import { type Addressed, fieldWriter, type Requester, type Writing, type Written } from "./context.ts";
import { type FieldPolicy, pruned, undecodable } from "./field-validation.ts";
import { settledBy, withSchemaDefaults, writtenFrom } from "./shape.ts";
import { andThen, type MaybePromise, transact } from "./transact.ts";

/** Which part of an object a request may change, where status is a subresource. Admission sees `main` and `status`. */
export type Half = "main" | "scale" | "status" | "finalize";

export interface Update extends Addressed, Requester {
  readonly half: Half;
  readonly options: WriteOptions;
  /** Computes the desired object from the current one. Called again after a concurrent change. */
  readonly propose: (current: JsonObject) => JsonObject;
  readonly policy: FieldPolicy;
  readonly duplicates?: readonly string[];
  /** The client sent the whole object (PUT), so it is expected to include a resourceVersion. */
  readonly whole: boolean;
  /** `propose` computes `managedFields` itself. */
  readonly isApply?: true;
}

/** Updates the requested object. Throws `StatusError` if the request is rejected. */
export async function updateObject(writing: Writing, update: Update): Promise<Written> {
  const { resource, namespace, name } = update;
  const key = keyOf(namespace, name);
  const plan = (current: StoredObject | undefined, goes?: OnRemoved) => planUpdate(writing, update, current, goes);
  if (update.options.dryRun) {
    const current = writing.objects.get(resource.collection, key);
    const mutation = await plan(current);
    const before = current as StoredObject;
    const stored = mutation === undefined || mutation === "delete" ? before.object : mutation;
    return { object: shown(resource, stored), created: false };
  }
  let last: JsonObject | undefined;
  const { stored, previous } = await transact(writing.objects, resource.collection, key, (current) =>
    plan(current, (object) => {
      last = object;
    }),
  );
  if (!stored && last) return { object: last, created: false };
  return writtenFrom(resource, (stored ?? previous) as StoredObject, false);
}

/** Receives the object's final state if this update removes it. */
type OnRemoved = (object: JsonObject) => void;

function planUpdate(
  writing: Writing,
  update: Update,
  current: StoredObject | undefined,
  goes?: OnRemoved,
): MaybePromise<Mutation> {
  const { resource, namespace, name } = update;
  const { definition } = resource;
  if (!current) throw notFound(definition.group, definition.plural, name);
  const old = shown(resource, current.object);
  const proposed = update.propose(old);
  const body = identified(definition, proposed, { namespace, name });
  const clean = withSchemaDefaults(resource, pruned(definition, body, update.policy, update.duplicates));
  checkVersion(update, metaOf(clean), old);
  const sent = carriedOver(clean, old);
  const allowed = half(resource, update.half, sent, old);
  const clears = update.half === "main" && clearsManagedFields(proposed);
  const wanted = update.isApply
    ? withManagedFields(allowed, managedFieldsOf(proposed))
    : clears
      ? withManagedFields(allowed, [])
      : trackUpdate(old, allowed, fieldWriter(writing, update, "Update"));
  if (update.half === "scale" || update.half === "finalize") return finish(writing, update, wanted, old, goes);

  // As in Kubernetes, mutating admission also sees the half that the request cannot change.
  const object = withManagedFields(sent, managedFieldsOf(wanted));
  const subject: AdmissionSubject = {
    resource,
    ...(update.half === "status" && { subresource: update.half }),
    operation: "UPDATE",
    namespace,
    name,
    object,
    old,
    user: update.user,
    dryRun: update.options.dryRun,
    fieldManager: update.options.fieldManager,
    warnings: update.warnings,
  };
  return andThen(writing.admission.mutate(subject), (mutated) => {
    const settled =
      mutated === object
        ? wanted
        : withManagedFields(
            half(resource, update.half, settledBy(resource, object, mutated), old),
            managedFieldsOf(mutated),
          );
    return andThen(finish(writing, update, settled, old, goes), (mutation) =>
      mutation === undefined
        ? undefined
        : andThen(writing.admission.validate({ ...subject, object: settled }), () => mutation),
    );
  });
}

/** In a patch, a different UID is a change to an immutable field rather than a failed precondition. */
function checkVersion(update: Update, meta: ReturnType<typeof metaOf>, old: JsonObject): void {
  const { resource, name, whole, half: which } = update;
  const { definition, rules } = resource;
  const current = metaOf(old);
  if (whole || which === "scale") checkPreconditions(definition, current, { uid: meta.uid });
  if (whole && !meta.resourceVersion && !rules.unconditionalUpdate)
    throw invalidObject(definition.group, definition.plural, name, [
      invalid("metadata.resourceVersion", 0, "must be specified for an update"),
    ]);
  checkPreconditions(definition, current, { resourceVersion: meta.resourceVersion });
}

/** Restores the part of the proposed object that this request may not change. */
function half(resource: ServedResource, which: Half, proposed: JsonObject, old: JsonObject): JsonObject {
  if (which === "status") return withMember(old, "status", proposed.status);
  if (which === "finalize") {
    const finalizers = (proposed.spec as JsonObject | undefined)?.finalizers;
    return { ...old, spec: withMember((old.spec ?? {}) as JsonObject, "finalizers", finalizers) };
  }
  return resource.definition.subresources.status ? withMember(proposed, "status", old.status) : proposed;
}

/** The steps after mutation: fill in remaining fields, detect a no-op, validate, and complete a pending deletion. */
function finish(
  writing: Writing,
  update: Update,
  wanted: JsonObject,
  old: JsonObject,
  goes: OnRemoved | undefined,
): Mutation {
  const { resource, name, half: which } = update;
  const { definition, rules } = resource;
  const now = writing.clock.now();
  const spec = which === "main" || which === "scale";
  const prepared = spec && rules.prepareUpdate ? rules.prepareUpdate(wanted, old, now) : wanted;
  if (deepEqual(prepared, old)) return undefined;
  const wrong = schemaErrors(definition, which, prepared, old);
  const errors = [
    ...metadataErrors(definition, rules, prepared, old),
    ...metadataUpdateErrors(prepared, old),
    ...wrong,
    ...(rules.validate?.(prepared, old) ?? []),
  ];
  if (errors.length > 0)
    throw (
      (update.whole ? undecodable(definition, wrong) : undefined) ??
      invalidObject(definition.group, definition.kind, name, errors)
    );
  for (const warning of rules.warnings?.(prepared) ?? []) update.warnings.add(warning);
  if (isRemovable(resource, prepared)) {
    goes?.(prepared);
    return "delete";
  }
  const object =
    rules.hasGeneration && spec && contentDiffers(resource, prepared, old)
      ? withMeta(prepared, { generation: (metaOf(old).generation ?? 0) + 1 })
      : prepared;
  return resource.view ? resource.view.write(object) : object;
}

function schemaErrors({ schema, custom }: ResourceDefinition, which: Half, object: JsonObject, old: JsonObject) {
  return custom && which === "status" ? schema.validateStatus(object, old) : schema.validate(object, old);
}

/** True if the object is being deleted and no finalizer, grace period or other rule blocks its removal. */
export function isRemovable({ rules }: ServedResource, object: JsonObject): boolean {
  const { deletionTimestamp, deletionGracePeriodSeconds, finalizers = [] } = metaOf(object);
  return Boolean(deletionTimestamp) && !deletionGracePeriodSeconds && finalizers.length === 0 && !rules.holds?.(object);
}

/** True when something outside metadata (and outside status, where that is a subresource) differs. */
function contentDiffers({ definition }: ServedResource, a: JsonObject, b: JsonObject): boolean {
  const differs = (member: string): boolean =>
    member !== "metadata" &&
    !(member === "status" && definition.subresources.status) &&
    !deepEqual(a[member], b[member]);
  return Object.keys({ ...a, ...b }).some(differs);
}
