/** Decodes an object for admission: checks it against its type and canonicalizes its quantities. */
import type { TSchema } from "typebox";
import { TemplateMetadata } from "#api/agones/gameserver/gameserver.ts";
import { withTemplates } from "#api/agones/schema/structural-schema.ts";
import { typeError } from "#api/agones/schema/type-error.ts";
import { canonicalQuantities } from "#api/core/quantities.ts";
import { isJsonObject, type JsonObject } from "#api/meta/json.ts";

/** The object does not fit its type. */
export class DecodeError extends Error {
  override readonly name = "DecodeError";
  readonly code = "DecodeError";
  /** The object with canonical quantities. The schema takes only strings for them, and would report a valid number too. */
  readonly object: JsonObject | undefined;

  constructor(message: string, options?: ErrorOptions & { readonly object?: JsonObject }) {
    super(message, options);
    this.object = options?.object;
  }
}

/** Returns the object with canonical quantities. Throws `DecodeError`, whose message starts with `prefix`. */
export type Reader = (json: JsonObject, prefix?: string) => JsonObject;

/**
 * Call once per kind, because the schemas are large.
 * @param status omitted for kinds with a status subresource, whose status the API server drops from these writes
 * @param podTemplate the path of the Pod template, if any
 * @param required fields that must be present in addition to the metadata
 */
export function createReader(
  spec: TSchema,
  status: TSchema | undefined,
  podTemplate?: readonly string[],
  required: readonly string[] = [],
): Reader {
  const outline = {
    type: "object",
    required: ["metadata", ...required],
    properties: { metadata: TemplateMetadata, spec, ...(status && { status }) },
  } as unknown as JsonObject;
  let schema: JsonObject | undefined;
  return (json, prefix = "") => {
    schema ??= withTemplates(outline);
    const read = podTemplate ? changedAt(json, podTemplate, canonicalQuantities) : json;
    const fault = typeError(schema, read);
    if (fault !== undefined) throw new DecodeError(`${prefix}${fault}`, { object: read });
    return read;
  };
}

/** Transforms the object at the path, if it exists. Returns the original if nothing changed. */
function changedAt(
  object: JsonObject,
  [name, ...rest]: readonly string[],
  change: (object: JsonObject) => JsonObject,
): JsonObject {
  if (name === undefined) return change(object);
  const before = object[name];
  if (!isJsonObject(before)) return object;
  const after = changedAt(before, rest, change);
  return after === before ? object : { ...object, [name]: after };
}
