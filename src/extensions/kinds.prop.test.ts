/**
 * Sends valid and mutated objects of all six kinds through the API server's pipeline: schema, admission, schema,
 * validation.
 * @module-tag slow
 */
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { parse } from "yaml";
import { defaultFleet, defaultGameServer } from "#api/agones/defaults.ts";
import { featureGates } from "#api/agones/feature-gates.ts";
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { FLEETS, GAMESERVERS, GAMESERVERSETS } from "#api/agones/resources.ts";
import { typeError } from "#api/agones/schema/type-error.ts";
import { defaultAllocation } from "#api/allocation/defaults.ts";
import { type GameServerAllocation, GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import { GAMESERVERALLOCATIONS, gameServerAllocationSchema } from "#api/allocation/resources.ts";
import { validateAllocation } from "#api/allocation/validate.ts";
import { defaultFleetAutoscaler } from "#api/autoscaling/defaults.ts";
import type { FleetAutoscaler } from "#api/autoscaling/fleetautoscaler.ts";
import { FLEETAUTOSCALERS } from "#api/autoscaling/resources.ts";
import { buildCustomResourceDefinitions } from "#api/definitions/crds.ts";
import type { AdmissionStep } from "#api/meta/admission.ts";
import { type JsonObject, type JsonValue, parseJson, stringifyJson } from "#api/meta/json.ts";
import type { KubeObject, ResourceType } from "#api/meta/object.ts";
import { applyJsonPatch } from "#api/meta/patch/json-patch.ts";
import { GAMESERVERALLOCATIONPOLICIES } from "#api/multicluster/gameserverallocationpolicy.ts";
import { compileSchema } from "#local-kube/apiserver/schema/compile.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { agonesAdmission } from "./admission.ts";
import { manifests } from "./testing/manifests-cases.ts";
import { change, changed, validValues } from "./testing/schema-arbitrary-fixture.ts";

const gates = featureGates({ PlayerTracking: true, PlayerAllocationFilter: true, WasmAutoscaler: true });
const plugin = agonesAdmission({ gates, version: "1.2.3", clock: new FakeClock() });
const [mutate, validate] = [plugin.mutate, plugin.validate] as [AdmissionStep, AdmissionStep];
const encoded = (object: object): JsonObject => parseJson(stringifyJson(object)) as JsonObject;

/** The stored object, or the errors and the object as far as it was defaulted. */
type Outcome =
  | { readonly stored: JsonObject }
  | { readonly fields: readonly string[]; readonly of: JsonObject }
  | { readonly error: string };

interface KindCase {
  readonly type: ResourceType<KubeObject>;
  readonly schema: JsonObject;
  readonly write: (object: JsonObject) => Promise<Outcome>;
  /** Applies defaults to a decoded object. */
  readonly complete: (object: never) => KubeObject;
}

function stored(type: ResourceType<KubeObject>, complete: KindCase["complete"]): KindCase {
  const { group, kind, plural, version } = type;
  const definition = buildCustomResourceDefinitions({ gates }).find(({ spec }) => spec.names.kind === kind);
  const schema = definition?.spec.versions[0]?.schema?.openAPIV3Schema as JsonObject;
  const passes = compileSchema(schema, { groupVersionKind: { group, version, kind } });
  const write = async (given: JsonObject): Promise<Outcome> => {
    const request = (object: JsonObject) => ({
      uid: "u",
      kind: { group, version, kind },
      resource: { group, version, resource: plural },
      operation: "CREATE" as const,
      userInfo: { username: "ann", groups: [] },
      object,
      oldObject: null,
    });
    const pruned = passes.applyDefaults(passes.prune(given).object);
    const { patch = [] } = await mutate.admit(request(pruned));
    const completed = encoded(passes.applyDefaults(applyJsonPatch(pruned, patch) as JsonObject));
    const errors = passes.validate(completed);
    if (errors.length > 0) return { fields: errors.map(({ field }) => field), of: completed };
    const { allowed, status } = await validate.admit(request(completed));
    if (allowed) return { stored: completed };
    if (status?.reason === "InternalError") return { error: status.message ?? "" };
    return { fields: (status?.details?.causes ?? []).map(({ field }) => field ?? ""), of: completed };
  };
  return { type, schema, write, complete };
}

const allocations: KindCase = {
  type: GAMESERVERALLOCATIONS,
  schema: gameServerAllocationSchema(),
  write: async (given) => {
    const decodeError = typeError(GameServerAllocationSpec as unknown as JsonObject, given.spec ?? {}, "spec");
    if (decodeError !== undefined) return { error: `error unmarshalling: ${decodeError}` };
    const request = defaultAllocation(GAMESERVERALLOCATIONS.decode(given), gates);
    const errors = validateAllocation(request, gates);
    if (errors.length > 0) return { fields: errors.map(({ field }) => field), of: encoded(request) };
    return { stored: encoded(request) };
  },
  complete: (object: GameServerAllocation) => defaultAllocation(object, gates),
};

const identity = (object: KubeObject): KubeObject => object;
const kindCases: readonly KindCase[] = [
  stored(GAMESERVERS, (object: GameServer) => defaultGameServer(object, { gates, version: "1.2.3" })),
  stored(GAMESERVERSETS, identity),
  stored(FLEETS, (object: Fleet) => defaultFleet(object, "1.2.3")),
  stored(FLEETAUTOSCALERS, (object: FleetAutoscaler) => defaultFleetAutoscaler(object)),
  stored(GAMESERVERALLOCATIONPOLICIES, identity),
  allocations,
];

/** A documented manifest with some spec fields regenerated from the schema. */
function objectsOf({ type: { kind }, schema }: KindCase): fc.Arbitrary<JsonObject> {
  const documented = manifests
    .map(({ manifest }) => parse(manifest) as JsonObject)
    .filter((each) => each.kind === kind);
  const members = { ...((schema.properties as JsonObject).spec as JsonObject), required: [] };
  return fc
    .tuple(fc.constantFrom(...documented), fc.oneof(fc.constant({}), validValues(members) as fc.Arbitrary<JsonObject>))
    .map(([manifest, spec]) => ({
      ...manifest,
      metadata: { name: "a", ...(manifest.metadata as JsonObject | undefined) },
      spec: { ...(manifest.spec as JsonObject | undefined), ...spec },
    }));
}

/** Path segments that name no field: a chain's policies and a selector's labels are inlined. */
const VIRTUAL = new Set(["policy", "labelSelector"]);

/** Whether the path exists in the object. Its last segment may be missing. */
function isInside(object: JsonValue, path: string): boolean {
  const annotation = "metadata.annotations.";
  if (path.startsWith(annotation)) return isInside(object, "metadata.annotations") && path.length > annotation.length;
  const steps = [...path.matchAll(/\[([^\]]*)\]|([^.[\]]+)/g)].map(([, key, name]) => key ?? name ?? "");
  let inner: JsonValue | undefined = object;
  for (const [position, step] of steps.entries()) {
    if (inner === null || typeof inner !== "object") return false;
    if (Object.hasOwn(inner, step)) inner = (inner as Readonly<Record<string, JsonValue>>)[step];
    else if (!VIRTUAL.has(step)) return position === steps.length - 1;
  }
  return steps.length > 0;
}

