import type { KubeObject } from "#api/meta/object.ts";
import type { Runnable } from "#runtime/runnable.ts";

/**
 * Receives cache changes. `old` is always the version that handlers last saw, including on `delete`, so a handler that
 * keeps counts can subtract exactly what it added. After a gap in the watch, differences found by relisting are
 * reported the same way, and only intermediate states are missed. A recreated object appears as `delete`, then `add`.
 */
export interface InformerHandler<T> {
  add?(object: T): void;
  update?(object: T, old: T): void;
  /** `resourceVersion` is that of the deletion. Only a watch gives it. */
  delete?(old: T, resourceVersion?: string): void;
  /** Follows the differences of every list but the first. */
  relisted?(): void;
}

/** Reads from a cache without making requests. Objects are shared and read-only. */
export interface Lister<T extends KubeObject> {
  /** `namespace/name`, or `name` for cluster-scoped kinds. */
  get(key: string): T | undefined;
  list(): readonly T[];
  /** Objects whose index function gave `value`. */
  byIndex(index: string, value: string): readonly T[];
}

/**
 * A shared list and watch. A broken watch resumes from its last version. If that version has expired (410) or the
 * server rejects the watch, the informer relists. Both use backoff.
 */
export interface Informer<T extends KubeObject> extends Runnable {
  readonly lister: Lister<T>;
  /** True once the first list is in the cache and its handlers ran. */
  readonly synced: boolean;
  /** True while the cache is known to miss changes: its watch has failed, or it has to list. */
  readonly isStale?: boolean;
  ready(): Promise<void>;
  /**
   * Handlers run synchronously in registration order, after the cache is updated. An exception is logged and does not
   * affect other handlers. A handler added late first receives `add` for every cached object.
   */
  addHandler(handler: InformerHandler<T>): () => void;
  /** Call before `run`. */
  addIndex(name: string, values: (object: T) => readonly string[]): void;
}

export interface ReconnectableInformer<T extends KubeObject> extends Informer<T> {
  /** Resumes the watch on a new connection. For callers with evidence that it has stalled. */
  reconnect(): void;
}
