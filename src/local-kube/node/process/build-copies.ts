/** Gives each container of a copied build its own files, as a container runtime does with an image. */
import { existsSync, type Stats } from "node:fs";
import { lstat, rename, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { messageOf } from "#runtime/describe-error.ts";
import { type FileCalls, runFileJob } from "#runtime/file-jobs.ts";
import { type CopyOptions, copyTree, listTree, NoRoomError, type TreeEntry } from "#runtime/file-tree.ts";
import { removeTree } from "#runtime/remove-tree.ts";
import { Semaphore } from "#runtime/semaphore.ts";
import { ContainerConfigError } from "../environment/downward-api.ts";

/** The containers that are waiting for one snapshot. They take turns, so that the first server is Ready early. */
interface Queue {
  readonly turns: Semaphore;
  length: number;
  entries?: readonly TreeEntry[];
}

const COPY = "build";
/** It is written when the copy is complete. */
const OUTER_PACKAGE = "package.json";

export class BuildCopies {
  readonly #queues = new Map<string, Queue>();

  /**
   * Returns the copy in a container's scratch folder, which it makes only once. Rejects with `ContainerConfigError` if the
   * snapshot or the space is missing, so that the start is retried without back-off.
   */
  async provide(snapshot: string, scratch: string, options: CopyOptions): Promise<string> {
    const copy = join(scratch, COPY);
    if (existsSync(copy)) return copy;
    if (!existsSync(snapshot))
      throw new ContainerConfigError(
        `the snapshot of its build is missing, as after a restore. Repeat the fleet's run or apply, or put back ${snapshot}`,
      );
    const queue = this.#queues.getOrInsertComputed(snapshot, () => ({ turns: new Semaphore(1), length: 0 }));
    queue.length++;
    try {
      // An agent that was killed may have left one.
      const partial = `${copy}.partial`;
      await removeTree(partial);
      await queue.turns.run(async () => {
        queue.entries ??= await listTree(snapshot);
        await copyTree(snapshot, queue.entries, partial, options);
      }, options.signal);
      await hideOuterPackage(scratch);
      await rename(partial, copy);
      return copy;
    } catch (cause) {
      const message = `cannot copy its build: ${messageOf(cause)}`;
      throw cause instanceof NoRoomError ? new ContainerConfigError(message) : new Error(message, { cause });
    } finally {
      if (--queue.length === 0) this.#queues.delete(snapshot);
    }
  }
}

/** Otherwise Node.js would take a game's module type from whichever project contains the data folder. */
async function hideOuterPackage(scratch: string): Promise<void> {
  const file = join(scratch, OUTER_PACKAGE);
  await removeTree(file);
  await writeFile(file, "{}\n", { flag: "wx" });
}

export interface ChangedFile {
  /** The absolute path, and the path in the copy. A game can use any encoding for a name, so both have one character for each byte. */
  readonly file: string;
  readonly path: string;
  readonly stats: Pick<Stats, "dev" | "size" | "blocks" | "ctimeMs">;
}

/**
 * The regular files that were created or written in a scratch folder's copy. Follows no link, enters no other file system,
 * and skips what it cannot read. It compares times, because the snapshot may be gone.
 */
export async function changedFiles(scratch: string): Promise<ChangedFile[]> {
  const statOf = (name: string): Promise<Stats | undefined> => lstat(join(scratch, name)).catch(() => undefined);
  const root = await statOf(COPY);
  if (!root?.isDirectory()) return [];
  const marker = await statOf(OUTER_PACKAGE);
  return marker
    ? runFileJob(findChanged, { copy: join(scratch, COPY), device: root.dev, copiedAt: marker.mtimeMs })
    : [];
}

/** A file job. */
async function findChanged(
  { lstat, readdir, sep }: FileCalls,
  { copy, device, copiedAt }: { readonly copy: string; readonly device: number; readonly copiedAt: number },
): Promise<ChangedFile[]> {
  const skipUnreadable = (error: NodeJS.ErrnoException): undefined => {
    if (!error.syscall) throw error;
  };
  const root = Buffer.from(copy + sep).toString("latin1");
  const found: ChangedFile[] = [];
  const visit = async (prefix: string): Promise<void> => {
    for (const name of (await readdir(Buffer.from(root + prefix, "latin1"), "latin1").catch(skipUnreadable)) ?? []) {
      const path = prefix + name;
      const file = root + path;
      const stats = await lstat(Buffer.from(file, "latin1")).catch(skipUnreadable);
      if (stats?.isDirectory() && stats.dev === device) await visit(path + sep);
      if (!stats?.isFile()) continue;
      const { dev, size, blocks, ctimeMs, mtimeMs, birthtimeMs } = stats;
      // A copied file has the modification time of its original, which can be in the future. An unpacked one can have any.
      if (ctimeMs >= copiedAt && (mtimeMs >= copiedAt || birthtimeMs > copiedAt))
        found.push({ file, path, stats: { dev, size, blocks, ctimeMs } });
    }
  };
  await visit("");
  return found;
}
