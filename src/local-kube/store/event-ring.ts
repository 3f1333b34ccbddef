/** Limits of a log-like collection: it keeps the newest `limit` objects, each for `ttlMs` after its last write. */
export interface RingLimits {
  readonly limit: number;
  readonly ttlMs: number;
}

/** Tracks which keys to evict from a bounded collection. */
export class EventRing {
  readonly #limits: RingLimits;
  /** When each key was last written, oldest first. */
  readonly #written = new Map<string, number>();

  constructor(limits: RingLimits) {
    this.#limits = limits;
  }

  /** Records a write at `now`. Returns the key to evict, if any. */
  wrote(key: string, now: number): string | undefined {
    this.#written.delete(key);
    this.#written.set(key, now);
    if (this.#written.size <= this.#limits.limit) return undefined;
    const [oldest] = this.#written.keys();
    return oldest;
  }

  removed(key: string): void {
    this.#written.delete(key);
  }

  /** Up to `count` keys that have expired at `now`. */
  expired(now: number, count: number): string[] {
    const keys: string[] = [];
    for (const [key, written] of this.#written) {
      if (keys.length >= count || now - written < this.#limits.ttlMs) break;
      keys.push(key);
    }
    return keys;
  }
}
