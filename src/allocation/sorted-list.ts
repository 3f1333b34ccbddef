import type { Compare } from "#api/meta/object-order.ts";

const MAX_CHUNK = 256;

/** A sorted collection, stored in chunks so that a change moves few items. `compare` must be a total order. */
export class SortedList<T> {
  readonly #chunks: T[][] = [];
  readonly #compare: Compare<T>;
  #size = 0;

  constructor(compare: Compare<T>) {
    this.#compare = compare;
  }

  get size(): number {
    return this.#size;
  }

  get first(): T | undefined {
    return this.#chunks[0]?.[0];
  }

  get last(): T | undefined {
    return this.#chunks.at(-1)?.at(-1);
  }

  /** The first item that satisfies `test`. */
  find(test: (item: T) => boolean): T | undefined {
    for (const chunk of this.#chunks) for (const item of chunk) if (test(item)) return item;
    return undefined;
  }

  /** All items in order. The list must not change meanwhile. */
  *values(): Generator<T, undefined> {
    for (const chunk of this.#chunks) yield* chunk;
  }

  /** The items that sort after `start`, which need not be in the list. The list must not change meanwhile. */
  *after(start: T): Generator<T> {
    const { chunkIndex, index } = this.#locate(start);
    const [first = [], ...others] = this.#chunks.slice(chunkIndex);
    yield* first.slice(index).filter((item, at) => at > 0 || this.#compare(item, start) > 0);
    for (const chunk of others) yield* chunk;
  }

  toArray(): T[] {
    return this.#chunks.flat();
  }

  add(item: T): void {
    const { chunk, chunkIndex, index } = this.#locate(item);
    if (this.#size++ === 0) this.#chunks.push(chunk);
    chunk.splice(index, 0, item);
    if (chunk.length > MAX_CHUNK) this.#chunks.splice(chunkIndex + 1, 0, chunk.splice(MAX_CHUNK / 2));
  }

  delete(item: T): void {
    const { chunk, chunkIndex, index } = this.#locate(item);
    if (chunk[index] !== item) return;
    this.#size--;
    chunk.splice(index, 1);
    if (chunk.length === 0) this.#chunks.splice(chunkIndex, 1);
  }

  #locate(item: T): { chunk: T[]; chunkIndex: number; index: number } {
    const chunks = this.#chunks;
    const chunkIndex = lowerBound(chunks.length - 1, (at) => this.#compare(chunks[at]?.at(-1) as T, item) < 0);
    const chunk = chunks[chunkIndex] ?? [];
    return { chunk, chunkIndex, index: lowerBound(chunk.length, (at) => this.#compare(chunk[at] as T, item) < 0) };
  }
}

function lowerBound(length: number, isBefore: (index: number) => boolean): number {
  let low = 0;
  let high = length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (isBefore(middle)) low = middle + 1;
    else high = middle;
  }
  return low;
}
