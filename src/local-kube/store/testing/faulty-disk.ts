/** The real database, with commits that wait until a test lets them proceed, fail or be cut short by a crash. */
import { cpSync, statSync, truncateSync } from "node:fs";
import { join } from "node:path";
import { silentLogger } from "#runtime/logger.ts";
import { SqliteDatabase } from "../sqlite-database.ts";
import { openSqliteStore } from "../sqlite-store.ts";
import type { Store, StoredRow, StoreWrite } from "../store.ts";

export type OpenStore = (folder: string) => Promise<Store>;

export const inWorker: OpenStore = (folder) => openSqliteStore(folder, { log: silentLogger });

/** Much quicker to open than a worker thread. */
export const inThisThread: OpenStore = async (folder) => {
  const database = new SqliteDatabase(folder);
  return {
    firstRevision: database.firstRevision,
    async *load() {
      for (let page = database.slice(0, 2); page.rows.length > 0; page = database.slice(page.last, 2)) yield page.rows;
    },
    commit: async (writes) => database.commit(writes),
    close: async () => database.close(),
  };
};

/** SQLite refuses this row, after it has executed the statements before it. */
const INVALID_ROW: StoreWrite = { key: "/invalid/default/row", revision: 0.5, value: new Uint8Array(1) };

interface Commit extends PromiseWithResolvers<void> {
  readonly writes: readonly StoreWrite[];
  /** The log's size before the commit. Set once the commit is on disk. */
  logSize?: number;
}

export class FaultyDisk implements Store {
  readonly firstRevision: number;
  readonly #store: Store;
  readonly #folder: string;
  #commit: Commit | undefined;

  constructor(store: Store, folder: string) {
    this.#store = store;
    this.#folder = folder;
    this.firstRevision = store.firstRevision;
  }

  get isBusy(): boolean {
    return this.#commit !== undefined;
  }

  load(): AsyncIterable<readonly StoredRow[]> {
    return this.#store.load();
  }

  commit(writes: readonly StoreWrite[]): Promise<void> {
    if (this.#commit) throw new Error("two commits overlap");
    this.#commit = { writes, ...Promise.withResolvers<void>() };
    return this.#commit.promise;
  }

  close(): Promise<void> {
    return this.#store.close();
  }

  /** Puts the waiting commit on disk, without confirming it. */
  async write(): Promise<void> {
    const commit = this.#commit;
    if (!commit || commit.logSize !== undefined) return;
    commit.logSize = statSync(logIn(this.#folder)).size;
    await this.#store.commit(commit.writes);
  }

  async confirm(): Promise<void> {
    await this.write();
    this.#commit?.resolve();
    this.#commit = undefined;
  }

  /** Fails the waiting commit after a `fraction` of its rows. Returns false if no commit can fail. */
  async fail(fraction: number): Promise<boolean> {
    const commit = this.#commit;
    if (!commit || commit.logSize !== undefined) return false;
    const writes = commit.writes.toSpliced(Math.round(fraction * commit.writes.length), 0, INVALID_ROW);
    await this.#store.commit(writes).then(commit.resolve, commit.reject);
    this.#commit = undefined;
    return true;
  }

  /** Copies the files to `folder` as a crash would leave them, with a `fraction` of the unconfirmed commit's bytes. */
  async crash(folder: string, fraction: number): Promise<void> {
    cpSync(this.#folder, folder, { recursive: true });
    const { size } = statSync(logIn(folder));
    const confirmed = this.#commit?.logSize ?? size;
    truncateSync(logIn(folder), Math.round(confirmed + fraction * (size - confirmed)));
    await this.close();
  }
}

const logIn = (folder: string): string => join(folder, "objects.db-wal");
