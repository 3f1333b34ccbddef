/**
 * Keeps the snapshots of copied builds in the data folder, as a registry keeps images:
 *
 *     build-snapshots/<id>/                 a complete snapshot, which never changes
 *     build-snapshots/partial-<pid>-<uuid>/ one that this process is writing
 *     build-snapshots/removed-<uuid>/       one that is being deleted
 */
import { createHash, randomUUID } from "node:crypto";
import { createReadStream, existsSync, realpathSync } from "node:fs";
import { chown, mkdir, open, rename, stat, utimes } from "node:fs/promises";
import { basename, dirname, isAbsolute, join, relative, resolve } from "node:path";
import { isDeepStrictEqual } from "node:util";
import type { Snapshot } from "#api/stadion/image-map.ts";
import { systemClock } from "#runtime/clock.ts";
import { messageOf } from "#runtime/describe-error.ts";
import { copyTree, inside, listTree, type TreeEntry } from "#runtime/file-tree.ts";
import { removeTree } from "#runtime/remove-tree.ts";
import { Semaphore } from "#runtime/semaphore.ts";
import { statOf } from "../builds.ts";
import { StadionError } from "../errors.ts";
import { claim } from "./claims.ts";
import { realPath } from "./paths.ts";

/** As in the image that `init` describes. */
const SKIPPED_NAMES = [".git", ".stadion"];
/** The image map has limited room. The snapshot itself has every link. */
const MAX_RECORDED_LINKS = 50;
/** A file system commits concurrent flushes together. */
const CONCURRENT_FLUSHES = 16;

export const snapshotsFolder = (dataDir: string): string => resolve(dataDir, "build-snapshots");
export const snapshotFolder = (dataDir: string, { id }: Snapshot): string => join(snapshotsFolder(dataDir), id);
export const hasSnapshot = (dataDir: string, snapshot: Snapshot): boolean =>
  existsSync(snapshotFolder(dataDir, snapshot));

export interface ScanOptions {
  readonly dataDir: string;
  /** The path of a manifest, which is no part of the build that it describes. */
  readonly manifest?: string | undefined;
  readonly signal?: AbortSignal | undefined;
}

export interface BuildFiles {
  readonly root: string;
  /** Links have the targets that they have in a copy. */
  readonly entries: readonly TreeEntry[];
}

export interface SnapshotFiles extends BuildFiles {
  readonly snapshot: Snapshot;
}

export interface ScannedBuild extends SnapshotFiles {
  /** Stores the snapshot, unless it exists. Apply its fleet right afterwards. Rejects with `StadionError`. */
  keep(): Promise<void>;
}

/** Identifies the build in a folder by its contents, and writes nothing. Rejects with `StadionError`. */
export async function scanBuild(source: string, options: ScanOptions): Promise<ScannedBuild> {
  const { dataDir, signal } = options;
  const refuse = (cause: unknown): never => {
    signal?.throwIfAborted();
    const message = `cannot copy ${source} to ${snapshotsFolder(dataDir)}: ${messageOf(cause)}. The fleet is unchanged`;
    throw new StadionError("Refused", message, { cause });
  };
  const [root, data] = [realpathSync(source), realpathSync(dataDir)];
  if (root === data) refuse("it is the data folder");
  const list = (): Promise<TreeEntry[]> => listBuild(root, options);
  const entries = await list().catch(refuse);
  const outward = entries.filter(({ target = "" }) => isAbsolute(target) && statOf(target)?.isDirectory());
  const links = outward.slice(0, MAX_RECORDED_LINKS).map(({ path }) => path);
  const snapshot = { id: await hashOf(root, entries, signal).catch(refuse), source, links };
  const keep = () => store({ root, entries, list }, snapshot, options).catch(refuse);
  return { root, entries, snapshot, keep };
}

/** The entries that a snapshot of the folder would have. */
export async function listBuild(source: string, { dataDir, manifest }: ScanOptions): Promise<TreeEntry[]> {
  const root = realpathSync(source);
  const skipped = [realpathSync(dataDir), realPath(snapshotsFolder(dataDir)), manifest, ...SKIPPED_NAMES];
  const found = await listTree(root, skipped);
  return found.map((entry) => (entry.kind === "link" ? { ...entry, target: targetInCopy(root, entry) } : entry));
}

