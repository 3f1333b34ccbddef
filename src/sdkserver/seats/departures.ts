/**
 * Remembers which list values the game has deleted. An allocation cannot tell that such a player is returning, so without this,
 * a second deletion or a cleared list would cancel the new seat.
 */
import { hash } from "node:crypto";
import type { ListChange } from "../counts/decide-list.ts";

/** How many values are remembered. */
export const LIMIT = 1000;

/** A digest, because the game chooses how long a value is. */
const keyOf = (list: string, value: string): string => hash("sha256", JSON.stringify([list, value]), "base64");

export class Departures {
  /** The number of each value's last departure, oldest first. */
  readonly #numbers = new Map<string, number>();
  #count = 0;

  /** Records the deletions of a call. Returns its change, which no longer cancels the seats of players who were here before. */
  record(change: ListChange): ListChange {
    const { key: list, remove } = change;
    const release = change.release?.filter(({ value }) => !this.#numbers.has(keyOf(list, value)));
    const canceled = new Set(release?.map(({ value }) => value));
    for (const value of remove) if (!canceled.has(value)) this.#add(keyOf(list, value));
    return release ? { ...change, release } : change;
  }

  /** Returns a function that tells whether the game has deleted the value since this call. */
  watch(list: string, value: string): () => boolean {
    const count = this.#count;
    return () => (this.#numbers.get(keyOf(list, value)) ?? 0) > count;
  }

  #add(key: string): void {
    this.#numbers.delete(key);
    this.#numbers.set(key, ++this.#count);
    if (this.#numbers.size > LIMIT) this.#numbers.delete(this.#numbers.keys().next().value as string);
  }
}
