import { controllerOf, type KubeObject, objectKey } from "#api/meta/object.ts";
import { isNewerVersion } from "#api/meta/object-order.ts";
import { isAlreadyExists, isObjectNotFound, isRejected, unlessDeleted } from "#api/meta/status.ts";
import type { Informer } from "#kube/runtime/informer.ts";
import { forEachConcurrently } from "./for-each-concurrently.ts";
import { BY_OWNER } from "./informers.ts";

/** A version of an object that is ahead of the cache. */
interface Entry<T> {
  readonly object: T;
  /** A request deleted this version, or did not find it. */
  readonly isRemoved: boolean;
  /** When to ask the API whether the object exists, if it is still not in the cache. */
  verifyAt?: number;
}

interface Verification<T> {
  /** Gets an object from the API. */
  readonly read: (name: string) => Promise<T>;
  /** Called if the owner has no such object. */
  readonly onMissing?: (name: string) => void;
}

/** How many objects `settle` reads at once, and how many overdue ones in all. */
const MAX_READS = 16;

/**
 * A cache as its controller's own requests have left it, so that the controller neither repeats a step nor conflicts with itself
 * while the watch lags. For each name, the highest resource version wins.
 *
 * A controller that counts an owner's objects sends its writes through `create` and `update`, and calls `settle` before `ownedBy`.
 * That resolves every write whose response was lost. Losing this state, as in a restart, is safe because the caches are listed again.
 */
export class OwnWrites<T extends KubeObject> {
  readonly #informer: Pick<Informer<T>, "lister">;
  readonly #unseenMs: number;
  readonly #entries = new Map<string, Entry<T>>();
  /** The owner UID for each key whose state only the API knows. */
  readonly #unknown = new Map<string, string | undefined>();
  /** For each request in flight that may return an uncached object, the UIDs deleted under its key meanwhile. */
  readonly #requests = new Set<{ readonly key: string; readonly deleted: Set<string | undefined> }>();

