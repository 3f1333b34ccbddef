/**
 * Translates the spellings of a GameServerAllocation manifest to those of `AllocationRequest`. Protobuf's JSON mapping
 * ignores unknown fields and enum names, so such a request would otherwise take a server that it did not ask for.
 */
import type { DescEnum } from "@bufbuild/protobuf";
import { isJsonObject, type JsonObject, type JsonValue } from "#api/meta/json.ts";
import {
  LabelMatchExpressions_OperatorSchema as OperatorSchema,
  Priority_OrderSchema as OrderSchema,
  Priority_TypeSchema as PriorityTypeSchema,
  AllocationRequest_SchedulingStrategySchema as SchedulingSchema,
  GameServerSelector_GameServerStateSchema as StateSchema,
} from "#proto/gen/allocation/allocation_pb.ts";

type Convert = (value: JsonValue) => JsonValue;

/** Values of the wrong type pass through every conversion, for the decoder to refuse. */
const fields =
  (converters: Readonly<Record<string, Convert>>): Convert =>
  (value) => {
    if (!isJsonObject(value)) return value;
    const converted = { ...value };
    for (const [name, convert] of Object.entries(converters))
      if (value[name] !== undefined) converted[name] = convert(value[name]);
    return converted;
  };

const each =
  (convert: Convert): Convert =>
  (value) =>
    Array.isArray(value) ? value.map(convert) : value;

function anyCase({ values }: DescEnum): Convert {
  const names = new Map(values.map(({ name }) => [name.toLowerCase(), name]));
  return (value) => (typeof value === "string" ? (names.get(value.toLowerCase()) ?? value) : value);
}

const matchExpressions = each(fields({ operator: anyCase(OperatorSchema) }));
const selector = fields({ matchExpressions, gameServerState: anyCase(StateSchema) });
const withEnumNames = fields({
  gameServerSelectors: each(selector),
  preferredGameServerSelectors: each(selector),
  requiredGameServerSelector: selector,
  multiClusterSetting: fields({ policySelector: fields({ matchExpressions }) }),
  scheduling: anyCase(SchedulingSchema),
  priorities: each(fields({ type: anyCase(PriorityTypeSchema), order: anyCase(OrderSchema) })),
});

/** Where a request has both spellings of a field, the protocol's wins. The result has no more values than `json`. */
export function withProtocolSpelling(json: JsonValue): JsonValue {
  if (!isJsonObject(json)) return json;
  const request = withoutWrapper(json);
  const { selectors, required, preferred } = request;
  // A scalar under `required` or `preferred` is more likely the client's own field than a selector.
  const renamed = {
    ...(selectors !== undefined && isEmpty(request.requiredGameServerSelector) && { gameServerSelectors: selectors }),
    ...(typeof required === "object" && { requiredGameServerSelector: required }),
    ...(typeof preferred === "object" && { preferredGameServerSelectors: preferred }),
  };
  return withEnumNames(withFallbacks(request, renamed));
}

/** Moves `spec`'s fields and `metadata.namespace` to the top level. A manifest's namespace defaults as with kubectl. */
function withoutWrapper(json: JsonObject): JsonObject {
  const { spec, metadata, ...rest } = json;
  const namespace = isJsonObject(metadata) ? metadata.namespace : undefined;
  // A manifest's outer labels belong to the allocation, not to the game server.
  const isManifest = isJsonObject(spec) && isEmpty(json.namespace);
  const request = withFallbacks(isManifest ? rest : json, {
    ...(namespace !== undefined && { namespace }),
    ...(isJsonObject(spec) && spec),
  });
  return isManifest || json.kind === "GameServerAllocation"
    ? withFallbacks(request, { namespace: "default" })
    : request;
}

function withFallbacks(request: JsonObject, fallbacks: JsonObject): JsonObject {
  const missing = Object.entries(fallbacks).filter(([name]) => isEmpty(request[name]));
  return missing.length === 0 ? request : { ...request, ...Object.fromEntries(missing) };
}

const isEmpty = (value: JsonValue | undefined): boolean =>
  value == null || value === "" || (typeof value === "object" && Object.keys(value).length === 0);
