/** Validates the local-mode manifest as an API server would. */
import { GameServerSpec, GameServerStatus } from "#api/agones/gameserver/gameserver.ts";
import { unknownMembers } from "#api/agones/schema/structural-schema.ts";
import { typeError } from "#api/agones/schema/type-error.ts";
import { isJsonObject, type JsonObject, type JsonValue } from "#api/meta/json.ts";
import { nearestWord } from "#runtime/nearest-word.ts";

const text = { type: "string" };
const integer = { type: "integer", format: "int64" };
const time = { type: "string", format: "date-time" };
const texts = { type: "object", additionalProperties: text };

/** Fields that games never see can have any type. */
const METADATA = {
  ...{ name: text, generateName: text, namespace: text, uid: text, resourceVersion: text, generation: integer },
  ...{ labels: texts, annotations: texts, creationTimestamp: time, deletionTimestamp: time },
  ...{ deletionGracePeriodSeconds: {}, finalizers: {}, ownerReferences: {}, managedFields: {}, selfLink: {} },
};

const GAMESERVER = withoutRequired({
  type: "object",
  properties: {
    metadata: { type: "object", properties: METADATA },
    spec: GameServerSpec as unknown as JsonObject,
    status: GameServerStatus as unknown as JsonObject,
  },
});

/** Describes the first field with the wrong type, including the rule and value. Missing fields are allowed. */
export function findTypeError(document: JsonObject): string | undefined {
  return typeError(GAMESERVER as JsonObject, document);
}

/** Allows partial manifests. */
function withoutRequired(schema: JsonValue | undefined): JsonValue | undefined {
  if (Array.isArray(schema)) return schema.map((each) => withoutRequired(each) ?? null);
  if (!isJsonObject(schema)) return schema;
  return Object.fromEntries(
    Object.entries(schema).flatMap(([name, member]) =>
      name === "required" && Array.isArray(member) ? [] : [[name, withoutRequired(member)]],
    ),
  );
}

const MEMBERS: Readonly<Record<string, readonly string[]>> = {
  "": ["apiVersion", "kind", "metadata", "spec", "status"],
  metadata: Object.keys(METADATA),
  spec: Object.keys(GameServerSpec.properties),
  status: Object.keys(GameServerStatus.properties),
};

/** Returns a warning for each unknown field, with a suggested spelling. */
export function unknownFields(document: JsonValue): readonly string[] {
  if (!isJsonObject(document)) return [];
  const { metadata, spec, status } = document;
  const others = (value: JsonValue | undefined, of: string, path = of && `${of}.`): readonly string[] =>
    isJsonObject(value) ? Object.keys(value).flatMap((name) => (MEMBERS[of]?.includes(name) ? [] : [path + name])) : [];
  const paths = [
    ...others(document, ""),
    ...others(metadata, "metadata"),
    ...unknownMembers(GameServerSpec as unknown as JsonObject, spec, "spec"),
    ...unknownMembers(GameServerStatus as unknown as JsonObject, status, "status"),
  ];
  return paths.map((path) => {
    const at = path.lastIndexOf(".");
    const near = nearestWord(path.slice(at + 1), MEMBERS[path.slice(0, Math.max(0, at))] ?? []);
    return `ignoring unknown GameServer field ${path}${near === undefined ? "" : `: did you mean ${near}?`}`;
  });
}
