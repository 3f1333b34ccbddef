/** Checks the types of metadata fields before they are used. */
import { isJsonObject, type JsonObject, type JsonValue } from "#api/meta/json.ts";
import { quoted } from "#api/meta/quote.ts";
import { badRequest } from "#api/meta/status.ts";
import type { ResourceDefinition } from "../resource-definition.ts";

type Check = (value: JsonValue) => string | undefined;

const text: Check = (value) => (typeof value === "string" ? undefined : "must be a string");
const time: Check = (value) =>
  typeof value === "string" && !Number.isNaN(Date.parse(value)) ? undefined : "must be an RFC 3339 time";
const whole: Check = (value) => (Number.isSafeInteger(value) ? undefined : "must be a whole number");
const flag: Check = (value) => (typeof value === "boolean" ? undefined : "must be true or false");
const texts: Check = (value) =>
  Array.isArray(value) && value.every((item: JsonValue) => typeof item === "string")
    ? undefined
    : "must be a list of strings";
const textMap: Check = (value) => {
  const rule = "must be an object whose members are strings";
  if (!isJsonObject(value)) return rule;
  const key = Object.keys(value).find((name) => typeof value[name] !== "string");
  return key === undefined
    ? undefined
    : `${rule}, but ${quoted(key.slice(0, 320))} ${value[key] === null ? "has no value" : "is not"}`;
};
const owners: Check = (value) =>
  Array.isArray(value) && value.every((item: JsonValue) => isJsonObject(item) && !firstError(item, ownerMembers))
    ? undefined
    : "must be a list of owner references";

const ownerMembers: Readonly<Record<string, Check>> = {
  apiVersion: text,
  kind: text,
  name: text,
  uid: text,
  controller: flag,
  blockOwnerDeletion: flag,
};

const members: Readonly<Record<string, Check>> = {
  name: text,
  generateName: text,
  namespace: text,
  uid: text,
  resourceVersion: text,
  generation: whole,
  creationTimestamp: time,
  deletionTimestamp: time,
  deletionGracePeriodSeconds: whole,
  labels: textMap,
  annotations: textMap,
  finalizers: texts,
  ownerReferences: owners,
};

function firstError(object: JsonObject, checks: Readonly<Record<string, Check>>): string | undefined {
  for (const name in checks) {
    const value = object[name];
    const error = value === undefined || value === null ? undefined : checks[name]?.(value);
    if (error) return `${name} ${error}`;
  }
  return undefined;
}

/** Drops null and empty metadata fields, which mean the same as absent ones. Throws BadRequest for a wrong type. */
export function shapedMetadata(
  { version, kind }: Pick<ResourceDefinition, "version" | "kind">,
  metadata: JsonObject,
): JsonObject {
  const error = firstError(metadata, members);
  if (error)
    throw badRequest(`${kind} in version ${JSON.stringify(version)} cannot be handled as a ${kind}: metadata.${error}`);
  return Object.values(metadata).some(isEmpty)
    ? Object.fromEntries(Object.entries(metadata).filter(([, value]) => !isEmpty(value)))
    : metadata;
}

function isEmpty(value: JsonValue | undefined): boolean {
  if (value === null || value === "") return true;
  return typeof value === "object" && (Array.isArray(value) ? value : Object.keys(value)).length === 0;
}
