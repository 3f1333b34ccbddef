/** Applies schema pruning and defaults to an object. */
import type { JsonObject } from "#api/meta/json.ts";
import type { StoredObject } from "../../store/objects.ts";
import { type ServedResource, shown } from "../resources/served-resource.ts";
import type { Written } from "./context.ts";

/** Applies schema defaults, then the defaults that Kubernetes sets in code. */
export function withSchemaDefaults(resource: ServedResource, object: JsonObject): JsonObject {
  return withKubernetesDefaults(resource, resource.definition.schema.applyDefaults(object));
}

export function withKubernetesDefaults({ rules }: ServedResource, object: JsonObject): JsonObject {
  return rules.defaults ? rules.defaults(object) : object;
}

/** Prunes and defaults the object again if admission changed it. */
export function settledBy(resource: ServedResource, before: JsonObject, after: JsonObject): JsonObject {
  return after === before ? after : withSchemaDefaults(resource, resource.definition.schema.prune(after).object);
}

/** The result of a write that committed `stored`. */
export function writtenFrom(resource: ServedResource, stored: StoredObject, created: boolean): Written {
  return {
    object: shown(resource, stored.object),
    ...(!resource.view && { encoded: stored.encoded }),
    created,
  };
}
