/**
 * Kubernetes records who wrote each field in `metadata.managedFields`, which is much of the cost of an update. If admission clears the
 * records of a new object, the API server keeps none for it until its first server-side apply.
 */
import { GROUP, VERSION } from "#api/agones/constants.ts";
import type { AdmissionPlugin, AdmissionRequest, AdmissionResponse } from "#api/meta/admission.ts";
import { isJsonObject, type JsonObject, type JsonValue } from "#api/meta/json.ts";

/** Clears the records of a new object that a Fleet, GameServerSet or GameServer controls. Those of an apply are still needed. */
export function clearingPatch({ operation, object }: AdmissionRequest): NonNullable<AdmissionResponse["patch"]> {
  const metadata = isJsonObject(object?.metadata) ? object.metadata : {};
  const records = objectsOf(metadata.managedFields);
  const isOwn = objectsOf(metadata.ownerReferences).some(
    ({ controller, apiVersion }) => controller && apiVersion === `${GROUP}/${VERSION}`,
  );
  const clears =
    operation === "CREATE" && isOwn && records.length > 0 && records.every((each) => each.operation === "Update");
  return clears ? [{ op: "remove", path: "/metadata/managedFields" }] : [];
}

const objectsOf = (list: JsonValue | undefined): readonly JsonObject[] =>
  Array.isArray(list) ? list.filter(isJsonObject) : [];

/** Game Pods have a webhook of their own, so that its failure does not stop them. */
export const podFieldTracking: AdmissionPlugin = {
  name: "managed-fields",
  mutate: {
    rules: [{ group: "", resource: "pods", operations: ["CREATE"] }],
    admit: (request) => ({ allowed: true, patch: clearingPatch(request) }),
  },
};
