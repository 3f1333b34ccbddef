/** Equality of JSON values: exact (`deepEqual`), and as a typed Kubernetes object would compare (`semanticEqual`). */
import { isJsonObject, type JsonArray, type JsonObject, memberOf } from "./json.ts";
import { compareQuantities, quantityOf } from "./quantity.ts";

/** A JSON value or a typed object that is one. */
type Member = unknown;

/** Equal as JSON: numbers and bigints by value, members in any order, a member that is `undefined` is absent. */
export function deepEqual(a: Member, b: Member): boolean {
  if (a === b) return true;
  if (typeof a === "bigint" || typeof b === "bigint") return sameInteger(a, b);
  if (Array.isArray(a)) return Array.isArray(b) && sameItems(a, b, deepEqual);
  if (!isJsonObject(a) || !isJsonObject(b)) return false;
  for (const name in a) if (!deepEqual(a[name], memberOf(b, name))) return false;
  for (const name in b) if (b[name] !== undefined && !Object.hasOwn(a, name)) return false;
  return true;
}

function sameInteger(a: Member, b: Member): boolean {
  if (typeof a === "bigint") return typeof b === "number" && Number.isInteger(b) && BigInt(b) === a;
  return sameInteger(b, a);
}

function sameItems(a: JsonArray, b: JsonArray, equal: (a: Member, b: Member) => boolean): boolean {
  return a.length === b.length && a.every((item, position) => equal(item, b[position]));
}

/** Members whose value is a map with free keys: there a key counts, whatever its value. */
const MAPS = new Set([
  "labels",
  "annotations",
  "matchLabels",
  "nodeSelector",
  "limits",
  "requests",
  "overhead",
  "counters",
  "lists",
  "volumeAttributes",
  "options",
]);

/** The maps whose values are quantities. */
const QUANTITY_MAPS = new Set(["limits", "requests", "overhead"]);

/** Fields that hold a single quantity. Kubernetes treats an absent divisor as zero. */
const QUANTITIES: ReadonlyMap<string, { readonly absent?: string }> = new Map([
  ["sizeLimit", {}],
  ["divisor", { absent: "0" }],
]);

/** Optional scalars whose zero differs from absent: those of a pod template, and a launch parameter's `private`. */
const ZERO_IS_A_VALUE = new Set([
  "activeDeadlineSeconds",
  "allowPrivilegeEscalation",
  "automountServiceAccountToken",
  "defaultMode",
  "enableServiceLinks",
  "expirationSeconds",
  "fsGroup",
  "hostCgroupNamespace",
  "hostProcess",
  "hostUsers",
  "maxExpirationSeconds",
  "minDomains",
  "mode",
  "optional",
  "priority",
  "private",
  "privileged",
  "readOnlyRootFilesystem",
  "runAsGroup",
  "runAsNonRoot",
  "runAsUser",
  "setHostnameAsFQDN",
  "shareProcessNamespace",
  "storageClassName",
  "terminationGracePeriodSeconds",
  "tolerationSeconds",
]);

/** An empty label selector matches everything, unlike an absent one. */
const SELECTORS = new Set(["labelSelector", "namespaceSelector", "selector"]);

/** Part of the schema, but not of the Go types that Agones compares. */
const IGNORED = new Set(["immutableReplicas"]);

/**
 * Equal as templates of GameServers are compared: quantities by value; null, absent and empty alike for lists, maps and
 * structures, except label selectors; an absent scalar equals its zero value, unless Kubernetes distinguishes them (`terminationGracePeriodSeconds: 0`);
 * `immutableReplicas` is ignored. The keys of labels, limits and other maps do count, also when a value is empty.
 */
export function semanticEqual(a: Member, b: Member): boolean {
  if (Array.isArray(a) || Array.isArray(b)) {
    const [left, right] = [a ?? [], b ?? []];
    return Array.isArray(left) && Array.isArray(right) && sameItems(left, right, semanticEqual);
  }
  if (isJsonObject(a) || isJsonObject(b)) {
    const [left, right] = [a ?? {}, b ?? {}];
    return isJsonObject(left) && isJsonObject(right) && sameMembers(left, right);
  }
  return deepEqual(zeroIsAbsent(a), zeroIsAbsent(b));
}

function zeroIsAbsent(value: Member): Member {
  return value === "" || value === 0 || value === 0n || value === false || value === null ? undefined : value;
}

function sameMembers(a: JsonObject, b: JsonObject): boolean {
  return [...new Set([...Object.keys(a), ...Object.keys(b)])].every((name) => {
    const [left, right] = [memberOf(a, name), memberOf(b, name)];
    if (left === right || IGNORED.has(name)) return true;
    if (SELECTORS.has(name) && isJsonObject(left) !== isJsonObject(right)) return false;
    const { absent } = QUANTITIES.get(name) ?? {};
    if (QUANTITIES.has(name)) return sameQuantity(left ?? absent, right ?? absent);
    if (ZERO_IS_A_VALUE.has(name)) return deepEqual(left ?? undefined, right ?? undefined);
    const [leftMap, rightMap] = [left ?? {}, right ?? {}];
    if (MAPS.has(name) && isJsonObject(leftMap) && isJsonObject(rightMap))
      return sameMap(leftMap, rightMap, QUANTITY_MAPS.has(name) ? sameQuantity : semanticEqual);
    return semanticEqual(left, right);
  });
}

function sameMap(a: JsonObject, b: JsonObject, equal: (a: Member, b: Member) => boolean): boolean {
  const names = Object.keys(a);
  return (
    names.length === Object.keys(b).length &&
    names.every((name) => Object.hasOwn(b, name) && equal(a[name], memberOf(b, name)))
  );
}

function sameQuantity(a: Member, b: Member): boolean {
  const [left, right] = [quantityOf(a), quantityOf(b)];
  return left && right ? compareQuantities(left, right) === 0 : deepEqual(a, b);
}
