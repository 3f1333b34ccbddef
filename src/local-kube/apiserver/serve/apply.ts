/** PATCH with `application/apply-patch+yaml`: creates the object or merges a configuration into it. */
import type { ApiResponse } from "#api/meta/exchange.ts";
import { invalid, required } from "#api/meta/field.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { badRequest, conflict, invalidObject, isAlreadyExists, isNotFound } from "#api/meta/status.ts";
import { applyConfiguration } from "../apply/apply-configuration.ts";
import { managedFieldsOf } from "../apply/managed-fields.ts";
import { identified } from "../metadata/identity.ts";
import { objectBody } from "../request/body.ts";
import { booleanParameter, writeOptions } from "../request/options.ts";
import { metaOf, withMember, withMeta } from "../resources/object-fields.ts";
import { fieldWriter, MAX_MANAGER_CHARS, type Written } from "../write/context.ts";
import { createObject } from "../write/create.ts";
import { type FieldPolicy, pruned } from "../write/field-validation.ts";
import { applyBody } from "../write/patch.ts";
import { type Half, updateObject } from "../write/update.ts";
import { type ResourceRequest, renderingOf, requesterOf, type ServerContext, writeResponse } from "./server-context.ts";

export async function serveApply(context: ServerContext, target: ResourceRequest, half: Half): Promise<ApiResponse> {
  const { request, path, resource, warnings } = target;
  const { namespace, name = "" } = path;
  checkManager(request.query.get("fieldManager"));
  const options = writeOptions(request.query, "PatchOptions");
  const rendering = renderingOf(request, context.clock.now());
  const policy: FieldPolicy = { validation: options.fieldValidation, warnings };
  const configuration = configurationOf(target, half, policy);
  const write = { ...requesterOf(target), resource, namespace, name, options, half };
  const force = booleanParameter(request.query, "force");
  const propose = (live: JsonObject): JsonObject =>
    applyConfiguration(live, configuration, fieldWriter(context, write, "Apply"), force);
  const update = (): Promise<Written> =>
    updateObject(context, { ...write, propose, policy, whole: false, isApply: true });
  const create = (): Promise<Written> => {
    const { uid } = metaOf(configuration);
    const { group, plural } = resource.definition;
    if (uid)
      throw conflict(
        group,
        plural,
        name,
        `uid mismatch: the provided object specified UID ${uid}, and no existing object was found`,
      );
    const body = withMeta(propose({}), { resourceVersion: undefined });
    return createObject(context, { ...write, body, duplicates: [], managedFields: managedFieldsOf(body) });
  };
  const written = await update()
    .catch((error: unknown) => (half === "main" && isNotFound(error) ? create() : Promise.reject(error)))
    // Another request created the object in between.
    .catch((error: unknown) => (isAlreadyExists(error) ? update() : Promise.reject(error)));
  return writeResponse(resource, written, rendering, warnings);
}

function checkManager(manager: string | null): void {
  if (manager && manager.length <= MAX_MANAGER_CHARS) return;
  throw invalidObject("meta.k8s.io", "PatchOptions", "", [
    manager
      ? invalid("fieldManager", manager, `must be at most ${MAX_MANAGER_CHARS} characters`)
      : required("fieldManager", "is required for apply patch"),
  ]);
}

/** The request body, reduced to the part that this endpoint may change. */
function configurationOf({ request, path, resource }: ResourceRequest, half: Half, policy: FieldPolicy): JsonObject {
  const { definition } = resource;
  const decoded = applyBody(request, policy.validation !== "Ignore");
  const body = objectBody(decoded);
  if (!body.apiVersion || !body.kind) throw badRequest("an applied configuration must have apiVersion and kind");
  if (managedFieldsOf(body).length > 0) throw badRequest("metadata.managedFields must be nil");
  const known = pruned(definition, identified(definition, body, path), policy, decoded.duplicates);
  const configuration = withMeta(known, { creationTimestamp: undefined });
  if (half === "main")
    return definition.subresources.status ? withMember(configuration, "status", undefined) : configuration;
  return withMeta({ status: configuration.status }, { resourceVersion: metaOf(configuration).resourceVersion });
}
