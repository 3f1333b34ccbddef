import { memberOf } from "#api/meta/json.ts";
import type { Labels } from "#api/meta/label-selector.ts";
import { deleteFrom } from "#api/meta/set-map.ts";
import type { StoredObject } from "./objects.ts";

/** The keys of a collection's objects, by their value of one label. */
export class LabelIndex {
  readonly #label: string;
  readonly #keys = new Map<string, Set<string>>();

  constructor(label: string, objects: ReadonlyMap<string, StoredObject>) {
    this.#label = label;
    for (const [key, stored] of objects) this.update(key, undefined, stored);
  }

  keysWith(value: string): Iterable<string> {
    return this.#keys.get(value) ?? [];
  }

  update(key: string, before: StoredObject | undefined, after: StoredObject | undefined): void {
    const [from, to] = [this.#valueOf(before), this.#valueOf(after)];
    if (from === to) return;
    if (to !== undefined) this.#keys.getOrInsertComputed(to, () => new Set()).add(key);
    if (from !== undefined) deleteFrom(this.#keys, from, key);
  }

  #valueOf(stored: StoredObject | undefined): string | undefined {
    const metadata = stored?.object.metadata as { readonly labels?: Labels } | undefined;
    return memberOf(metadata?.labels ?? {}, this.#label);
  }
}