/** Undefined if the snapshot is missing, or cannot be read. */
export async function readSnapshot(dataDir: string, snapshot: Snapshot): Promise<SnapshotFiles | undefined> {
  const root = snapshotFolder(dataDir, snapshot);
  return listTree(root).then(
    (entries) => ({ root, entries, snapshot }),
    () => undefined,
  );
}

/** A link within the build stays within each copy. One that leaves it, as to the saves, still leads to the same place. */
function targetInCopy(root: string, { path, target = "" }: TreeEntry): string {
  const folder = dirname(join(root, path));
  const [asText, followed] = [resolve(folder, target), resolveTarget(folder, target)];
  // A stored snapshot can have the target as text, so a game may have its saves there.
  const written = followed !== asText && !statOf(followed) && statOf(asText) ? asText : followed;
  const own = [written, realPath(written)].find((each) => inside(root, each));
  return own ? relative(folder, own) || "." : written;
}

/** Like `resolve`, but a `..` after a link starts from that link's target, as in the kernel. */
function resolveTarget(folder: string, target: string): string {
  if (process.platform === "win32") return resolve(folder, target);
  const isLink = (path: string): boolean => realPath(path) !== join(realPath(dirname(path)), basename(path));
  const step = (at: string, part: string): string => resolve(part === ".." && isLink(at) ? realPath(at) : at, part);
  return target.split("/").reduce(step, isAbsolute(target) ? "/" : folder);
}

/** Times and owners are left out, so that the same build gets the same ID on a new machine. */
async function hashOf(root: string, entries: readonly TreeEntry[], signal: AbortSignal | undefined): Promise<string> {
  const hash = createHash("sha256");
  for (const { path, kind, mode, size, target } of entries) {
    hash.update(JSON.stringify([path, kind, mode & 0o700, size, target]));
    if (size === 0) continue;
    for await (const chunk of createReadStream(join(root, path), { end: size - 1, highWaterMark: 1024 * 1024, signal }))
      hash.update(chunk);
  }
  return hash.digest("hex").slice(0, 32);
}

interface Listing extends BuildFiles {
  /** Lists the folder again. */
  readonly list: () => Promise<readonly TreeEntry[]>;
}

/** Starts a snapshot's grace period. Returns false if it does not exist. */
function touch(folder: string): Promise<boolean> {
  const now = new Date(systemClock.now());
  return utimes(folder, now, now).then(
    () => true,
    () => false,
  );
}

async function store(
  { root, entries, list }: Listing,
  snapshot: Snapshot,
  { dataDir, signal }: ScanOptions,
): Promise<void> {
  const folder = snapshotFolder(dataDir, snapshot);
  // Root may be releasing to a cluster that runs as another user.
  const owner = process.getuid?.() === 0 ? await stat(dataDir) : undefined;
  const parent = dirname(folder);
  if ((await mkdir(parent, { recursive: true })) && owner) await chown(parent, owner.uid, owner.gid);
  const exists = await touch(folder);
  claim({ dataDir, folder: parent }, snapshot.id, owner);
  if (exists) return;
  const partial = join(parent, `partial-${process.pid}-${randomUUID()}`);
  try {
    // A snapshot is of no use without room for a server.
    await copyTree(root, entries, partial, { owner, copies: 2, signal });
    const after = await list();
    const changed = after.find((entry, at) => !isDeepStrictEqual(entry, entries[at])) ?? entries[after.length];
    if (changed)
      throw new Error(
        `${changed.path} changed meanwhile. Let the build finish, and keep logs and saves in another folder`,
      );
    const flushes = new Semaphore(CONCURRENT_FLUSHES);
    const flushEntry = async ({ path, kind }: TreeEntry): Promise<void> => {
      signal?.throwIfAborted();
      if (kind !== "link") await flush(join(partial, path));
    };
    await Promise.all(entries.map((entry) => flushes.run(() => flushEntry(entry))));
    await touch(partial);
    await flush(partial);
    await rename(partial, folder).catch(async (error: unknown) => {
      // Another command may have stored the same build.
      if (!(await touch(folder))) throw error;
    });
    await flush(parent);
  } finally {
    await removeTree(partial);
  }
}

/** After a power failure, a snapshot must be complete or absent. Windows can flush only what is open for writing. */
async function flush(path: string): Promise<void> {
  if (process.platform === "win32") return;
  await using file = await open(path);
  await file.sync();
}
