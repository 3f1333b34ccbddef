/**
 * Lists and copies a tree of files without following its links. Unlike `fs.cp`, these functions never
 * occupy all four of Node.js' I/O threads. A game's SDK call needs one to write the agent's journal.
 */
import { constants, type Stats } from "node:fs";
import { copyFile, lchown, mkdir, rm, statfs } from "node:fs/promises";
import { isAbsolute, join, relative, resolve, sep } from "node:path";
import { FEW_CALLS, type FileCalls, runFileJob, runInThisThread, runInWorker } from "./file-jobs.ts";
import { removeTree } from "./remove-tree.ts";
import { Semaphore } from "./semaphore.ts";

export interface TreeEntry extends Pick<Stats, "mode" | "size" | "mtimeMs" | "ctimeMs"> {
  /** Relative to the root. */
  readonly path: string;
  readonly kind: "folder" | "file" | "link";
  /** Of a link. */
  readonly target?: string;
}

export interface CopyOptions {
  /** Only root can set it. */
  readonly owner?: Pick<Stats, "uid" | "gid"> | undefined;
  /** For how many copies the disk must have room. Default 1. */
  readonly copies?: number;
  readonly signal?: AbortSignal | undefined;
}

export class NoRoomError extends Error {
  override readonly name = "NoRoomError";
  readonly code = "NoRoom";
}

const MIB = 1024 * 1024;
/** No copy takes this space, so that running games can save, and the cluster can write its database. */
export const RESERVE_BYTES: number = 256 * MIB;
const THREADS = 2;
const threads = new Semaphore(THREADS);
/** The bytes that each running copy of this process has yet to write, in memory that it shares with its worker. */
const unwritten = new Set<Float64Array>();

/** `./NAME` with forward slashes, or `undefined` if the path is outside the folder. */
export function inside(folder: string, path: string): string | undefined {
  const way = relative(folder, resolve(folder, path));
  const parts = way.split(sep);
  return parts[0] === ".." || isAbsolute(way) ? undefined : `./${parts.join("/")}`;
}

/** Sorted, with each folder before its entries. Sockets, pipes and devices are left out, and so are the `skipped` names and absolute paths. */
export const listTree = (root: string, skipped: readonly (string | undefined)[] = []): Promise<TreeEntry[]> =>
  runFileJob(listEntries, { root: join(root, sep), skipped });

/** A file job. `root` ends with a separator. */
async function listEntries(
  { lstat, readdir, readlink, sep }: FileCalls,
  { root, skipped }: { readonly root: string; readonly skipped: readonly (string | undefined)[] },
): Promise<TreeEntry[]> {
  const entries: TreeEntry[] = [];
  const visit = async (prefix: string): Promise<void> => {
    for (const name of (await readdir(root + prefix)).sort()) {
      const path = prefix + name;
      const file = root + path;
      if (skipped.includes(file) || skipped.includes(name)) continue;
      const stats = await lstat(file).catch((cause: NodeJS.ErrnoException) => {
        // Node.js has replaced the bytes that it could not decode.
        if (cause.code !== "ENOENT" || !name.includes("\uFFFD")) throw cause;
        throw new Error(`file names must be UTF-8, but ${JSON.stringify(path)} is not. Rename it`, {
          cause,
        });
      });
      const { size, mtimeMs, ctimeMs } = stats;
      const mode = stats.mode & 0o777;
      const entry = { path, mode, size: 0, mtimeMs: 0, ctimeMs: 0 };
      if (stats.isFile()) entries.push({ path, mode, size, mtimeMs, ctimeMs, kind: "file" });
      else if (stats.isSymbolicLink()) entries.push({ ...entry, kind: "link", target: await readlink(file) });
      else if (stats.isDirectory()) {
        entries.push({ ...entry, kind: "folder" });
        await visit(path + sep);
      }
    }
  };
  await visit("");
  return entries;
}

