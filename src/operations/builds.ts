/** Identifies the build that a local command runs, by the contents of its program and scripts. */
import { createHash } from "node:crypto";
import { createReadStream, type Dirent, type Stats, statSync } from "node:fs";
import { open, readdir } from "node:fs/promises";
import { join, resolve } from "node:path";
import { pipeline } from "node:stream/promises";
import { attempt } from "#api/meta/attempt.ts";
import type { Build } from "#api/stadion/image-map.ts";

/** For one command. A file that does not fit is identified by its size and modification time. */
export const MAX_HASHED_BYTES: number = 256 * 1024 * 1024;
/** How many words of a command are looked up as files. */
const MAX_WORDS = 256;
const MAX_SEARCHED_FILES = 10_000;
/** Other files are left out, because an argument may as well name a log or a saved world that the game writes. */
const SCRIPT = /\.([cm]?[jt]s|py[cz]?|rb|lua|php|pl|(ba)?sh|ps1|jar|dll|exe|wasm|pck|gd|love)$/i;

/** The absolute paths of a command's program, and of the scripts and executables in its arguments. */
export async function buildFiles(command: readonly string[], cwd: string): Promise<readonly string[]> {
  const [program = "", ...args] = command;
  // An argument can also be `--flag=FILE`, or a shell's command line.
  const words = new Set([program, ...args, ...args.flatMap((arg) => arg.split(/[\s="';]+/))]);
  const own = statOf(process.execPath);
  const files = new Set<string>();
  for (const word of words.values().take(MAX_WORDS)) {
    const path = resolve(cwd, word);
    const stats = statOf(path);
    // Stadion's own Node.js changes with an upgrade, which must not replace servers.
    if (!stats?.isFile() || (stats.ino === own?.ino && stats.dev === own.dev)) continue;
    if (word === program || SCRIPT.test(path) || stats.mode & 0o111 || (await hasShebang(path))) files.add(path);
  }
  return [...files];
}

/** A missing file is part of the result too. */
export async function readBuild(files: readonly string[]): Promise<Build> {
  const build: Record<string, string> = {};
  let budget = MAX_HASHED_BYTES;
  for (const path of files) {
    const stats = statOf(path);
    if (!stats?.isFile()) build[path] = "missing";
    else {
      const fits = stats.size <= budget;
      if (fits) budget -= stats.size;
      build[path] = (fits && (await hashOf(path, stats.size))) || `stat:${stats.size}:${stats.mtimeMs}`;
    }
  }
  return build;
}

/** The files that both builds have, with different contents. */
export const changedFiles = (before: Build | undefined, after: Build): string[] =>
  Object.entries(before ?? {}).flatMap(([path, print]) => ((after[path] ?? print) === print ? [] : path));

const PARALLEL_READS = 32;

/** The entries of each folder below `root`, nearest first, without hidden ones and the paths in `skipped`. It follows no links. */
async function* foldersBelow(
  root: string,
  skipped: readonly (string | undefined)[],
): AsyncGenerator<(readonly [string, Dirent])[]> {
  const skips = new Set(skipped.map((path) => path && resolve(path)));
  const read = async (folder: string) =>
    (await readdir(folder, { withFileTypes: true }).catch(() => []))
      .map((entry) => [join(folder, entry.name), entry] as const)
      .filter(([path, { name }]) => !name.startsWith(".") && !skips.has(path));
  const folders = [root];
  for (let next = 0; next < folders.length;) {
    const batch = folders.slice(next, next + PARALLEL_READS);
    next += batch.length;
    for (const entries of await Promise.all(batch.map(read))) {
      for (const [path, entry] of entries) if (entry.isDirectory()) folders.push(path);
      yield entries;
    }
  }
}

const isNewer = (path: string, time: number): boolean => (statOf(path)?.ctimeMs ?? 0) > time;

/** One of the nearest files below `root` that was written after `time`, in milliseconds since the epoch. */
export async function newerFile(
  root: string,
  time: number,
  skipped: readonly (string | undefined)[],
): Promise<string | undefined> {
  let left = MAX_SEARCHED_FILES;
  for await (const entries of foldersBelow(root, skipped))
    for (const [path, entry] of entries) {
      if (entry.isFile() && isNewer(path, time)) return path;
      if (--left === 0) return undefined;
    }
  return undefined;
}

export interface FolderState {
  /** A digest of the paths in it. A folder's own times also change with its hidden files. */
  readonly listing: string;
  /** One of the nearest files that was written after the given time. */
  readonly newer: string | undefined;
}

/** Like `newerFile`, but it searches the whole folder. The files in `compared` are never newer. */
export async function scanFolder(
  root: string,
  skipped: readonly string[],
  { since, compared = [] }: { readonly since?: number; readonly compared?: readonly string[] } = {},
): Promise<FolderState> {
  const hash = createHash("sha256");
  let newer: string | undefined;
  for await (const entries of foldersBelow(root, skipped))
    for (const [path, entry] of entries) {
      hash.update(`${path}\0`);
      if (!newer && since && entry.isFile() && isNewer(path, since) && !compared.includes(path)) newer = path;
    }
  return { listing: hash.digest("hex").slice(0, 16), newer };
}

/** `undefined` for any text that is not the path of something, such as one that is too long. */
export function statOf(path: string): Stats | undefined {
  return attempt(() => statSync(path));
}

/** `undefined` for a program that may be run but not read. */
async function hashOf(path: string, size: number): Promise<string | undefined> {
  const hash = createHash("sha256");
  return pipeline(createReadStream(path, { end: size, highWaterMark: 1024 * 1024 }), hash).then(
    () => `sha256:${hash.digest("hex")}`,
    () => undefined,
  );
}

async function hasShebang(path: string): Promise<boolean> {
  try {
    await using file = await open(path);
    return (await file.read(Buffer.alloc(2))).buffer.toString() === "#!";
  } catch {
    return false;
  }
}
