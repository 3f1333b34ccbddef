import type { PortRange } from "./port-range.ts";

export type PortTest = (port: number) => boolean;

/**
 * The ports of one range, with use counts. The least used are allocated first: while there are enough ports, any node
 * can run any server. After that, each port is shared by as few servers as possible, since each needs a different node.
 *
 * `take` and `put` are O(1): ports are bucketed by use count, and each stores its index in its bucket.
 */
export class PortPool {
  readonly range: PortRange;
  readonly #random: () => number;
  /** Use count and place in its bucket, by offset from `range.min`. */
  readonly #uses: Uint32Array;
  readonly #place: Uint32Array;
  readonly #buckets: number[][];
  #lowest = 0;

  /** `random` gives a number in [0, 1). */
  constructor(range: PortRange, random: () => number) {
    this.range = range;
    this.#random = random;
    const size = range.max - range.min + 1;
    this.#uses = new Uint32Array(size);
    this.#place = Uint32Array.from({ length: size }, (_, offset) => offset);
    this.#buckets = [Array.from({ length: size }, (_, offset) => offset)];
  }

  has(port: number): boolean {
    return port >= this.range.min && port <= this.range.max;
  }

  /** How many servers hold `port`. */
  uses(port: number): number {
    return this.#uses[port - this.range.min] ?? 0;
  }

  /**
   * Takes the `count` least used ports that are not in `except`, or fewer if the range runs out, in O(count + size of
   * `except`). Within a bucket, ports are taken consecutively from a random index: first those that pass the first of
   * `preferences`, then the second, and then any. Each port that a preference rejects costs one more step.
   */
  take(count: number, except: ReadonlySet<number>, preferences: readonly PortTest[] = []): readonly number[] {
    const taken = new Set<number>();
    for (let level = this.#lowest; level < this.#buckets.length && taken.size < count; level++) {
      const bucket = this.#buckets[level] ?? [];
      const start = Math.floor(this.#random() * bucket.length);
      for (const accepts of [...preferences, () => true])
        for (let step = 0; step < bucket.length && taken.size < count; step++) {
          const port = this.range.min + (bucket[(start + step) % bucket.length] ?? 0);
          if (!except.has(port) && accepts(port)) taken.add(port);
        }
    }
    // Done last, because holding a port moves it to the next bucket.
    for (const port of taken) this.hold(port);
    return [...taken];
  }

  /** Increments the use count of `port`, which must be in the range. */
  hold(port: number): void {
    this.#move(port - this.range.min, 1);
  }

  /** Decrements the use count of `port`. */
  put(port: number): void {
    this.#move(port - this.range.min, -1);
  }

  #move(offset: number, by: 1 | -1): void {
    const from = this.#uses[offset] ?? 0;
    const to = from + by;
    if (to < 0) throw new RangeError(`port ${offset + this.range.min} was released more often than it was allocated`);
    const source = this.#buckets[from] ?? [];
    const last = source.pop() ?? offset;
    const place = this.#place[offset] ?? 0;
    if (last !== offset) {
      source[place] = last;
      this.#place[last] = place;
    }
    this.#buckets[to] ??= [];
    const target = this.#buckets[to] ?? [];
    this.#place[offset] = target.length;
    target.push(offset);
    this.#uses[offset] = to;
    if (to < this.#lowest) this.#lowest = to;
    else while (this.#lowest < this.#buckets.length - 1 && this.#buckets[this.#lowest]?.length === 0) this.#lowest++;
  }
}
