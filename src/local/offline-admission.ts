/** Defaults and validates manifests as the API server does on create, without a cluster. */
import { featureGates } from "#api/agones/feature-gates.ts";
import { buildCustomResourceDefinitions } from "#api/definitions/crds.ts";
import type { FieldError } from "#api/meta/field.ts";
import type { JsonObject } from "#api/meta/json.ts";
import type { KubeObject, ResourceType } from "#api/meta/object.ts";
import { badRequest, invalidObject } from "#api/meta/status.ts";
import { DecodeError } from "#extensions/admission-decode.ts";
import { createKinds, kindKey } from "#extensions/admission-kinds.ts";
import { compileSchema } from "#local-kube/apiserver/schema/compile.ts";
import { systemClock } from "#runtime/clock.ts";

/** Returns the object as it would be stored. Throws `StatusError`, also for unknown fields. */
export type OfflineAdmission = <T extends KubeObject>(type: ResourceType<T>, manifest: KubeObject) => T;

/** For the Agones kinds that have admission rules. `now` decides which schedules have ended. */
export function offlineAdmission(version: string, now: number): OfflineAdmission {
  const kinds = createKinds({ gates: featureGates(), version, clock: { ...systemClock, now: () => now } });
  const definitions = buildCustomResourceDefinitions();
  return (type, manifest) => {
    const { group, kind } = type;
    const name = manifest.metadata.name ?? "";
    const apiVersion = `${group}/${type.version}`;
    if (manifest.apiVersion !== apiVersion)
      throw badRequest(`the apiVersion of a ${kind} must be ${apiVersion}, not ${JSON.stringify(manifest.apiVersion)}`);
    const rules = kinds.get(kindKey(type))!;
    const { spec } = definitions.find(({ spec }) => spec.group === group && spec.names.kind === kind)!;
    const schema = compileSchema(spec.versions[0]!.schema!.openAPIV3Schema as JsonObject, { groupVersionKind: type });
    const reject = (errors: readonly FieldError[]): void => {
      if (errors.length > 0) throw invalidObject(group, kind, name, errors);
    };

    // As on create, a status is dropped.
    const { status: _, ...stated } = manifest as unknown as JsonObject;
    const pruned = schema.prune(stated);
    if (pruned.unknown.length > 0)
      throw badRequest(`${kind} ${JSON.stringify(name)} has unknown fields: ${pruned.unknown.join(", ")}`);
    let object = schema.applyDefaults(pruned.object);
    try {
      object = schema.applyDefaults(rules.complete(rules.read(object), "CREATE"));
    } catch (error) {
      // Schema validation describes a value of the wrong type better.
      if (!(error instanceof DecodeError)) throw error;
      object = error.object ?? object;
    }
    reject(schema.validate(object));
    reject(rules.createErrors(object));
    return type.decode(object);
  };
}
