/** apps/v1 ControllerRevision: an immutable snapshot, of which only the number and the metadata can change. */
import { deepEqual } from "#api/meta/equality.ts";
import { type FieldError, invalid, required } from "#api/meta/field.ts";
import { isJsonObject, type JsonObject } from "#api/meta/json.ts";
import { withDefaults } from "../resources/object-fields.ts";
import type { ResourceRules } from "../resources/served-resource.ts";
import { builtinRules } from "./rule-defaults.ts";

export const controllerRevisionRules: ResourceRules = {
  ...builtinRules,
  defaults: (object) => withDefaults(object, { revision: 0 }),
  validate: (object, old) => [
    ...(Number(object.revision) < 0
      ? [invalid("revision", object.revision, "must be greater than or equal to 0")]
      : []),
    ...dataErrors(object, old),
  ],
};

function dataErrors({ data }: JsonObject, old: JsonObject | undefined): FieldError[] {
  if (old) return deepEqual(data, old.data) ? [] : [invalid("data", data, "field is immutable")];
  if (data === undefined || data === null) return [required("data", "data is mandatory")];
  return isJsonObject(data) ? [] : [required("data", "data must be a valid JSON object")];
}
