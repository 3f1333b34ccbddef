/**
 * Keeps the files that servers have created or changed in their copies of a build, such as saves and crash dumps.
 * Failures and normal ends have separate folders and limits, so that neither evicts the other's files.
 */
import { constants, existsSync } from "node:fs";
import { copyFile, lstat, mkdir, readdir, rename, rm, statfs } from "node:fs/promises";
import { dirname, join, sep } from "node:path";
import { RESERVE_BYTES } from "#runtime/file-tree.ts";
import { removeTree } from "#runtime/remove-tree.ts";
import { type ChangedFile, changedFiles } from "../process/build-copies.ts";

export interface FileLimits {
  /** For its failures, and again for its normal ends. Servers without a fleet count as one fleet for each namespace. */
  readonly maxFleetBytes: number;
  readonly maxServerFiles: number;
}

export const FILE_LIMITS: FileLimits = { maxFleetBytes: 2 * 1024 ** 3, maxServerFiles: 1000 };

export interface KeptFiles {
  readonly bytes: number;
  /** How many files were beyond the limits, or could not be moved. */
  readonly omitted: number;
}

interface Owner {
  /** The pod's. */
  readonly uid: string;
  readonly namespace: string;
  readonly fleet?: string;
  readonly hasFailed: boolean;
}

const GROUPS = {
  failed: { folder: "failed", shareOfSpare: 1 / 2 },
  normal: { folder: "saved", shareOfSpare: 1 / 4 },
} as const;
type Group = (typeof GROUPS)[keyof typeof GROUPS];

const groupOf = ({ hasFailed }: Owner): Group => (hasFailed ? GROUPS.failed : GROUPS.normal);

/** For a file's entry, and for its folder. */
const OVERHEAD_BYTES = 8192;

const fleetOf = ({ namespace, fleet = "" }: Owner): string => `${namespace}/${fleet}`;

/** Each pod has a folder below `path`. Calls must not overlap. */
export class ServerFiles {
  readonly #path: string;
  readonly #limits: FileLimits;
  /** By the pod's UID, oldest first. */
  readonly #kept = new Map<string, { readonly group: Group; readonly fleet: string; readonly bytes: number }>();

  constructor(path: string, limits = FILE_LIMITS) {
    this.#path = path;
    this.#limits = limits;
  }

  /** Takes over the folders of these pods, and deletes any other. */
  async open(pods: readonly (Owner & { readonly endedAt: number; readonly files?: KeptFiles })[]): Promise<void> {
    for (const pod of pods.toSorted((a, b) => a.endedAt - b.endedAt))
      if (pod.files && existsSync(this.#folder(groupOf(pod), pod.uid)))
        this.#kept.set(pod.uid, { group: groupOf(pod), fleet: fleetOf(pod), bytes: pod.files.bytes });
    for (const group of Object.values(GROUPS))
      for (const uid of existsSync(this.#folder(group)) ? await readdir(this.#folder(group)) : [])
        if (this.#kept.get(uid)?.group !== group) await removeTree(this.#folder(group, uid));
  }

  /** Undefined if none of the pod's files are kept. */
  folderOf(uid: string): string | undefined {
    const kept = this.#kept.get(uid);
    return kept && this.#folder(kept.group, uid);
  }

  #folder({ folder }: Group, uid = ""): string {
    return join(this.#path, folder, uid);
  }

  /** Takes the changed files out of a container's scratch folder, the newest first. Undefined if there are none. */
  async keep(pod: Owner, scratch: string): Promise<KeptFiles | undefined> {
    const changed = (await changedFiles(scratch)).sort((a, b) => b.stats.ctimeMs - a.stats.ctimeMs);
    if (changed.length === 0) return undefined;
    const group = groupOf(pod);
    await mkdir(this.#folder(group), { recursive: true, mode: 0o700 });
    const { dev } = await lstat(this.#folder(group));
    // A move keeps the holes of a core dump, and a copy may not.
    const sizeOf = ({ stats }: ChangedFile): number =>
      OVERHEAD_BYTES + (stats.dev === dev ? stats.blocks * 512 : stats.size);
    const onDisk = changed.reduce((sum, file) => sum + (file.stats.dev === dev ? sizeOf(file) : 0), 0);
    const maxAllBytes = group.shareOfSpare * (await this.#spareBytes(onDisk));
    const chosen: ChangedFile[] = [];
    let bytes = 0;
    for (const file of changed) {
      const fits = bytes + sizeOf(file) <= Math.min(this.#limits.maxFleetBytes, maxAllBytes);
      if (!fits || chosen.length === this.#limits.maxServerFiles) continue;
      chosen.push(file);
      bytes += sizeOf(file);
    }
    await this.#shrink(group, this.#limits.maxFleetBytes - bytes, fleetOf(pod));
    await this.#shrink(group, maxAllBytes - bytes);
    let moved = 0;
    for (const file of chosen) if (await move(file, this.#folder(group, pod.uid))) moved++;
    if (moved > 0) this.#kept.set(pod.uid, { group, fleet: fleetOf(pod), bytes });
    else await removeTree(this.#folder(group, pod.uid));
    return { bytes, omitted: changed.length - moved };
  }

  async remove(uid: string): Promise<void> {
    const folder = this.folderOf(uid);
    if (folder) await removeTree(folder);
    this.#kept.delete(uid);
  }

  /** The space that copies of builds could use if nothing were kept. The next server also gets this one's space. */
  async #spareBytes(candidateBytes: number): Promise<number> {
    const { bavail, bsize } = await statfs(this.#path);
    const free = this.#kept.values().reduce((sum, { bytes }) => sum + bytes, bavail * bsize + candidateBytes);
    return free - RESERVE_BYTES;
  }

  /** Deletes a group's oldest folders of a fleet, or of all fleets. */
  async #shrink(group: Group, maxBytes: number, fleet?: string): Promise<void> {
    const folders = [...this.#kept].filter(
      ([, each]) => each.group === group && (fleet === undefined || each.fleet === fleet),
    );
    let excess = folders.reduce((sum, [, { bytes }]) => sum + bytes, -maxBytes);
    for (const [uid, { bytes }] of folders) {
      if (excess <= 0) return;
      await this.remove(uid);
      excess -= bytes;
    }
  }
}

/** A file keeps its mode and owner, because it may be a hard link to a save. The folders above it are private. */
async function move({ file, path }: ChangedFile, folder: string): Promise<boolean> {
  const inFolder = (bytes: string): Buffer => Buffer.concat([Buffer.from(folder + sep), Buffer.from(bytes, "latin1")]);
  const [from, to] = [Buffer.from(file, "latin1"), inFolder(path)];
  try {
    await mkdir(inFolder(dirname(path)), { recursive: true, mode: 0o700 });
    await rename(from, to).catch((error: NodeJS.ErrnoException) =>
      error.code === "EXDEV" ? copyFile(from, to, constants.COPYFILE_FICLONE) : Promise.reject(error),
    );
    return true;
  } catch {
    await rm(to, { force: true }).catch(() => {});
    return false;
  }
}
