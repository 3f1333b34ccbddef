/** Rejects, warns about or ignores unknown and duplicate fields, according to `fieldValidation`. */
import { type FieldError, invalid } from "#api/meta/field.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { badRequest, invalidObject, type StatusError } from "#api/meta/status.ts";
import type { FieldValidation } from "../request/options.ts";
import type { ResourceDefinition } from "../resource-definition.ts";

export interface FieldPolicy {
  readonly validation: FieldValidation;
  readonly warnings: Set<string>;
  /** The original patch, if any, to quote in the error. */
  readonly patch?: { readonly name: string; readonly text: () => string };
}

/** Drops fields that are not in the schema. In Strict mode, throws if there are any. */
export function pruned(
  definition: ResourceDefinition,
  object: JsonObject,
  policy: FieldPolicy,
  duplicates: readonly string[] = [],
): JsonObject {
  const result = definition.schema.prune(object);
  const errors = [
    ...duplicates.map((path) => `duplicate field ${JSON.stringify(path)}`),
    ...result.unknown.map((path) => `unknown field ${JSON.stringify(path)}`),
  ];
  if (errors.length > 0 && policy.validation === "Strict") throw strictError(definition, errors, policy);
  if (policy.validation === "Warn") for (const error of errors) policy.warnings.add(error);
  return result.object;
}

/**
 * Kubernetes fails to decode a built-in object that has a value of the wrong type. Returns that error, if it applies.
 */
export function undecodable(
  { custom, kind, version }: ResourceDefinition,
  errors: readonly FieldError[],
): StatusError | undefined {
  const error = custom ? undefined : errors.find(({ reason }) => reason === "FieldValueTypeInvalid");
  return (
    error && badRequest(`${kind} in version "${version}" cannot be handled as a ${kind}: ${error.field}: ${error.body}`)
  );
}

function strictError({ group, version, kind }: ResourceDefinition, errors: readonly string[], { patch }: FieldPolicy) {
  const why = `strict decoding error: ${errors.join(", ")}`;
  return patch
    ? invalidObject(group, kind, patch.name, [invalid("patch", patch.text(), why)])
    : badRequest(`${kind} in version ${JSON.stringify(version)} cannot be handled as a ${kind}: ${why}`);
}
