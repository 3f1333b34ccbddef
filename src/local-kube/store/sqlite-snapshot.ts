/** Copies a store that another process may be writing. SQLite's backup API cannot, because the writer holds an exclusive lock. */
import { copyFile, mkdir, open, readFile, stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { databaseFile, SqliteDatabase } from "./sqlite-database.ts";
import { markerFile } from "./sqlite-marker.ts";
import { StoreError } from "./store.ts";

const WAL_FILE = `${databaseFile}-wal`;
const WAL_HEADER_BYTES = 32;
const MAX_ATTEMPTS = 100;

/**
 * The copy has every commit that finished before the call. Between checkpoints the main file is constant and the write-ahead log only
 * grows, so copying both gives what a crash would leave. If a checkpoint interferes, the copy is repeated.
 *
 * Do not call this in the writer's process: closing a file releases all of that process's POSIX locks on it.
 */
export async function snapshotStore(from: string, to: string): Promise<void> {
  await mkdir(to, { recursive: true, mode: 0o700 });
  for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
    const before = await checkpointStamp(from);
    await copyFile(join(from, databaseFile), join(to, databaseFile));
    const log = await readFile(join(from, WAL_FILE)).catch(ignoreMissing);
    if (before !== (await checkpointStamp(from))) continue;
    if (log) await writeFile(join(to, WAL_FILE), log);
    await copyFile(join(from, markerFile), join(to, markerFile)).catch(ignoreMissing);
    return verifyStore(to);
  }
  throw new StoreError(
    "StoreInUse",
    `${from} changed during each of ${MAX_ATTEMPTS} attempts to copy it; try again under less load`,
  );
}

/** Checks every row of a store that is not in use, and merges its log into the main file. Throws `StoreError`. */
function verifyStore(folder: string): void {
  new SqliteDatabase(folder).close();
}

/** Changes with each checkpoint, which writes the main file and gives the log's header a new salt. */
async function checkpointStamp(folder: string): Promise<string> {
  const { size, mtimeNs } = await stat(join(folder, databaseFile), { bigint: true });
  const header = Buffer.alloc(WAL_HEADER_BYTES);
  await using log = await open(join(folder, WAL_FILE)).catch(ignoreMissing);
  await log?.read(header);
  return `${size} ${mtimeNs} ${header.toString("hex")}`;
}

function ignoreMissing(error: NodeJS.ErrnoException): undefined {
  if (error.code !== "ENOENT") throw error;
}
