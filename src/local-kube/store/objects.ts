/** The API server's storage interface. `object-store.ts` implements it on a `Store`. */
import type { JsonObject } from "#api/meta/json.ts";

/** One version of an object. Never changes; shared by readers, watchers and in-process clients. */
export interface StoredObject {
  /** With `metadata.resourceVersion` equal to `revision`. */
  readonly object: JsonObject;
  readonly revision: number;
  /** The compact JSON of `object`, cached. */
  readonly encoded: () => Uint8Array;
}

export interface Change {
  readonly type: "ADDED" | "MODIFIED" | "DELETED";
  /** The new version; for DELETED the last one, stamped with the revision of the deletion. */
  readonly stored: StoredObject;
  /** The version before; absent for ADDED. Lets a watcher with a selector see objects move in and out. */
  readonly previous?: StoredObject;
}

/**
 * The requested change: a new version (its `metadata.resourceVersion` is replaced), `"delete"`, or `undefined` for no
 * change.
 */
export type Mutation = JsonObject | "delete" | undefined;

export interface Label {
  readonly key: string;
  readonly value: string;
}

export interface WriteResult {
  /** The resulting version; undefined after a deletion. */
  readonly stored: StoredObject | undefined;
  readonly previous: StoredObject | undefined;
}

/** The requested revision is older than the retained history. The client must list again (410 Expired). */
export class RevisionExpired extends Error {
  override readonly name = "RevisionExpired";
  readonly code = "RevisionExpired";
}

/** The maximum size of an object as compact JSON. Matches etcd's default. */
export const MAX_OBJECT_BYTES = 1.5 * 1024 * 1024;

/** A write exceeds the object size limit. Objects being deleted are exempt, so that their deletion can complete. */
export class ObjectTooLarge extends Error {
  override readonly name = "ObjectTooLarge";
  readonly code = "ObjectTooLarge";

  constructor(bytes: number) {
    super(`the object is too large: size is ${bytes} bytes, limit is ${MAX_OBJECT_BYTES} bytes`);
  }
}

/**
 * Collections of objects with one revision sequence. A collection is named `GROUP/PLURAL` (`/pods`, `agones.dev/gameservers`);
 * a key in it is `NAMESPACE/NAME` (`/NAME` when cluster-scoped).
 *
 * Reads and watches see committed versions only: nothing is shown that a crash could take back.
 * Volatile collections (Events, Leases) commit at once in memory and reach the disk later, without blocking the writer.
 */
export interface Objects {
  get(collection: string, key: string): StoredObject | undefined;
  /** Ordered by key. `namespace` absent: all. With `label`, only the objects that have it, at a cost that follows their number. */
  list(collection: string, namespace?: string, label?: Label): readonly StoredObject[];
  /**
   * The revision from which to watch after a list, without missing or repeating a change. A watcher blocked in `next()`
   * has received all changes up to it, so it is also valid for a bookmark.
   */
  revision(collection: string): number;
  /**
   * Hands the newest version, in-flight writes included, to `change` and commits what it returns; resolves once that is durable.
   * `change` is synchronous, so no other write comes between; what it throws rejects the call and changes nothing.
   * A `StatusError` is delayed until the version that caused it is readable; if that version is rolled back, `change` runs again.
   * Returning `undefined` resolves once the version it saw is durable. Rejects with `ObjectTooLarge`.
   */
  write(collection: string, key: string, change: (current: StoredObject | undefined) => Mutation): Promise<WriteResult>;
  /**
   * Yields the changes after `since` in order, in batches. With 0, only future changes are guaranteed. Throws
   * `RevisionExpired` immediately, or during iteration if the reader falls too far behind.
   */
  watch(
    collection: string,
    options: {
      readonly since: number;
      readonly namespace?: string;
      readonly key?: string;
      readonly signal: AbortSignal;
    },
  ): AsyncIterable<readonly Change[]>;
  collections(): readonly string[];
}
