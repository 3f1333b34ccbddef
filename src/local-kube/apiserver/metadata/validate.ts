/** Validation of metadata's content (apimachinery `ValidateObjectMeta`), with Kubernetes' paths and texts. */

import { child, type FieldError, forbidden, invalid, required } from "#api/meta/field.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { isLabelValue, isQualifiedName } from "#api/meta/names.ts";
import { ANNOTATIONS_MAX_BYTES, entriesBytes, type ObjectMeta, type OwnerReference } from "#api/meta/object.ts";
import type { ResourceDefinition } from "../resource-definition.ts";
import { metaOf } from "../resources/object-fields.ts";
import type { ResourceRules } from "../resources/served-resource.ts";

/** Skips values shared with `old`, which were validated when it was stored. */
export function metadataErrors(
  { namespaced }: ResourceDefinition,
  { nameErrors }: Pick<ResourceRules, "nameErrors">,
  object: JsonObject,
  old: JsonObject = {},
): FieldError[] {
  const meta = metaOf(object);
  const before = metaOf(old);
  if (meta === before) return [];
  const { labels, annotations, ownerReferences: owners, finalizers } = meta;
  return [
    ...nameAndPlaceErrors(meta, namespaced, nameErrors),
    ...(labels && labels !== before.labels ? labelErrors("metadata.labels", labels) : []),
    ...(annotations && annotations !== before.annotations ? annotationErrors(annotations) : []),
    ...(owners && owners !== before.ownerReferences ? ownerErrors(owners) : []),
    ...(finalizers && finalizers !== before.finalizers ? finalizerErrors(finalizers) : []),
  ];
}

function nameAndPlaceErrors(
  { name, generateName, namespace }: ObjectMeta,
  namespaced: boolean,
  nameErrors: ResourceRules["nameErrors"],
): FieldError[] {
  const errors: FieldError[] = [];
  if (generateName)
    // A trailing dash is valid, because a suffix will be appended.
    for (const why of nameErrors(`${generateName.replace(/-$/, "")}${generateName.endsWith("-") ? "a" : ""}`))
      errors.push(invalid("metadata.generateName", generateName, why));
  if (name) for (const why of nameErrors(name)) errors.push(invalid("metadata.name", name, why));
  else errors.push(required("metadata.name", "name or generateName is required"));
  if (namespaced && !namespace) errors.push(required("metadata.namespace", ""));
  if (!namespaced && namespace) errors.push(forbidden("metadata.namespace", "not allowed on this type"));
  return errors;
}

/** Also for label maps elsewhere than in metadata. */
export function labelErrors(path: string, labels: Readonly<Record<string, string>>): FieldError[] {
  return Object.entries(labels).flatMap(([name, value]) => [
    ...isQualifiedName(name).map((why) => invalid(path, name, why)),
    ...isLabelValue(value).map((why) => invalid(path, value, why)),
  ]);
}

function annotationErrors(annotations: Readonly<Record<string, string>>): FieldError[] {
  const errors = Object.keys(annotations).flatMap((name) =>
    isQualifiedName(name.toLowerCase()).map((why) => invalid("metadata.annotations", name, why)),
  );
  if (entriesBytes(annotations) > ANNOTATIONS_MAX_BYTES)
    errors.push({
      field: "metadata.annotations",
      reason: "FieldValueTooLong",
      body: `Too long: may not be more than ${ANNOTATIONS_MAX_BYTES} bytes`,
    });
  return errors;
}

function ownerErrors(references: readonly OwnerReference[]): FieldError[] {
  const path = "metadata.ownerReferences";
  const errors = references.flatMap((reference) =>
    (["apiVersion", "kind", "name", "uid"] as const)
      .filter((member) => !reference[member])
      .map((member) =>
        invalid(child(path, member), "", member === "apiVersion" ? "version must not be empty" : "must not be empty"),
      ),
  );
  const controllers = references.filter(({ controller }) => controller === true);
  if (controllers.length > 1)
    errors.push(
      invalid(
        path,
        references,
        `Only one reference can have Controller set to true. Found "true" in references for ${controllers[0]?.name} and ${controllers[1]?.name}`,
      ),
    );
  return errors;
}

function finalizerErrors(finalizers: readonly string[]): FieldError[] {
  const path = "metadata.finalizers";
  const errors = finalizers.flatMap((name) => isQualifiedName(name).map((why) => invalid(path, name, why)));
  if (finalizers.includes("orphan") && finalizers.includes("foregroundDeletion"))
    errors.push(invalid(path, finalizers, "finalizer orphan and foregroundDeletion cannot be both set"));
  return errors;
}
