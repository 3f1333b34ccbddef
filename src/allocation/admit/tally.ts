/** Counts things in progress by key. A key without any takes no memory. */
export class Tally<Key> {
  readonly #counts = new Map<Key, number>();
  #total = 0;

  get total(): number {
    return this.#total;
  }

  of(key: Key): number {
    return this.#counts.get(key) ?? 0;
  }

  /** Counts one more, until the returned function is called. */
  add(key: Key): () => void {
    this.#change(key, 1);
    return () => this.#change(key, -1);
  }

  #change(key: Key, by: 1 | -1): void {
    const count = this.of(key) + by;
    this.#total += by;
    if (count > 0) this.#counts.set(key, count);
    else this.#counts.delete(key);
  }
}
