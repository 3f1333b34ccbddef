/** A stand-in for Agones' Go types. It has its own list of fields, so that it does not share a mistake with admission. */
import { isJsonObject, type JsonObject, type JsonValue } from "#api/meta/json.ts";
import type { KubeObject } from "#api/meta/object.ts";

const UNKNOWN = new Set([
  ...["lifetime", "reuse", "launch", "paused", "minReadySeconds", "canary", "behavior", "immutableReplicas"],
  ...["conditions", "rollout", "startProblems", "adaptiveBuffer"],
]);

const replicas = { replicas: 0, readyReplicas: 0, reservedReplicas: 0, allocatedReplicas: 0 };
const ZERO_STATUS: Readonly<Record<string, JsonObject>> = {
  GameServer: { ports: null, address: "", addresses: null, nodeName: "", reservedUntil: null, players: null },
  GameServerSet: { ...replicas, shutdownReplicas: 0, players: null },
  Fleet: { ...replicas, players: null },
  FleetAutoscaler: {
    currentReplicas: 0,
    desiredReplicas: 0,
    lastScaleTime: null,
    ableToScale: false,
    scalingLimited: false,
  },
};

/** Drops the fields that Agones lacks, and reorders the others. Types in other languages may do no more than this. */
export const withAgonesFields = <T extends KubeObject>(object: T): T =>
  mapObjects(object, (each) =>
    Object.fromEntries(
      Object.entries(each)
        .filter(([name]) => !UNKNOWN.has(name))
        .reverse(),
    ),
  );

/** Also adds the empty values that Go writes. */
export function throughGoTypes<T extends KubeObject & { readonly status?: object }>(object: T): T {
  const status = { ...ZERO_STATUS[object.kind ?? ""], ...object.status };
  return mapObjects(withAgonesFields({ ...object, status }), (each) => ({
    ...("image" in each && { resources: {} }),
    ...("spec" in each && { metadata: {} }),
    ...("ports" in each && "template" in each && { health: {}, sdkServer: {} }),
    ...each,
  }));
}

function mapObjects<T extends KubeObject>(root: T, change: (object: JsonObject) => JsonObject): T {
  const visit = (value: JsonValue | undefined): unknown => {
    if (Array.isArray(value)) return value.map(visit);
    if (!isJsonObject(value)) return value;
    return Object.fromEntries(
      Object.entries(change(value)).map(([name, each]) => [name, name === "metadata" ? each : visit(each)]),
    );
  };
  return visit(root as unknown as JsonObject) as T;
}

export const annotated = <T extends KubeObject>(object: T, value = "true"): T => ({
  ...object,
  metadata: { ...object.metadata, annotations: { ...object.metadata.annotations, "example.com/seen": value } },
});
