/** Finds the fields that Stadion adds to Agones' kinds: every field of a schema that is not listed here as Agones'. */
import type { TSchema } from "typebox";
import { FleetSpec, FleetStatus, GameServerSetSpec, GameServerSetStatus } from "../agones/fleet/fleet.ts";
import { GameServerSpec, GameServerStatus } from "../agones/gameserver/gameserver.ts";
import { FleetAutoscalerSpec, FleetAutoscalerStatus } from "../autoscaling/fleetautoscaler.ts";
import { isJsonObject, type JsonObject, type JsonValue } from "../meta/json.ts";
import { GameServerAllocationPolicySpec } from "../multicluster/gameserverallocationpolicy.ts";

/** Field names, from the root of an object. */
export type FieldPath = readonly string[];

/** The fields of an object, or of each element of a list or map. */
interface Fields {
  readonly [name: string]: Fields;
}

const fields = (leaves: string, nested: Fields = {}): Fields => ({
  ...Object.fromEntries(leaves.split(" ").map((name) => [name, {}])),
  ...nested,
});

const serverState = fields("immutableReplicas", {
  counters: fields("count capacity"),
  lists: fields("capacity values"),
  eviction: fields("safe"),
});
const serverSpec = fields("container scheduling template", {
  ...serverState,
  ports: fields("name range portPolicy container containerPort hostPort protocol"),
  health: fields("disabled initialDelaySeconds periodSeconds failureThreshold"),
  sdkServer: fields("logLevel grpcPort httpPort"),
  players: fields("initialCapacity"),
});
const serverStatus = fields("state address nodeName reservedUntil", {
  ...serverState,
  ports: fields("name port"),
  addresses: fields("type address"),
  players: fields("count capacity ids"),
});

const setSpec = fields("replicas scheduling", {
  allocationOverflow: fields("labels annotations"),
  priorities: fields("type key order"),
  template: fields("metadata", { spec: serverSpec }),
});
const totals = fields("allocatedCount allocatedCapacity count capacity");
const replicaStatus = fields("replicas readyReplicas reservedReplicas allocatedReplicas", {
  players: fields("count capacity"),
  counters: totals,
  lists: totals,
});
const strategy = fields("type", { rollingUpdate: fields("maxSurge maxUnavailable") });

const endpoint = fields("url caBundle", { service: fields("namespace name path port") });
const capacityPolicy = fields("key maxCapacity minCapacity bufferSize");
const simplePolicy = fields("type", {
  buffer: fields("maxReplicas minReplicas bufferSize"),
  webhook: endpoint,
  counter: capacityPolicy,
  list: capacityPolicy,
  wasm: fields("function config hash", { from: { url: endpoint } }),
});
const policy = {
  ...simplePolicy,
  schedule: { between: fields("start end"), activePeriod: fields("timezone startCron duration"), policy: simplePolicy },
};
const autoscalerSpec = fields("fleetName", {
  policy: { ...policy, chain: fields("id", policy) },
  sync: fields("type", { fixedInterval: fields("seconds") }),
});
const autoscalerStatus = fields(
  "currentReplicas desiredReplicas lastScaleTime ableToScale scalingLimited lastAppliedPolicy",
);

const allocationPolicySpec = fields("priority weight", {
  connectionInfo: fields("clusterName allocationEndpoints secretName namespace serverCa"),
});

/** The outermost fields of `schema` that `known` lacks. Throws for one in a list or map, where admission cannot restore it. */
export function addedFields(schema: JsonValue | undefined, known: Fields, path: FieldPath): FieldPath[] {
  if (!isJsonObject(schema)) return [];
  const [inElement] = addedFields(schema.items ?? schema.additionalProperties, known, path);
  if (inElement) throw new Error(`${inElement.join(".")}: a Stadion field cannot be inside a list or map of Agones`);
  return Object.entries((schema.properties ?? {}) as JsonObject).flatMap(([name, field]) =>
    known[name] ? addedFields(field, known[name], [...path, name]) : [[...path, name]],
  );
}

const inSpec = (schema: TSchema, known: Fields) => addedFields(schema as JsonObject, known, ["spec"]);
const inStatus = (schema: TSchema, known: Fields) => addedFields(schema as JsonObject, known, ["status"]);

/** By the plural name of each of Agones' stored kinds. */
export const STADION_FIELDS: Readonly<Record<string, readonly FieldPath[]>> = {
  gameservers: [...inSpec(GameServerSpec, serverSpec), ...inStatus(GameServerStatus, serverStatus)],
  gameserversets: [
    ...inSpec(GameServerSetSpec, setSpec),
    ...inStatus(GameServerSetStatus, fields("shutdownReplicas", replicaStatus)),
  ],
  fleets: [
    ...inSpec(FleetSpec, { ...setSpec, strategy }),
    ...inStatus(FleetStatus, fields("allocations", replicaStatus)),
  ],
  fleetautoscalers: [
    ...inSpec(FleetAutoscalerSpec, autoscalerSpec),
    ...inStatus(FleetAutoscalerStatus, autoscalerStatus),
  ],
  gameserverallocationpolicies: inSpec(GameServerAllocationPolicySpec, allocationPolicySpec),
};