  /** `unseenMs` is how long a new object may take to reach the cache. One that is deleted during a gap in the watch never does. */
  constructor(informer: Pick<Informer<T>, "lister" | "addHandler">, unseenMs: number = 10_000) {
    this.#informer = informer;
    this.#unseenMs = unseenMs;
    const shown = (object: T): void => {
      if (this.#entries.size > 0 && !this.#entryAheadOf(object)) this.#entries.delete(objectKey(object));
    };
    informer.addHandler({ add: shown, update: shown, delete: (object) => this.#deleted(object) });
  }

  /** The latest known version of a cached object; undefined if it is not cached or was removed. */
  get(key: string): T | undefined {
    const cached = this.#informer.lister.get(key);
    return cached && !this.#entryAheadOf(cached)?.isRemoved ? this.newest(cached) : undefined;
  }

  /** The given object, or a later version that this controller wrote. */
  newest(cached: T): T {
    return this.#entryAheadOf(cached)?.object ?? cached;
  }

  /** The names of an owner's objects whose writes or removal the cache does not show yet. */
  namesAhead(owner: KubeObject): readonly (string | undefined)[] {
    return this.#entriesOf(owner).map(([, { object }]) => object.metadata.name);
  }

  /** The latest known versions of an owner's objects, including those that are not cached yet. `cached` may be a part of them. */
  ownedBy(owner: KubeObject, cached = this.#informer.lister.byIndex(BY_OWNER, owner.metadata.uid ?? "")): readonly T[] {
    const entries = this.#entriesOf(owner).map(([, entry]) => entry);
    if (entries.length === 0) return cached;
    const names = new Set(entries.map(({ object }) => object.metadata.name));
    return [
      ...cached.filter(({ metadata }) => !names.has(metadata.name)),
      ...entries.filter(({ isRemoved }) => !isRemoved).map(({ object }) => object),
    ];
  }

  /** Records the result of a write, unless the object has since left the cache. */
  wrote(object: T): T {
    if (this.#isTracked(object)) this.#record(object, false);
    return object;
  }

  /** Hides an object that a request deleted, until the cache shows its deletion or a later version. */
  removed(object: T): void {
    if (this.#isTracked(object)) this.#record(object, true);
  }

  /** Sends the creation of `wanted`, which must have a name, and records the outcome. Rejects with the API's error. */
  async create(wanted: T, send: () => Promise<T>): Promise<T> {
    try {
      return await this.#fetch(objectKey(wanted), send, () => true);
    } catch (error) {
      if (!isRejected(error) || isAlreadyExists(error)) this.#unknown.set(objectKey(wanted), ownerOf(wanted));
      throw error;
    }
  }

  /** Sends an update of `known` and records the outcome. Rejects with the API's error. */
  async update(known: T, send: () => Promise<T>): Promise<T> {
    try {
      return this.wrote(await send());
    } catch (error) {
      if (isObjectNotFound(error)) this.removed(known);
      else if (!isRejected(error)) this.#unknown.set(objectKey(known), ownerOf(known));
      throw error;
    }
  }

  /** Makes `settle` look for an object that may exist without being cached, such as one that another leader created. */
  expect(owner: KubeObject, name: string): void {
    const key = `${owner.metadata.namespace}/${name}`;
    if (!this.#informer.lister.get(key) && !this.#entries.has(key)) this.#unknown.set(key, owner.metadata.uid);
  }

  /**
   * Reads an owner's objects whose last write has an unknown outcome, or that are overdue in the cache. `now` is
   * in milliseconds, on the same clock as for `recheckAfter`.
   */
  async settle(owner: KubeObject, now: number, verification: Verification<T>): Promise<void> {
    const unknown = [...this.#unknown].filter(([, uid]) => uid === owner.metadata.uid);
    const overdue = this.#unseen(owner, now).filter(([, verifyAt]) => verifyAt <= now);
    const keys = new Set([...unknown, ...overdue.slice(0, MAX_READS)].map(([key]) => key));
    const failed: unknown[] = [];
    let allExist = true;
    const verify = async (key: string): Promise<void> => {
      if (!(await this.#verify(owner, key, verification))) allExist = false;
    };
    await forEachConcurrently(MAX_READS, [...keys], verify, failed);
    if (failed.length > 0) throw failed[0];
    // Then the watch is only behind, and reading thousands of objects would add to the load that delays it.
    if (allExist)
      for (const [key] of overdue) {
        const entry = this.#entries.get(key);
        if (entry) entry.verifyAt = now + this.#unseenMs;
      }
  }

  /** Milliseconds until `settle` has an object to read, which no event would announce; undefined if all are cached. */
  recheckAfter(owner: KubeObject, now: number): number | undefined {
    if (this.#unknown.values().some((uid) => uid === owner.metadata.uid)) return 0;
    const first = this.#unseen(owner, now).reduce((min, [, verifyAt]) => Math.min(min, verifyAt), Infinity);
    return first < Infinity ? Math.max(0, first - now) : undefined;
  }

  /** Drops what is known of a deleted owner's objects. */
  forget(owner: KubeObject): void {
    for (const [key] of this.#entriesOf(owner)) this.#entries.delete(key);
    for (const [key, uid] of this.#unknown) if (uid === owner.metadata.uid) this.#unknown.delete(key);
  }

  /** Returns whether the owner has an object with this key. */
  async #verify(owner: KubeObject, key: string, { read, onMissing }: Verification<T>): Promise<boolean> {
    const name = key.slice(key.indexOf("/") + 1);
    const isOwned = (object: T): boolean => ownerOf(object) === owner.metadata.uid;
    const cached = this.#informer.lister.get(key);
    const found = await unlessDeleted(this.#fetch(key, () => read(name), isOwned));
    this.#unknown.delete(key);
    if (found && isOwned(found)) return true;
    onMissing?.(name);
    const latest = cached && this.newest(cached);
    this.#entries.delete(key);
    if (latest && isOwned(latest)) this.removed(latest);
    return false;
  }

  /** Records the object that a request returns, unless the cache showed its deletion before the response arrived. */
  async #fetch(key: string, send: () => Promise<T>, isWanted: (object: T) => boolean): Promise<T> {
    const request = { key, deleted: new Set<string | undefined>() };
    this.#requests.add(request);
    try {
      const object = await send();
      if (isWanted(object) && !request.deleted.has(object.metadata.uid)) this.#record(object, false);
      return object;
    } finally {
      this.#requests.delete(request);
    }
  }

  #record(object: T, isRemoved: boolean): void {
    const key = objectKey(object);
    const [cached, known] = [this.#informer.lister.get(key), this.#entries.get(key)?.object];
    const entry = { object, isRemoved };
    if ((!cached || isAhead(entry, cached)) && !(known && isNewerVersion(known, object))) this.#entries.set(key, entry);
  }

  #deleted(object: T): void {
    const { uid } = object.metadata;
    const key = objectKey(object);
    if (this.#entries.get(key)?.object.metadata.uid === uid) this.#entries.delete(key);
    for (const request of this.#requests) if (request.key === key) request.deleted.add(uid);
  }

  #isTracked(object: T): boolean {
    const key = objectKey(object);
    const versions = [this.#informer.lister.get(key), this.#entries.get(key)?.object];
    return versions.some((each) => each && each.metadata.uid === object.metadata.uid);
  }

  #entryAheadOf(object: T): Entry<T> | undefined {
    const entry = this.#entries.get(objectKey(object));
    return entry && isAhead(entry, object) ? entry : undefined;
  }

  #entriesOf({ metadata: { uid } }: KubeObject): readonly (readonly [key: string, entry: Entry<T>])[] {
    return [...this.#entries].filter(([, { object }]) => ownerOf(object) === uid);
  }

  /** The owner's objects that have not reached the cache. The wait for each starts when it is first found here. */
  #unseen(owner: KubeObject, now: number): readonly (readonly [key: string, verifyAt: number])[] {
    return this.#entriesOf(owner)
      .filter(([key, { object }]) => this.#informer.lister.get(key)?.metadata.uid !== object.metadata.uid)
      .map(([key, entry]) => {
        entry.verifyAt ??= now + this.#unseenMs;
        return [key, entry.verifyAt];
      });
  }
}

const ownerOf = (object: KubeObject): string | undefined => controllerOf(object)?.uid;

const isAhead = ({ object, isRemoved }: Entry<KubeObject>, cached: KubeObject): boolean =>
  isRemoved ? !isNewerVersion(cached, object) : isNewerVersion(object, cached);
