/** The thread that owns the database. It sends one reply per request, in order. */
import { parentPort, workerData } from "node:worker_threads";
import { SqliteDatabase } from "./sqlite-database.ts";
import { type StoredRow, StoreError, type StoreErrorCode, type StoreWrite } from "./store.ts";

export interface WorkerOptions {
  readonly folder: string;
  readonly minRevision: number;
  /** Extra milliseconds per commit, to simulate a slow disk. */
  readonly delayCommitMs: number;
}

export type Request =
  | { readonly op: "open" }
  | { readonly op: "slice"; readonly after: number; readonly limit: number }
  | { readonly op: "commit"; readonly writes: readonly StoreWrite[] }
  | { readonly op: "probe" }
  | { readonly op: "close" };

export interface Opened {
  readonly firstRevision: number;
  readonly discardedFrames: number;
}

export interface Slice {
  readonly rows: readonly StoredRow[];
  readonly last: number;
}

export type Reply =
  | { readonly ok: true; readonly value: Opened | Slice | undefined }
  | { readonly ok: false; readonly code: StoreErrorCode; readonly message: string; readonly cause: unknown };

function serve(port: NonNullable<typeof parentPort>, { folder, minRevision, delayCommitMs }: WorkerOptions): void {
  let database: SqliteDatabase | undefined;
  const opened = (): SqliteDatabase => {
    if (!database) throw new StoreError("StoreWriteFailed", `${folder} is not open`);
    return database;
  };
  const slowDown = () => {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, delayCommitMs);
  };

  const handle = (request: Request): Opened | Slice | undefined => {
    switch (request.op) {
      case "open":
        database = new SqliteDatabase(folder, minRevision);
        return { firstRevision: database.firstRevision, discardedFrames: database.discardedFrames };
      case "slice":
        return opened().slice(request.after, request.limit);
      case "commit":
        opened().commit(request.writes, 0, delayCommitMs > 0 ? slowDown : undefined);
        return undefined;
      case "probe":
        opened().probe();
        return undefined;
      case "close":
        database?.close();
        database = undefined;
        return undefined;
    }
  };

  const tidy = () => {
    try {
      database?.tidy();
    } catch {
      // No data is lost: it stays in the log, which keeps growing. A persistent disk error surfaces at the next commit.
    }
  };

  port.on("message", (request: Request) => {
    let reply: Reply;
    try {
      reply = { ok: true, value: handle(request) };
    } catch (error) {
      const { message, cause } = error as Error;
      const code = error instanceof StoreError ? error.code : "StoreWriteFailed";
      reply = { ok: false, code, message, cause };
    }
    port.postMessage(reply);
    // Checkpoint after replying, so that the commit is not delayed.
    if (request.op === "commit" || request.op === "probe") tidy();
    if (request.op === "close") port.close();
  });
}

if (parentPort) serve(parentPort, workerData as WorkerOptions);
