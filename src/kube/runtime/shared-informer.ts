import { type KubeObject, objectKey, type ResourceType, type WatchEvent } from "#api/meta/object.ts";
import { isExpired, isThrottled } from "#api/meta/status.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Logger } from "#runtime/logger.ts";
import type { CacheMetrics } from "#runtime/metrics.ts";
import { unlessAborted } from "#runtime/runnable.ts";
import { describeApiFailure } from "../api-failure.ts";
import { Backoff } from "../backoff.ts";
import type { Reader } from "../client.ts";
import { listAll } from "../list-all.ts";
import { SilenceError } from "../transport/connection-pool.ts";
import { TransportError } from "../transport/transport.ts";
import type { Informer, InformerHandler, Lister, ReconnectableInformer } from "./informer.ts";
import { ObjectCache } from "./object-cache.ts";

export interface InformerOptions<T> {
  /** Absent: all namespaces. */
  readonly namespace?: string;
  readonly labelSelector?: string;
  readonly fieldSelector?: string;
  /** Trims objects before caching, and must return a copy. `metadata.managedFields` is always dropped. */
  readonly transform?: (object: T) => T;
  /** Called after each list, before the cache has it. If it resolves with false, the informer lists again. */
  readonly acceptList?: (signal: AbortSignal) => Promise<boolean>;
  /** Freezes cached objects deeply, so that changing one throws. For tests and development. */
  readonly freeze?: boolean;
  readonly clock: Clock;
  readonly log: Logger;
  readonly metrics?: CacheMetrics;
  /** Returns a number from 0 to 1, to jitter retries and watch timeouts. Default `Math.random`. */
  readonly random?: () => number;
}

type Client = Pick<Reader, "list" | "watch">;

export function createInformer<T extends KubeObject>(
  client: Client,
  type: ResourceType<T>,
  options: InformerOptions<T>,
): ReconnectableInformer<T> {
  return new SharedInformer(client, type, options);
}

/** Resolves once all are synced; rejects with the signal's reason when it aborts first. */
export async function waitForSync(
  informers: readonly Pick<Informer<KubeObject>, "ready">[],
  signal: AbortSignal,
): Promise<void> {
  signal.throwIfAborted();
  await unlessAborted(Promise.all(informers.map((informer) => informer.ready())), signal);
}

/** A cache change to deliver to handlers. */
type Difference<T> =
  | { readonly type: "add"; readonly object: T }
  | { readonly type: "update"; readonly object: T; readonly old: T }
  | { readonly type: "delete"; readonly old: T; readonly resourceVersion?: string };

/** A watch that ends this quickly without events counts as a failure, to avoid a busy loop. */
const SHORT_WATCH_MS = 1000;
const MAX_RETRY_AFTER_MS = 60_000;
/** A page is held untrimmed, as both text and objects, so its size sets the peak memory of a list. */
const PAGE_SIZE = 200;

class SharedInformer<T extends KubeObject> implements ReconnectableInformer<T> {
  readonly name: string;
  readonly #client: Client;
  readonly #type: ResourceType<T>;
  readonly #options: InformerOptions<T>;
  readonly #log: Logger;
  readonly #cache = new ObjectCache<T>();
  readonly #backoff: Backoff;
  readonly #firstList = Promise.withResolvers<void>();
  #handlers: readonly InformerHandler<T>[] = [];
  #synced = false;
  #failing = false;
  #connection = new AbortController();
  /** The version to resume watching from. Absent if a list is required. */
  #version: string | undefined;

  constructor(client: Client, type: ResourceType<T>, options: InformerOptions<T>) {
    this.name = `informer ${type.plural}`;
    this.#client = client;
    this.#type = type;
    this.#options = options;
    this.#log = options.log.child({ informer: type.plural });
    this.#backoff = new Backoff({ firstMs: 100, maxMs: 10_000, clock: options.clock, random: options.random });
  }

  get lister(): Lister<T> {
    return this.#cache;
  }

  get synced(): boolean {
    return this.#synced;
  }

