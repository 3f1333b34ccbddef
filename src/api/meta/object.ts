/** The metadata that every Kubernetes object has (apimachinery `meta/v1`), and its helpers. The types are read-only: change a copy. */
import type { JsonObject, JsonValue } from "./json.ts";

export interface OwnerReference {
  readonly apiVersion: string;
  readonly kind: string;
  readonly name: string;
  readonly uid: string;
  readonly controller?: boolean;
  readonly blockOwnerDeletion?: boolean;
}

export interface ObjectMeta {
  readonly name?: string;
  readonly generateName?: string;
  readonly namespace?: string;
  readonly uid?: string;
  /** Opaque to clients; in the embedded cluster a decimal sequence number. */
  readonly resourceVersion?: string;
  readonly generation?: number;
  /** RFC 3339, UTC, whole seconds. */
  readonly creationTimestamp?: string | null;
  readonly deletionTimestamp?: string;
  readonly deletionGracePeriodSeconds?: number;
  readonly labels?: Readonly<Record<string, string>>;
  readonly annotations?: Readonly<Record<string, string>>;
  readonly ownerReferences?: readonly OwnerReference[];
  readonly finalizers?: readonly string[];
}

export interface TypeMeta {
  readonly apiVersion: string;
  readonly kind: string;
}

/** Any stored object, of a kind known or not. */
export interface KubeObject extends TypeMeta {
  readonly metadata: ObjectMeta;
}

export interface ListMeta {
  readonly resourceVersion?: string;
  readonly continue?: string;
  readonly remainingItemCount?: number;
}

export interface KubeList<T> extends TypeMeta {
  readonly metadata: ListMeta;
  readonly items: readonly T[];
}

export type WatchEventType = "ADDED" | "MODIFIED" | "DELETED" | "BOOKMARK" | "ERROR";

export interface WatchEvent<T = JsonObject> {
  readonly type: WatchEventType;
  readonly object: T;
}

/** `namespace/name`, or `name` alone for cluster-scoped objects: the key of caches and work queues. */
export function objectKey(object: { readonly metadata: ObjectMeta }): string {
  const { namespace, name = "" } = object.metadata;
  return namespace ? `${namespace}/${name}` : name;
}

/** Splits a key made by `objectKey`. */
export function splitKey(key: string): { namespace: string; name: string } {
  const slash = key.indexOf("/");
  return slash < 0 ? { namespace: "", name: key } : { namespace: key.slice(0, slash), name: key.slice(slash + 1) };
}

/** The owner reference that says `controller: true`, if there is one. */
export function controllerOf(object: { readonly metadata: ObjectMeta }): OwnerReference | undefined {
  return object.metadata.ownerReferences?.find((reference) => reference.controller === true);
}

/** True if `owner` is the controller of `object`, compared by UID rather than name. */
export function isControlledBy(
  object: { readonly metadata: ObjectMeta },
  owner: { readonly metadata: ObjectMeta },
): boolean {
  return owner.metadata.uid !== undefined && controllerOf(object)?.uid === owner.metadata.uid;
}

/** A resource of an API server, and how its JSON becomes a typed object. */
export interface ResourceType<T extends KubeObject> {
  readonly group: string;
  readonly version: string;
  readonly kind: string;
  readonly plural: string;
  readonly namespaced: boolean;
  /** Turns wire JSON into the type: int64 fields become `bigint`. Never throws on unknown members; they are kept. */
  readonly decode: (json: JsonObject) => T;
  /** Serializes an object for a create or update over HTTP, if its exact bytes matter. */
  readonly encode?: (json: JsonValue) => string;
}

/** `agones.dev/v1`, or `v1` in the core group. */
export function apiVersionOf({ group, version }: { readonly group: string; readonly version: string }): string {
  return group ? `${group}/${version}` : version;
}

/** The owner reference that makes `owner` the controller of another object; deletion of the owner waits for it. */
export function controllerReference({ apiVersion, kind, metadata }: KubeObject): OwnerReference {
  return {
    apiVersion,
    kind,
    name: metadata.name ?? "",
    uid: metadata.uid ?? "",
    controller: true,
    blockOwnerDeletion: true,
  };
}

/** The total size limit for an object's annotations (apimachinery `TotalAnnotationSizeLimitB`). */
export const ANNOTATIONS_MAX_BYTES = 256 * 1024;

/** The size of labels or annotations as Kubernetes counts it: keys and values in UTF-8. */
export const entriesBytes = (entries: Readonly<Record<string, string>>): number =>
  Object.entries(entries).reduce((sum, [key, value]) => sum + Buffer.byteLength(key) + Buffer.byteLength(value), 0);

/** The annotation in which a client-side apply keeps its manifest. */
export const LAST_APPLIED = "kubectl.kubernetes.io/last-applied-configuration";
