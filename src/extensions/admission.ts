/**
 * Defaulting and validation of the Agones kinds and their Pods. The embedded API server calls it
 * in process, and Kubernetes calls it through webhooks.
 */
import { CloudProductError } from "#api/agones/cloud-product/cloud-product.ts";
import type { AdmissionPlugin, AdmissionRequest, AdmissionResponse, AdmissionRule } from "#api/meta/admission.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { diffJson } from "#api/meta/patch/json-diff.ts";
import { invalidObject, statusError } from "#api/meta/status.ts";
import { DecodeError } from "./admission-decode.ts";
import { type AgonesAdmissionOptions, createKinds, type KindAdmission, kindKey } from "./admission-kinds.ts";
import { clearingPatch } from "./field-tracking.ts";
import { lacksReplicas, withReplicas } from "./fleet-replicas.ts";
import { restoreFields, typedUpdateRules } from "./typed-updates.ts";

export type { AgonesAdmissionOptions } from "./admission-kinds.ts";

const allowed: AdmissionResponse = { allowed: true };

/** Creates the admission plugin and compiles its schemas. Kinds and operations outside its rules are allowed. */
export function agonesAdmission(options: AgonesAdmissionOptions): AdmissionPlugin {
  const kinds = createKinds(options);
  const kindOf = ({ kind }: AdmissionRequest) => kinds.get(kindKey(kind));
  const rules = (when: "mutated" | "validated"): AdmissionRule[] =>
    [...kinds.values()].flatMap(({ group, resource, [when]: operations }) =>
      operations.length > 0 ? [{ group, resource, operations }] : [],
    );
  const typedUpdates = [...kinds.values()].flatMap(({ group, resource, mutated }) =>
    typedUpdateRules(group, resource, mutated.includes("UPDATE")),
  );
  return {
    name: "agones",
    mutate: {
      webhook: "mutations.agones.dev",
      rules: [...rules("mutated"), ...typedUpdates],
      admit: (request) => {
        const response = mutate(request, kindOf(request), options);
        return response.allowed && lacksReplicas(request) ? withReplicas(response, request, options.client) : response;
      },
    },
    validate: {
      webhook: "validations.agones.dev",
      rules: rules("validated"),
      admit: (request) => validate(request, kindOf(request)),
    },
  };
}

/**
 * Restores what a typed update dropped, applies defaults and canonicalizes quantities. An undecodable object gets no defaults, but passes:
 * schema validation gives better errors.
 */
function mutate(
  request: AdmissionRequest,
  kind: KindAdmission | undefined,
  { clearManagedFields = true }: AgonesAdmissionOptions,
): AdmissionResponse {
  const { object, operation, subResource } = request;
  if (!object || !kind) return allowed;
  try {
    const { object: restored, warnings } = restoreFields(request, object);
    const getsDefaults = !subResource && kind.mutated.includes(operation);
    const completed = getsDefaults ? kind.complete(kind.read(restored), operation, request) : restored;
    const patch = [...diffJson(object, completed), ...(clearManagedFields ? clearingPatch(request) : [])];
    return patch.length === 0 ? allowed : { ...withWarnings(warnings), patch };
  } catch (error) {
    if (error instanceof DecodeError) {
      const patch = diffJson(object, error.object ?? object);
      return patch.length === 0 ? allowed : { ...allowed, patch };
    }
    if (error instanceof CloudProductError) return internalError(request, object, error.message);
    throw error;
  }
}

/**
 * Denies an invalid object with 422 and all its errors, and warns about likely mistakes. An object that passes its
 * schema but cannot be decoded gets an internal error.
 */
function validate(request: AdmissionRequest, kind: KindAdmission | undefined): AdmissionResponse {
  const { object, oldObject, operation } = request;
  if (!object || !kind?.validated.includes(operation)) return allowed;
  const { group, kind: name } = request.kind;
  try {
    const errors = operation === "UPDATE" ? kind.updateErrors(object, oldObject ?? {}) : kind.createErrors(object);
    if (errors.length === 0) return withWarnings(kind.warnings?.(object) ?? []);
    return { allowed: false, status: invalidObject(group, name, nameOf(request, object), errors).status };
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error;
    return internalError(request, object, error.message);
  }
}

const withWarnings = (warnings: readonly string[]): AdmissionResponse =>
  warnings.length === 0 ? allowed : { allowed: true, warnings };

function internalError(request: AdmissionRequest, object: JsonObject, message: string): AdmissionResponse {
  const { group, kind } = request.kind;
  const causes = [{ reason: "InternalError", message }];
  const details = { name: nameOf(request, object), group, kind, causes };
  return { allowed: false, status: statusError("InternalError", message, details).status };
}

/** Empty if the API server has not generated the name yet. */
function nameOf({ name }: AdmissionRequest, object: JsonObject): string {
  const metadata = object.metadata as { readonly name?: string } | undefined;
  return metadata?.name || name || "";
}
