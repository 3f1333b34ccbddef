/**
 * Kubernetes records who wrote each field in `metadata.managedFields`, which is much of the cost of an update. If admission clears the
 * records of a new object, the API server keeps none for it until its first server-side apply.
 */
import { GROUP, VERSION } from "#api/agones/constants.ts";
import type { FieldPath } from "#api/definitions/stadion-fields.ts";
import type { AdmissionPlugin, AdmissionRequest, AdmissionResponse } from "#api/meta/admission.ts";
import { asObject, type JsonObject, type JsonValue, objectsOf, valueAt } from "#api/meta/json.ts";

/** Clears the records of a new object that a Fleet, GameServerSet or GameServer controls. Those of an apply are still needed. */
export function clearingPatch({ operation, object }: AdmissionRequest): NonNullable<AdmissionResponse["patch"]> {
  const metadata = asObject(object?.metadata);
  const records = objectsOf(metadata.managedFields);
  const isOwn = objectsOf(metadata.ownerReferences).some(
    ({ controller, apiVersion }) => controller && apiVersion === `${GROUP}/${VERSION}`,
  );
  const clears =
    operation === "CREATE" && isOwn && records.length > 0 && records.every((each) => each.operation === "Update");
  return clears ? [{ op: "remove", path: "/metadata/managedFields" }] : [];
}

/** Game Pods have a webhook of their own, so that its failure does not stop them. */
export const podFieldTracking: AdmissionPlugin = {
  name: "managed-fields",
  mutate: {
    rules: [{ group: "", resource: "pods", operations: ["CREATE"] }],
    admit: (request) => ({ allowed: true, patch: clearingPatch(request) }),
  },
};

/**
 * Gives the fields at `paths` the owners that they have in `old`. The API server assigns owners before admission, so a
 * restored field would have none, and no server-side apply could remove it.
 */
export function withOwnersOf(old: JsonObject, paths: readonly FieldPath[], object: JsonObject): JsonObject {
  const [before, after] = [recordsOf(old), recordsOf(object)];
  if (before.size === 0) return object;
  const isRestored = (field: FieldPath): boolean =>
    paths.some((path) => path.every((name, depth) => field[depth] === `f:${name}`));
  const managedFields = [...new Map([...before, ...after])].flatMap(([owner, record]) => {
    const owned = [
      ...ownedFields(before.get(owner)?.fieldsV1).filter(isRestored),
      ...ownedFields(after.get(owner)?.fieldsV1).filter((field) => !isRestored(field)),
    ];
    return owned.length > 0 ? [{ ...record, fieldsV1: fieldsV1(owned) }] : [];
  });
  return { ...object, metadata: { ...(object.metadata as JsonObject), managedFields } };
}

/** By owner. */
function recordsOf({ metadata }: JsonObject): ReadonlyMap<string, JsonObject> {
  const records = objectsOf(valueAt(metadata, "managedFields"));
  return new Map(records.map((each) => [JSON.stringify([each.manager, each.operation, each.subresource]), each]));
}

/** In the FieldsV1 format, a field is owned if it is empty or has the member `.`. */
const ownedFields = (tree: JsonValue | undefined): FieldPath[] =>
  Object.entries(asObject(tree)).flatMap(([name, child]) => {
    if (name === ".") return [[]];
    const below = ownedFields(child);
    return below.length === 0 ? [[name]] : below.map((path) => [name, ...path]);
  });

function fieldsV1(owned: readonly FieldPath[]): JsonObject {
  if (owned.every((path) => path.length === 0)) return {};
  const children = [...Map.groupBy(owned, ([name = "."]) => name)];
  return Object.fromEntries(children.map(([name, paths]) => [name, fieldsV1(paths.map((path) => path.slice(1)))]));
}
