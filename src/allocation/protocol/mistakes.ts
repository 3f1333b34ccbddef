/** Finds what protobuf's decoders would silently drop from a request. A dropped selector matches every server. */

import type { DescEnum, DescField, DescMessage } from "@bufbuild/protobuf";
import { isWrapperDesc } from "@bufbuild/protobuf/wkt";
import { child, index, key } from "#api/meta/field.ts";
import { asObject, isJsonObject, type JsonObject, type JsonValue } from "#api/meta/json.ts";
import { shown } from "#api/meta/quote.ts";
import { type AllocationRequest, AllocationRequestSchema } from "#proto/gen/allocation/allocation_pb.ts";
import { nearestName } from "#runtime/nearest-word.ts";

export interface Mistake {
  readonly type: "UnknownField" | "UnknownValue" | "UnknownParameter" | "MalformedDeadline";
  /** The word that was probably meant. It never comes from the request. */
  readonly suggestion?: string | undefined;
  readonly message: string;
}

export const MAX_MISTAKES = 10;
/** Longer than any name of the protocol by more than a typo. */
const MAX_COMPARED = 48;

export function misspelled(type: Mistake["type"], what: string, typed: string, words: readonly string[]): Mistake {
  const suggestion = typed.length > MAX_COMPARED ? undefined : nearestName(typed, words);
  return { type, suggestion, message: suggestion ? `${what}; did you mean "${suggestion}"?` : what };
}

function unknownValue({ values }: DescEnum, value: string | number, path: string): Mistake {
  const names = values.map(({ name }) => name);
  const what = `unknown value ${typeof value === "string" ? shown(value) : value} of field ${shown(path)}`;
  return misspelled("UnknownValue", `${what}, which takes ${names.join(", ")}`, String(value), names);
}

/** The fields of a JSON object by name. One without a descriptor may hold anything. */
type Members = ReadonlyMap<string, DescField | undefined>;

const membersByType = new Map<DescMessage, Members>();
const membersOf = (type: DescMessage): Members =>
  membersByType.getOrInsertComputed(type, () => new Map(type.fields.map((field) => [field.jsonName, field])));
const anything = (names: string) => names.split(" ").map((name) => [name, undefined] as const);

const { field: FIELD } = AllocationRequestSchema;
/** With the spellings that `withProtocolSpelling` translates. */
const SPEC: Members = new Map([
  ...membersOf(AllocationRequestSchema),
  ["selectors", FIELD.gameServerSelectors],
  ["required", FIELD.requiredGameServerSelector],
  ["preferred", FIELD.preferredGameServerSelectors],
]);
const BODY: Members = new Map([...SPEC, ...anything("apiVersion kind metadata spec status")]);
const PATCH_METADATA: Members = new Map(anything("labels annotations namespace"));
const OBJECT_METADATA: Members = new Map([
  ...PATCH_METADATA,
  ...anything("name generateName uid resourceVersion generation creationTimestamp selfLink"),
  ...anything("deletionTimestamp deletionGracePeriodSeconds ownerReferences finalizers managedFields"),
]);

/** Takes the body as it was sent. Values of the wrong type are left for the decoder to refuse. */
export function mistakesInJson(body: JsonValue): Mistake[] {
  const found: Mistake[] = [];
  const visitObject = (members: Members, object: JsonValue | undefined, path: string): void => {
    if (!isJsonObject(object)) return;
    for (const name in object) {
      if (found.length >= MAX_MISTAKES) return;
      const [field, at] = [members.get(name), child(path, name)];
      if (field) visitField(field, object[name], at);
      else if (!members.has(name))
        found.push(misspelled("UnknownField", `unknown field ${shown(at)}`, name, [...members.keys()]));
    }
  };
  const visitField = (field: DescField, value: JsonValue | undefined, path: string): void => {
    if (!field.message && !field.enum) return;
    if (Array.isArray(value)) for (const [at, item] of value.entries()) visitValue(field, item, index(path, at));
    else if (field.fieldKind === "map" && isJsonObject(value))
      for (const name in value) visitValue(field, value[name], key(path, name));
    else visitValue(field, value, path);
  };
  const visitValue = ({ message, enum: type }: DescField, value: JsonValue | undefined, path: string): void => {
    if (message) visitObject(membersOf(message), value, path);
    else if (type && found.length < MAX_MISTAKES && isUnknown(type, value)) found.push(unknownValue(type, value, path));
  };
  if (!isJsonObject(body)) return found;
  visitObject(BODY, body, "");
  visitObject(isManifest(body) ? OBJECT_METADATA : PATCH_METADATA, body.metadata, "metadata");
  visitObject(SPEC, body.spec, "spec");
  return [...found, ...notObjects(body)].slice(0, MAX_MISTAKES);
}

const isManifest = ({ spec, kind }: JsonObject): boolean => isJsonObject(spec) || kind === "GameServerAllocation";

/** These manifest spellings are translated only if they have the right type, so the decoder never sees a wrong one. */
function notObjects(body: JsonObject): Mistake[] {
  const spec = asObject(body.spec);
  const scalars = ["required", "preferred"].filter((name) => typeof (body[name] ?? spec[name] ?? null) !== "object");
  return [...scalars, ...(body.spec == null || isJsonObject(body.spec) ? [] : ["spec"])].map((name) => ({
    type: "UnknownValue",
    message: `field "${name}" must be ${name === "preferred" ? "an array" : "an object"}`,
  }));
}

/** Names are read in any case, and an empty one is the default. */
const isUnknown = (type: DescEnum, value: JsonValue | undefined): value is string | number =>
  typeof value === "number"
    ? !type.value[value]
    : typeof value === "string" && value !== "" && !type.values.some(({ name }) => equalFold(name, value));

const equalFold = (a: string, b: string): boolean => a.length === b.length && a.toLowerCase() === b.toLowerCase();

/** For a request that was decoded from binary, where fields and values have only numbers. */
export function mistakesInMessage(request: AllocationRequest): Mistake[] {
  const found: Mistake[] = [];
  const visit = (type: DescMessage, message: Readonly<Record<string, unknown>>, path: string): void => {
    const unknown = (message as Pick<AllocationRequest, "$unknown">).$unknown ?? [];
    for (const { no } of unknown.slice(0, MAX_MISTAKES - found.length))
      found.push({ type: "UnknownField", message: `unknown field number ${no} in ${shown(path || type.name)}` });
    for (const field of type.fields) {
      const value = message[field.localName];
      if (!value || (!field.enum && (!field.message || isWrapperDesc(field.message)))) continue;
      const at = child(path, field.jsonName);
      if (field.fieldKind === "list" || field.fieldKind === "map")
        for (const [name, item] of Object.entries(value)) visitValue(field, item, key(at, name));
      else visitValue(field, value, at);
    }
  };
  const visitValue = ({ message, enum: type }: DescField, value: unknown, path: string): void => {
    if (found.length >= MAX_MISTAKES) return;
    if (message) visit(message, value as Record<string, unknown>, path);
    else if (type && !type.value[value as number]) found.push(unknownValue(type, value as number, path));
  };
  visit(AllocationRequestSchema, request, "");
  return found;
}
