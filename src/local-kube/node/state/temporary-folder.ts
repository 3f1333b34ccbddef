/**
 * A game's TMPDIR. Its path must be short, to leave room for the name of a Unix socket, so it starts in /tmp. Games also save by renaming
 * a file from there into their own folder, which works only within one file system. If that rules out /tmp but not the state
 * folder, the path leads through a link to a folder on the state folder's file system.
 */
import { randomUUID } from "node:crypto";
import { constants, existsSync, statSync } from "node:fs";
import { access, chmod, mkdir, rename, rm, stat, symlink, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { MountPointError, removeTree } from "#runtime/remove-tree.ts";
import { makeSharedFolder, removeSharedFolder } from "./shared-folder.ts";

interface Folders {
  /** The pod's folder in /tmp. */
  readonly shared: string;
  /** The game's working directory. */
  readonly game: string;
  readonly state: string;
  /** The link that records the folder outside /tmp, for `removeSharedFolder`. */
  readonly record: string;
}

/** Creates or empties a game's TMPDIR, and returns its path. Rejects with `MountPointError` if the last run has left one. */
export async function placeTemporaryFolder({ shared, game, state, record }: Folders, group?: number): Promise<string> {
  const plain = join(shared, "tmp");
  // A pod keeps its path, because what its postStart hook has started outlasts a run.
  if (existsSync(plain) || (await canRename(shared, game))) return emptyFolder(plain);
  // A game that starts as root can change to any user, and other users cannot enter the state folder.
  const parent = process.getuid?.() === 0 ? nearestPublicFolder(state) : state;
  if (!(await canRename(parent, game))) return emptyFolder(plain);
  try {
    const target = makeSharedFolder(record, group, parent);
    await checkExecutable(target);
    // TMPDIR is below the link, because tools such as find do not follow a link at the end of a path.
    const link = join(shared, "d");
    await rm(link, { force: true });
    await symlink(target, link);
    return await emptyFolder(join(link, "t"));
  } catch (error) {
    if (error instanceof MountPointError) throw error;
    // Most games rename nothing, so this must not prevent a start.
    await removeSharedFolder(record).catch(() => {});
    return emptyFolder(plain);
  }
}

/** Replaces a folder with an empty one, and returns its path. */
export async function emptyFolder(folder: string): Promise<string> {
  await removeTree(folder);
  await mkdir(folder);
  // As in a Pod, for a script that changes its user. The parent folder limits access.
  await chmod(folder, 0o1777);
  return folder;
}

/** Whether files can be renamed from one folder to the other. It writes nothing. */
async function canRename(from: string, to: string): Promise<boolean> {
  if ((await stat(from)).dev !== (await stat(to)).dev) return false;
  // Linux also refuses between two mounts of one device, as with systemd's PrivateTmp. It says so before it looks for the file.
  const missing = randomUUID();
  const code = await rename(join(from, missing), join(to, missing)).catch((error: NodeJS.ErrnoException) => error.code);
  return code !== "EXDEV";
}

/** The deepest folder on a path that every user can reach. */
function nearestPublicFolder(folder: string): string {
  const parent = dirname(folder);
  if (parent === folder) return folder;
  const above = nearestPublicFolder(parent);
  return above === parent && statSync(folder).mode & constants.S_IXOTH ? folder : above;
}

/** Rejects if the folder is mounted with noexec. Java and .NET unpack native libraries into TMPDIR. */
async function checkExecutable(folder: string): Promise<void> {
  const file = join(folder, "exec-test");
  await writeFile(file, "", { mode: 0o700 });
  await access(file, constants.X_OK);
}
