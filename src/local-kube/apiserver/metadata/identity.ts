/** Checks that a request body matches its URL. */
import { invalid } from "#api/meta/field.ts";
import { isJsonObject, type JsonObject, stringifyJson } from "#api/meta/json.ts";
import { apiVersionOf } from "#api/meta/object.ts";
import { badRequest, invalidObject } from "#api/meta/status.ts";
import type { ResourceDefinition } from "../resource-definition.ts";
import { asText, withMember } from "../resources/object-fields.ts";
import { shapedMetadata } from "./shape.ts";

type Described = Pick<ResourceDefinition, "group" | "version" | "kind" | "namespaced"> & { readonly custom?: boolean };

export interface Address {
  readonly namespace?: string;
  /** Absent for a creation. */
  readonly name?: string;
}

/**
 * Fills in apiVersion, kind, namespace and, if present, name from the URL. Throws BadRequest on a mismatch or if
 * metadata is not an object, and Invalid for a wrong kind in an update.
 */
export function identified(definition: Described, body: JsonObject, address: Address): JsonObject {
  const apiVersion = apiVersionOf(definition);
  const { kind } = definition;
  if (definition.custom) checkNamed(body, kind, apiVersion);
  if (body.apiVersion !== undefined && body.apiVersion !== "" && body.apiVersion !== apiVersion)
    throw badRequest(
      `the API version in the data (${asText(body.apiVersion)}) does not match the expected API version (${apiVersion})`,
    );
  if (body.kind !== undefined && body.kind !== "" && body.kind !== kind) {
    if (definition.custom && address.name !== undefined)
      throw invalidObject(definition.group, asText(body.kind), address.name, [
        invalid("kind", body.kind, `must be ${kind}`),
      ]);
    throw badRequest(
      `${asText(body.kind)} in version ${JSON.stringify(definition.version)} cannot be handled as a ${kind}: the kind must be ${kind}`,
    );
  }
  if (body.metadata !== undefined && body.metadata !== null && !isJsonObject(body.metadata))
    throw badRequest("the object provided is unrecognized: metadata must be an object");
  const metadata = withAddress(definition, shapedMetadata(definition, (body.metadata ?? {}) as JsonObject), address);
  const head = { apiVersion, kind, metadata };
  // These three come first, wherever the body has them.
  return { ...head, ...body, ...head };
}

/** A custom resource must state its own kind. */
function checkNamed(body: JsonObject, kind: string, expected: string): void {
  if (!body.kind)
    throw badRequest(
      `the object provided is unrecognized (must be of type ${kind}): Object 'Kind' is missing in '${stringifyJson(body)}'`,
    );
  if (!body.apiVersion)
    throw badRequest(`the API version in the data () does not match the expected API version (${expected})`);
}

function withAddress(definition: Described, metadata: JsonObject, address: Address): JsonObject {
  const kept = withMember(withMember(metadata, "managedFields", undefined), "selfLink", undefined);
  const namespace = definition.namespaced ? address.namespace : undefined;
  if (kept.namespace && kept.namespace !== namespace)
    throw badRequest("the namespace of the provided object does not match the namespace sent on the request");
  if (address.name !== undefined && kept.name && kept.name !== address.name)
    throw badRequest(
      `the name of the object (${asText(kept.name)}) does not match the name on the URL (${address.name})`,
    );
  return withMember(withMember(kept, "name", address.name ?? kept.name), "namespace", namespace || undefined);
}
