import { ChangeHistory } from "./change-history.ts";
import { LabelIndex } from "./label-index.ts";
import { type Change, type Label, RevisionExpired, type StoredObject } from "./objects.ts";
import { inScope, WatchHub, type WatchScope } from "./watch-hub.ts";

/** Every write updates each index, and a client can select by any label. */
const MAX_INDEXES = 8;

/**
 * The committed objects of one collection, with its history and watchers. Keys are sorted lazily on list, because
 * writes are much more frequent than lists.
 */
export class Collection {
  readonly #byKey = new Map<string, StoredObject>();
  /** All keys when a list was last read, sorted. */
  #keys: readonly string[] = [];
  /** Keys added since then. */
  readonly #added = new Set<string>();
  /** Whether any of `#keys` has been deleted since then. */
  #lacking = false;
  /** All objects in key order, cached until the next change. */
  #list: readonly StoredObject[] | undefined;
  /** By label, for the labels that lists have selected by. The least recently used comes first. */
  readonly #indexes = new Map<string, LabelIndex>();
  readonly #history: ChangeHistory;
  readonly #hub: WatchHub;

  /** Keeps `history` changes; those up to `floor` are not known. */
  constructor(history: number, floor: number) {
    this.#history = new ChangeHistory(history, floor);
    this.#hub = new WatchHub(history);
  }

  get size(): number {
    return this.#byKey.size;
  }

  get watchers(): number {
    return this.#hub.size;
  }

  get(key: string): StoredObject | undefined {
    return this.#byKey.get(key);
  }

  /** Adds an object at startup without notifying watchers. */
  load(key: string, stored: StoredObject): void {
    this.#byKey.set(key, stored);
    this.#added.add(key);
    this.#indexes.clear();
  }

  list(namespace?: string, label?: Label): readonly StoredObject[] {
    if (label) {
      const keys = [...this.#indexOf(label.key).keysWith(label.value)];
      return this.#objectsAt(keys.filter((key) => inScope({ namespace }, key)).sort());
    }
    this.#sort();
    if (namespace === undefined) {
      this.#list ??= this.#objectsAt(this.#keys);
      return this.#list;
    }
    // "/" is followed by "0": everything between starts with the namespace and its slash.
    return this.#objectsAt(this.#keys.slice(this.#position(`${namespace}/`), this.#position(`${namespace}0`)));
  }

  /** Makes a committed change visible. Changes of a collection come in order of their revisions. */
  apply(key: string, change: Change): void {
    const after = change.type === "DELETED" ? undefined : change.stored;
    for (const index of this.#indexes.values()) index.update(key, this.#byKey.get(key), after);
    if (change.type === "DELETED") {
      this.#byKey.delete(key);
      if (!this.#added.delete(key)) this.#lacking = true;
    } else {
      if (!this.#byKey.has(key)) this.#added.add(key);
      this.#byKey.set(key, change.stored);
    }
    this.#list = undefined;
    this.#history.add({ key, change });
    this.#hub.deliver(key, change);
  }

  /** Changes after `since` (absent: later ones only). Throws `RevisionExpired`. */
  watch(since: number | undefined, scope: WatchScope, signal: AbortSignal): AsyncIterable<readonly Change[]> {
    const missed = since === undefined ? [] : this.#history.after(since);
    if (!missed) throw new RevisionExpired(`too old resource version: ${since}`);
    const wanted = missed.filter(({ key }) => inScope(scope, key)).map(({ change }) => change);
    return this.#hub.watch(scope, wanted, signal);
  }

  close(): void {
    this.#hub.close();
  }

  #indexOf(label: string): LabelIndex {
    const index = this.#indexes.get(label) ?? new LabelIndex(label, this.#byKey);
    this.#indexes.delete(label);
    this.#indexes.set(label, index);
    const [oldest = ""] = this.#indexes.keys();
    if (this.#indexes.size > MAX_INDEXES) this.#indexes.delete(oldest);
    return index;
  }

  /** The index of `key`, or its insertion point. */
  #position(key: string): number {
    let low = 0;
    for (let high = this.#keys.length; low < high;) {
      const middle = (low + high) >>> 1;
      if (this.#keys[middle]! < key) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** Merges the added keys into the sorted ones. */
  #sort(): void {
    if (this.#added.size === 0 && !this.#lacking) return;
    const added = [...this.#added].sort();
    const keys: string[] = [];
    let next = 0;
    for (const key of this.#keys) {
      if (!this.#byKey.has(key) || this.#added.has(key)) continue;
      while (next < added.length && added[next]! < key) keys.push(added[next++]!);
      keys.push(key);
    }
    this.#keys = keys.concat(added.slice(next));
    this.#added.clear();
    this.#lacking = false;
  }

  #objectsAt(keys: readonly string[]): readonly StoredObject[] {
    return keys.map((key) => this.#byKey.get(key)!);
  }
}