  get isStale(): boolean {
    return this.#failing || this.#version === undefined;
  }

  ready(): Promise<void> {
    return this.#firstList.promise;
  }

  addIndex(name: string, values: (object: T) => readonly string[]): void {
    this.#cache.addIndex(name, values);
  }

  addHandler(handler: InformerHandler<T>): () => void {
    this.#handlers = [...this.#handlers, handler];
    this.#notify(
      [handler],
      this.#cache.list().map((object) => ({ type: "add", object })),
    );
    return () => {
      this.#handlers = this.#handlers.filter((other) => other !== handler);
    };
  }

  reconnect(): void {
    this.#connection.abort();
  }

  async run(signal: AbortSignal): Promise<void> {
    signal.addEventListener("abort", () => this.#connection.abort(signal.reason), { once: true });
    while (!signal.aborted) {
      this.#connection = new AbortController();
      try {
        await this.#watch(this.#version ?? (await this.#list(signal)), this.#connection.signal);
      } catch (error) {
        if (!this.#connection.signal.aborted) await this.#recover(error, signal);
      }
    }
  }

  async #recover(error: unknown, signal: AbortSignal): Promise<void> {
    // Listing again would add to the load of a server that is already throttling.
    if (!(error instanceof TransportError || isThrottled(error))) this.#version = undefined;
    if (isExpired(error)) this.#log.debug({ error }, "Resource version expired; listing again");
    else {
      this.#failing = true;
      this.#log.warn({ error }, `${describeApiFailure(error) ?? "List or watch failed"}; retrying`);
    }
    const seconds = isThrottled(error) ? error.status.details?.retryAfterSeconds : undefined;
    if (seconds) await this.#options.clock.sleep(Math.min(seconds * 1000, MAX_RETRY_AFTER_MS), signal).catch(() => {});
    await this.#backoff.wait(signal);
  }

  async #list(signal: AbortSignal): Promise<string> {
    const { clock, metrics, namespace, labelSelector, fieldSelector, acceptList } = this.#options;
    const started = clock.monotonic();
    // Reusing unchanged objects keeps a relist from holding the cache twice.
    const prepare = (received: T): T => {
      const cached = this.#cache.get(objectKey(received));
      return cached && sameVersion(cached, received) ? cached : this.#prepare(received);
    };
    const options = { namespace, labelSelector, fieldSelector, limit: PAGE_SIZE, signal };
    const list = await listAll(this.#client, this.#type, options, prepare);
    metrics?.listed(list.items.length, (clock.monotonic() - started) / 1000);
    if (acceptList && !(await acceptList(signal))) return this.#list(signal);
    this.#replace(list.items);
    if (this.#synced) for (const handler of this.#handlers) handler.relisted?.();
    this.#synced = true;
    this.#version = this.#reached(list.metadata.resourceVersion);
    this.#firstList.resolve();
    return this.#version;
  }

  async #watch(resourceVersion: string, signal: AbortSignal): Promise<void> {
    const { clock, metrics, random = Math.random, namespace, labelSelector, fieldSelector } = this.#options;
    const started = clock.monotonic();
    const batches = await this.#client.watch(this.#type, {
      namespace,
      labelSelector,
      fieldSelector,
      resourceVersion,
      allowWatchBookmarks: true,
      timeoutSeconds: Math.round(300 * (1 + random())),
      signal,
    });
    if (this.#failing) this.#log.info({}, "Watch restored");
    this.#failing = false;
    let events = 0;
    const lasted = () => clock.monotonic() - started;
    const short = () => events === 0 && lasted() < SHORT_WATCH_MS;
    try {
      for await (const batch of batches) {
        events += batch.length;
        this.#backoff.reset();
        for (const event of batch) this.#apply(event);
      }
    } catch (error) {
      // A healthy watch is silent while nothing changes.
      if (!(error instanceof TransportError && error.cause instanceof SilenceError)) throw error;
    } finally {
      metrics?.watched(events, lasted() / 1000, short());
      // The watch was established, so reset the backoff regardless of how it ended.
      if (lasted() >= SHORT_WATCH_MS) this.#backoff.reset();
    }
    if (short() && !signal.aborted) throw new TransportError("the watch closed immediately after opening");
  }

  #apply({ type, object: received }: WatchEvent<T>): void {
    this.#version = this.#reached(received.metadata.resourceVersion);
    if (type === "BOOKMARK") return;
    const key = objectKey(received);
    const cached = this.#cache.get(key);
    if (type === "DELETED") {
      if (!cached || cached.metadata.uid !== received.metadata.uid) return;
      this.#cache.delete(key);
      this.#notify(this.#handlers, [
        { type: "delete", old: cached, resourceVersion: received.metadata.resourceVersion },
      ]);
      return;
    }
    if (cached && sameVersion(cached, received)) return;
    const object = this.#prepare(received);
    const handlers = this.#handlers;
    for (const difference of differences(cached, object)) {
      if (difference.type === "delete") this.#cache.delete(key);
      else this.#cache.set(key, difference.object);
      this.#notify(handlers, [difference]);
    }
  }

  /** Replaces the cache contents with prepared objects, then notifies handlers of the differences, deletions first. */
  #replace(items: readonly T[]): void {
    const found = new Map(items.map((item) => [objectKey(item), item]));
    const gone: Difference<T>[] = [];
    const changed: Difference<T>[] = [];
    for (const key of [...this.#cache.keys()]) {
      const old = this.#cache.get(key);
      if (!old || found.has(key)) continue;
      this.#cache.delete(key);
      gone.push({ type: "delete", old });
    }
    for (const [key, object] of found) {
      const old = this.#cache.get(key);
      if (old === object) continue;
      this.#cache.set(key, object);
      for (const difference of differences(old, object))
        (difference.type === "delete" ? gone : changed).push(difference);
    }
    this.#notify(this.#handlers, [...gone, ...changed]);
  }

  #prepare(received: T): T {
    const { transform, freeze } = this.#options;
    let object = received;
    if ("managedFields" in object.metadata) {
      const { managedFields: _, ...metadata } = object.metadata;
      object = { ...object, metadata };
    }
    if (transform) object = transform(object);
    return freeze ? deepFreeze(object) : object;
  }

  #notify(handlers: readonly InformerHandler<T>[], all: readonly Difference<T>[]): void {
    for (const difference of all) {
      for (const handler of handlers) {
        try {
          if (difference.type === "add") handler.add?.(difference.object);
          else if (difference.type === "update") handler.update?.(difference.object, difference.old);
          else handler.delete?.(difference.old, difference.resourceVersion);
        } catch (error) {
          const key = objectKey(difference.type === "delete" ? difference.old : difference.object);
          this.#log.error({ error, key }, "informer handler failed");
        }
      }
    }
  }

  #reached(version = ""): string {
    if (/^\d+$/.test(version)) this.#options.metrics?.reached(Number(version));
    return version;
  }
}

/** The notifications for replacing `old` with `object`. A recreated object is a delete and an add. */
function differences<T extends KubeObject>(old: T | undefined, object: T): readonly Difference<T>[] {
  const add: Difference<T> = { type: "add", object };
  if (!old) return [add];
  return old.metadata.uid === object.metadata.uid ? [{ type: "update", object, old }] : [{ type: "delete", old }, add];
}

function sameVersion(a: KubeObject, b: KubeObject): boolean {
  const { uid, resourceVersion } = a.metadata;
  return resourceVersion !== undefined && resourceVersion === b.metadata.resourceVersion && uid === b.metadata.uid;
}

/** Freezes a value recursively, so that mutating a shared object throws. For tests and development: it costs 8 µs per object. */
export function deepFreeze<T>(value: T): T {
  if (typeof value !== "object" || value === null || Object.isFrozen(value)) return value;
  Object.freeze(value);
  for (const member of Object.values(value)) deepFreeze(member);
  return value;
}
