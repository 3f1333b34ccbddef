import { revisionHeadroom, type Store, type StoredRow, StoreError, type StoreWrite } from "../store.ts";

/** Hooks that delay or fail a commit. */
export interface MemoryStoreFaults {
  /** Awaited before each commit: a slow disk, or a gate. A rejection fails the commit. */
  beforeCommit?: (writes: readonly StoreWrite[]) => Promise<void> | void;
  /**
   * Awaited after the rows are written and before the commit resolves. A crash here leaves it applied but unconfirmed.
   */
  afterCommit?: (writes: readonly StoreWrite[]) => Promise<void> | void;
}

/** An in-memory `Store` for tests. `reopen` returns what a new process would find after a crash at this moment. */
export class MemoryStore implements Store {
  readonly firstRevision: number;
  readonly #rows: Map<string, StoredRow>;
  readonly #faults: MemoryStoreFaults;
  #reserved: number;
  #closed = false;

  constructor(faults: MemoryStoreFaults = {}, rows: Iterable<StoredRow> = [], reserved = 1) {
    this.#rows = new Map([...rows].map((row) => [row.key, row]));
    this.#faults = faults;
    this.firstRevision = reserved + 1;
    this.#reserved = this.firstRevision + revisionHeadroom;
  }

  get rows(): ReadonlyMap<string, StoredRow> {
    return this.#rows;
  }

  async *load(): AsyncGenerator<readonly StoredRow[]> {
    for (const row of [...this.#rows.values()]) yield [row];
  }

  async commit(writes: readonly StoreWrite[]): Promise<void> {
    if (this.#closed) throw new StoreError("StoreWriteFailed", "the store is closed");
    try {
      await this.#faults.beforeCommit?.(writes);
    } catch (cause) {
      throw new StoreError("StoreWriteFailed", "the store refused a write", { cause });
    }
    for (const { key, revision, value } of writes) {
      this.#reserved = Math.max(this.#reserved, revision + revisionHeadroom);
      if (value === null) this.#rows.delete(key);
      else this.#rows.set(key, { key, revision, value });
    }
    await this.#faults.afterCommit?.(writes);
  }

  async close(): Promise<void> {
    this.#closed = true;
  }

  /** Closes this store and returns a new one with the rows written so far. */
  reopen(faults: MemoryStoreFaults = {}): MemoryStore {
    this.#closed = true;
    return new MemoryStore(faults, this.#rows.values(), this.#reserved);
  }
}
