/**
 * A *typed update* is written through Agones' Go types, which drop Stadion's fields and add empty values. Admission undoes
 * both, so that the update changes only what its author changed. maintainers/adr/0025 gives the reasons for these rules.
 */

import { type FieldPath, STADION_FIELDS } from "#api/definitions/stadion-fields.ts";
import type { AdmissionRequest, AdmissionRule } from "#api/meta/admission.ts";
import { deepEqual, semanticEqual } from "#api/meta/equality.ts";
import { asObject, isJsonObject, type JsonObject, type JsonValue, valueAt } from "#api/meta/json.ts";
import { LAST_APPLIED } from "#api/meta/object.ts";
import { withOwnersOf } from "./field-tracking.ts";
import { ERASES_STATE } from "./replaced-servers.ts";

/** Kinds that are admitted on every update need only a rule for their status subresource. The other kind is GameServer. */
export function typedUpdateRules(group: string, resource: string, admitsUpdates: boolean): AdmissionRule[] {
  const all = STADION_FIELDS[resource];
  if (!all) return [];
  const rule = { group, resource, operations: ["UPDATE"] } as const;
  if (!admitsUpdates) {
    const expression = `${hasAnyInCel("oldObject", all)} != ${hasAnyInCel("object", all)} || ${ERASES_STATE.expression}`;
    const holds = (object: JsonObject, old: JsonObject): boolean =>
      hasAny(old, all) !== hasAny(object, all) || ERASES_STATE.holds(object, old);
    return [{ ...rule, condition: { expression, holds } }];
  }
  const own = all.filter(isInStatus);
  const expression = `!${hasAnyInCel("object", own)} && ${hasAnyInCel("oldObject", own)}`;
  const holds = (object: JsonObject, old: JsonObject): boolean => !hasAny(object, own) && hasAny(old, own);
  return [{ ...rule, subresource: "status", condition: { expression, holds } }];
}

export interface Restored {
  readonly object: JsonObject;
  readonly warnings: readonly string[];
}

/** `object` is that of the request. It comes back as its author meant it. */
export function restoreFields(request: AdmissionRequest, object: JsonObject): Restored {
  const { oldObject: old, resource, subResource, options } = request;
  const fields = STADION_FIELDS[resource.resource];
  if (!old || !fields) return { object, warnings: [] };
  // The Pod was built for `launch`, so a write that could be typed never removes it.
  const mayBeTyped = !PATCH_MANAGERS.has(options?.fieldManager ?? "");
  const dropsLaunch = mayBeTyped && hasAny(old, [["spec", "launch"]]) && !hasAny(object, fields);
  if (!dropsLaunch && !isJsonObject(object.status)) return { object, warnings: [] };
  if (hasAny(object, fields)) return { object: hasAny(old, fields) ? object : withoutNullStatus(object), warnings: [] };
  const dropped = fields.filter((path) => hasAny(old, [path]));
  if (dropped.length === 0 || (!dropsLaunch && isDeliberate(object, old, dropped, options?.fieldManager)))
    return { object, warnings: [] };

  const complete = withValuesOf(old, dropped, object);
  const unchanged = ["spec", "status"].flatMap((part) => unchangedMembers(part, complete, old));
  const restored = withoutNullStatus(withValuesOf(old, unchanged, complete));
  const kept = subResource ? "" : dropped.flatMap((path) => (isInStatus(path) ? [] : path.join("."))).join(", ");
  const advice = "to remove a field, send a patch that changes nothing else";
  return {
    object: withOwnersOf(old, [...dropped, ...unchanged], restored),
    warnings: kept
      ? [`kept ${kept}, which Agones' types omit; ${dropsLaunch ? "to remove spec.launch, use kubectl patch" : advice}`]
      : [],
  };
}

/** The field managers of `kubectl apply`, `patch` and `edit`, and of Stadion's `apply`, which send only what their user has changed. */
const PATCH_MANAGERS = new Set(["kubectl", "kubectl-client-side-apply", "kubectl-patch", "kubectl-edit", "stadion"]);

/** A running server can lose these and keep its match. A `lifetime` that is kept by mistake would end the match. */
const SAFE_TO_REMOVE = new Set(["spec.lifetime", "spec.reuse"]);

/** The API server and kubectl change these without being asked. */
const BOOKKEEPING: readonly FieldPath[] = [
  ["metadata", "managedFields"],
  ["metadata", "annotations", LAST_APPLIED],
];

/** Whether a write with none of Stadion's fields means to remove the `dropped` ones. */
function isDeliberate(object: JsonObject, old: JsonObject, dropped: readonly FieldPath[], manager?: string): boolean {
  const rest = (each: JsonObject): JsonObject => withValuesOf({}, [...dropped, ...BOOKKEEPING], each);
  if (deepEqual(rest(object), rest(old))) return true;
  // It sends whatever another program has produced, and prints the warning.
  if (manager === "kubectl-replace") return false;
  // A patch or an apply leaves the status as it is, and Go's types do not.
  if (manager && deepEqual(object.status, old.status)) return true;
  return (
    dropped.every((path) => SAFE_TO_REMOVE.has(path.join("."))) &&
    !mayBeTypedStatus(asObject(object.status), asObject(old.status))
  );
}

/** For a GameServer. Go's types always write `reservedUntil`, and types in other languages often lack some fields. */
const mayBeTypedStatus = (status: JsonObject, old: JsonObject): boolean =>
  "reservedUntil" in status || Object.keys(old).some((name) => !(name in status));

/** The fields of `part` that mean the same in both objects. */
function unchangedMembers(part: string, object: JsonObject, old: JsonObject): FieldPath[] {
  const [now, before] = [asObject(object[part]), asObject(old[part])];
  return Object.keys({ ...before, ...now })
    .filter((name) => semanticEqual({ [name]: now[name] }, { [name]: before[name] }))
    .map((name) => [part, name]);
}

/** Go writes nulls into a GameServer's status. If they were stored, its next update would seem to leave the status as it is. */
function withoutNullStatus(object: JsonObject): JsonObject {
  if (!isJsonObject(object.status)) return object;
  const members = Object.entries(object.status).filter(([, value]) => value !== null);
  return { ...object, status: Object.fromEntries(members) };
}

const isInStatus = ([part]: FieldPath): boolean => part === "status";

const hasAny = (object: JsonObject, paths: readonly FieldPath[]): boolean =>
  paths.some((path) => valueAt(object, ...path) !== undefined);

const hasAnyInCel = (variable: string, paths: readonly FieldPath[]): string =>
  `(${paths.map((path) => `${[variable, ...path].join(".?")}.hasValue()`).join(" || ")})`;

const withValuesOf = (source: JsonObject, paths: readonly FieldPath[], target: JsonObject): JsonObject =>
  paths.reduce((object, path) => withValue(object, path, valueAt(source, ...path)), target);

function withValue(object: JsonObject, [name = "", ...rest]: FieldPath, value: JsonValue | undefined): JsonObject {
  const { [name]: before, ...others } = object;
  const after = rest.length > 0 ? withValue(asObject(before), rest, value) : value;
  return after === undefined ? others : { ...object, [name]: after };
}
