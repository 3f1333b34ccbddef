/**
 * Folders that another user must reach, or whose path must be short. They usually live in /tmp, and a symbolic link in the state
 * folder records where. TMPDIR is not used, because it is often private or long.
 */
import {
  accessSync,
  chmodSync,
  chownSync,
  constants,
  lstatSync,
  mkdtempSync,
  readlinkSync,
  rmSync,
  statSync,
  symlinkSync,
} from "node:fs";
import { rm } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { removeTree } from "#runtime/remove-tree.ts";

export function canShareFolders(): boolean {
  try {
    accessSync("/tmp", constants.W_OK);
    return process.platform !== "win32";
  } catch {
    return false;
  }
}

/** Returns the folder that `link` records, or creates one in `parent`. Synchronous, so that containers that start together get the same. */
export function makeSharedFolder(link: string, group: number | undefined, parent = "/tmp"): string {
  const existing = targetOf(link);
  if (existing) return existing;
  const folder = mkdtempSync(join(parent, prefixOf(link)));
  rmSync(link, { force: true });
  symlinkSync(folder, link);
  if (group !== undefined) {
    chownSync(folder, -1, group);
    chmodSync(folder, 0o2750);
  } else if (process.getuid?.() === 0) {
    // A script that starts as root can change to any user.
    chmodSync(folder, 0o711);
  }
  return folder;
}

export async function removeSharedFolder(link: string): Promise<void> {
  const folder = targetOf(link);
  if (folder) await removeTree(folder);
  // A dangling link would fail tools that copy the data folder.
  await rm(link, { force: true });
}

/** The inode number keeps a copy of the state folder from claiming the folders of the original. */
const prefixOf = (link: string): string => `stadion-pod-${statSync(dirname(link)).ino}-`;

/** The folder that `link` records, if that still exists. */
export function targetOf(link: string): string | undefined {
  if (!lstatSync(link, { throwIfNoEntry: false })?.isSymbolicLink()) return undefined;
  const target = readlinkSync(link);
  const found = lstatSync(target, { throwIfNoEntry: false });
  const isOurs =
    found?.isDirectory() && found.uid === process.getuid?.() && basename(target).startsWith(prefixOf(link));
  return isOurs ? target : undefined;
}