/**
 * Copies the entries of `from` into the new folder `to`, with reflinks where the file system has them. Files keep their modes and
 * modification times. Rejects with `NoRoomError` or a system error, and then leaves nothing at `to`.
 */
export async function copyTree(
  from: string,
  entries: readonly TreeEntry[],
  to: string,
  { owner, copies = 1, signal }: CopyOptions = {},
): Promise<void> {
  const left = new Float64Array(new SharedArrayBuffer(8));
  // Without COPYFILE_EXCL the new file is truncated first, and ext4 then writes it to disk as soon as it is closed.
  const flags = constants.COPYFILE_EXCL | constants.COPYFILE_FICLONE;
  const copy = { from, to, flags, left, owner: owner && { uid: owner.uid, gid: owner.gid } };
  const create = async (entry: TreeEntry): Promise<void> => {
    signal?.throwIfAborted();
    await runInThisThread(createEntries, { ...copy, entries: [entry] });
  };
  await mkdir(to);
  try {
    const { folder = [], file = [], link = [] } = Object.groupBy(entries, ({ kind }) => kind);
    const { bavail, bsize } = await statfs(to);
    const free = unwritten.values().reduce((rest, [bytes = 0]) => rest - bytes, bavail * bsize);
    left[0] = file.reduce((sum, { size }) => sum + Math.ceil(size / bsize) * bsize, 0);
    const needed = copies * left[0] + RESERVE_BYTES;
    if (needed <= free) unwritten.add(left);
    else if (!(await hasReflinks(from, file, to)))
      throw new NoRoomError(`the disk is too full, because this needs ${Math.ceil(needed / MIB)} MiB of free space`);
    // Links come last, because Windows looks at a link's target to choose its type.
    if (entries.length > FEW_CALLS)
      await runInWorker(createEntries, { ...copy, entries: [...folder, ...file, ...link] }, signal);
    else {
      for (const entry of folder) await create(entry);
      await inThreads(file, create);
      for (const entry of link) await create(entry);
    }
    if (owner) await lchown(to, owner.uid, owner.gid);
  } catch (error) {
    await removeTree(to);
    throw error;
  } finally {
    unwritten.delete(left);
  }
}

interface Copy extends Pick<CopyOptions, "owner"> {
  readonly from: string;
  readonly to: string;
  readonly entries: readonly TreeEntry[];
  readonly flags: number;
  readonly left: Float64Array;
}

/** A file job. */
async function createEntries(files: FileCalls, { from, to, entries, flags, left, owner }: Copy): Promise<void> {
  for (const { path, kind, mode, size, mtimeMs, target = "" } of entries) {
    const file = to + files.sep + path;
    if (kind === "folder") await files.mkdir(file, { mode: mode | 0o700 });
    else if (kind === "link") await files.symlink(target, file);
    else await files.copyFile(from + files.sep + path, file, flags);
    const time = new Date(mtimeMs);
    if (kind === "file") await files.utimes(file, time, time);
    if (owner) await files.lchown(file, owner.uid, owner.gid);
    left[0] = (left[0] ?? 0) - size;
  }
}

async function hasReflinks(from: string, files: readonly TreeEntry[], to: string): Promise<boolean> {
  const [sample, probe] = [files.find(({ size }) => size > 0), join(to, "probe")];
  try {
    if (sample) await copyFile(join(from, sample.path), probe, constants.COPYFILE_FICLONE_FORCE);
    return sample !== undefined;
  } catch {
    return false;
  } finally {
    await rm(probe, { force: true });
  }
}

/** Rejects with the first error, once no task is running. */
async function inThreads<T>(items: readonly T[], task: (item: T) => Promise<void>): Promise<void> {
  const [queue, failed] = [items.values(), new AbortController()];
  const work = async (): Promise<void> => {
    for (const item of queue) await threads.run(() => task(item), failed.signal);
  };
  await Promise.all(Array.from({ length: THREADS }, () => work().catch((error: unknown) => failed.abort(error))));
  failed.signal.throwIfAborted();
}
