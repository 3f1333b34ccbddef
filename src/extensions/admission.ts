/**
 * Defaulting and validation of the Agones kinds and their Pods. The embedded API server calls it
 * in process, and Kubernetes calls it through webhooks.
 */

import { CloudProductError } from "#api/agones/cloud-product/cloud-product.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import type { AdmissionPlugin, AdmissionRequest, AdmissionResponse, AdmissionRule } from "#api/meta/admission.ts";
import type { FieldError } from "#api/meta/field.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { diffJson } from "#api/meta/patch/json-diff.ts";
import { invalidObject, statusError } from "#api/meta/status.ts";
import { DecodeError } from "./admission-decode.ts";
import { type AgonesAdmissionOptions, createKinds, type KindAdmission, kindKey } from "./admission-kinds.ts";
import { clearingPatch } from "./field-tracking.ts";
import { lacksReplicas, shrinksByManifest, withAutoscalerWarning, withReplicas } from "./fleet-replicas.ts";
import { withStoredState } from "./replaced-servers.ts";
import { newStopCommandErrors } from "./stop-commands.ts";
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
      admit: (request) => {
        const response = validate(request, kindOf(request));
        return response.allowed && shrinksByManifest(request)
          ? withAutoscalerWarning(response, request, options.client)
          : response;
      },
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
  const { object, oldObject, operation, subResource } = request;
  if (!object || !kind) return allowed;
  try {
    const { object: typed, warnings } = restoreFields(request, object);
    const restored = oldObject && kind.resource === GAMESERVERS.plural ? withStoredState(typed, oldObject) : typed;
    const getsDefaults = !subResource && kind.mutated.includes(operation);
    const read = getsDefaults ? kind.read(restored) : undefined;
    const errors = read ? newStopCommandErrors(request, read) : [];
    if (errors.length > 0) return denied(request, object, errors);
    const completed = read ? kind.complete(read, operation, request) : restored;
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
  try {
    const errors = operation === "UPDATE" ? kind.updateErrors(object, oldObject ?? {}) : kind.createErrors(object);
    return errors.length === 0 ? withWarnings(kind.warnings?.(object) ?? []) : denied(request, object, errors);
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error;
    return internalError(request, object, error.message);
  }
}

function denied(request: AdmissionRequest, object: JsonObject, errors: readonly FieldError[]): AdmissionResponse {
  const { group, kind } = request.kind;
  return { allowed: false, status: invalidObject(group, kind, nameOf(request, object), errors).status };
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
