/** A served resource: its definition, its storage location and the rules that its schema cannot express. */
import type { FieldError } from "#api/meta/field.ts";
import type { JsonObject } from "#api/meta/json.ts";
import type { StatusError } from "#api/meta/status.ts";
import type { ResourceDefinition } from "../resource-definition.ts";

/** Converts between the stored form and one API version, without mutating the input. */
export interface ResourceView {
  readonly read: (stored: JsonObject) => JsonObject;
  readonly write: (shown: JsonObject) => JsonObject;
}

export interface DeleteRequest {
  readonly propagationPolicy?: "Background" | "Foreground" | "Orphan";
  readonly gracePeriodSeconds?: number;
  readonly preconditions?: { readonly uid?: string; readonly resourceVersion?: string };
}

/** The outcome of a deletion before finalizers are considered. */
export type DeletionStep =
  /** Store this version and remove the object later. */
  | { readonly step: "mark"; readonly object: JsonObject }
  /** Deletion is already in progress. */
  | { readonly step: "wait" }
  /** Remove it, unless finalizers hold it. */
  | { readonly step: "remove" };

/** All functions are pure; `now` is in milliseconds since the epoch. */
export interface ResourceRules {
  /** Validates a name, with Kubernetes' messages. Empty if it is valid. */
  readonly nameErrors: (name: string) => readonly string[];
  /** Objects carry `metadata.generation`, which counts changes outside metadata (and outside status, where that is a subresource). */
  readonly hasGeneration: boolean;
  /** A PUT without a resourceVersion is allowed. */
  readonly unconditionalUpdate: boolean;
  /** A deletion returns the deleted object instead of a Status. */
  readonly returnsDeleted?: boolean;
  /** `deletecollection` is not supported. */
  readonly oneByOne?: boolean;
  /** The defaults that Kubernetes sets in code, applied after schema defaults on every write. Must be idempotent. */
  readonly defaults?: (object: JsonObject) => JsonObject;
  readonly prepareCreate?: (object: JsonObject, now: number) => JsonObject;
  readonly prepareUpdate?: (object: JsonObject, old: JsonObject, now: number) => JsonObject;
  readonly validate?: (object: JsonObject, old: JsonObject | undefined) => readonly FieldError[];
  /** Warnings to return with an accepted object. */
  readonly warnings?: (object: JsonObject) => readonly string[];
  /** Fields that a field selector may name besides `metadata.name` and `metadata.namespace`. */
  readonly selectableFields?: Readonly<Record<string, (object: JsonObject) => string>>;
  /** True if something other than finalizers and the grace period blocks the object's removal. */
  readonly holds?: (object: JsonObject) => boolean;
  /** Runs first in a deletion. Throws a `StatusError` to reject it. */
  readonly deletion?: (object: JsonObject, request: DeleteRequest, now: number) => DeletionStep;
  /** Returns an error if creation is currently forbidden. */
  readonly creationError?: () => StatusError | undefined;
}

export interface ServedResource {
  readonly definition: ResourceDefinition;
  /** `GROUP/PLURAL` in the store. */
  readonly collection: string;
  readonly rules: ResourceRules;
  /** Absent: objects are shown as they are stored. */
  readonly view?: ResourceView;
}

export const collectionOf = (group: string, plural: string): string => `${group}/${plural}`;

/** The key of an object in its collection. */
export const keyOf = (namespace: string | undefined, name: string): string => `${namespace ?? ""}/${name}`;

export const shown = (resource: ServedResource, stored: JsonObject): JsonObject =>
  resource.view ? resource.view.read(stored) : stored;