describe.each(kindCases.map((way) => [way.type.kind, way] as const))("%s", (_, way) => {
  const { type, write, complete } = way;
  const objects = objectsOf(way);

  test("a valid object is unchanged by a second write, and by decoding, defaulting and encoding", async () => {
    let valid = 0;
    await fc.assert(
      fc.property(objects, async (given) => {
        const outcome = await write(given);
        if (!("stored" in outcome)) return;
        valid++;
        expect(await write(outcome.stored)).toEqual(outcome);
        const decoded = type.decode(encoded(outcome.stored));
        expect(encoded(decoded)).toEqual(outcome.stored);
        const completed = complete(decoded as never);
        expect(encoded(completed)).toEqual(outcome.stored);
        expect(complete(completed as never)).toEqual(completed);
      }),
      { numRuns: 200 },
    );
    expect(valid).toBeGreaterThan(50);
  });

  test("a mutated object is either still valid or rejected with field paths that exist in the object", async () => {
    await fc.assert(
      fc.property(objects, fc.array(change, { minLength: 1, maxLength: 3 }), async (given, changes) => {
        const spec = changes.reduce<JsonValue>((value, each) => changed(value, each), given.spec ?? {});
        const outcome = await write({ ...given, spec });
        if ("error" in outcome) expect(outcome.error).toMatch(/^error unmarshalling/);
        if (!("fields" in outcome)) return;
        expect(outcome.fields).not.toEqual([]);
        const lost = outcome.fields.filter((field) => !isInside(outcome.of, field));
        expect(lost).toEqual([]);
      }),
      { numRuns: 400 },
    );
  });
});
