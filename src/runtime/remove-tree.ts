/**
 * Deletes a game's files without following a link or entering a mount point, because its saves may be behind either.
 * It occupies one I/O thread at a time. The library's caller runs it too, so it may use only what Node.js 20 has.
 */
import { chmod, lstat, readdir, rmdir, unlink } from "node:fs/promises";
import { sep } from "node:path";

export class MountPointError extends Error {
  override readonly name = "MountPointError";
  readonly code = "MountPoint";

  constructor(paths: readonly string[]) {
    super(`something is mounted at ${paths.join(", ")}, so that was not deleted`);
  }
}

const codeOf = (error: unknown): string | undefined => (error as NodeJS.ErrnoException).code;

function ignoreMissing(error: unknown): undefined {
  if (codeOf(error) !== "ENOENT") throw error;
}

/**
 * Deletes a file, a link or a folder, even a read-only one. The path need not exist. Mount points and their parent folders remain:
 * it deletes everything else, and then rejects with `MountPointError`.
 */
export async function removeTree(path: string): Promise<void> {
  const mounts: string[] = [];
  const remove = async (entry: Buffer, isFolder: boolean): Promise<void> => {
    try {
      return await (isFolder ? rmdir(entry) : unlink(entry));
    } catch (error) {
      // The kernel refuses a mount point before it looks at the contents. Device numbers would miss a bind mount.
      if (codeOf(error) === "EBUSY" && process.platform !== "win32") return void mounts.push(entry.toString());
      if (codeOf(error) !== "ENOTEMPTY" && codeOf(error) !== "EEXIST") throw error;
    }
    const known = mounts.length;
    if (((await lstat(entry)).mode & 0o700) !== 0o700) await chmod(entry, 0o700);
    // As bytes, because a game may have used a name that is not UTF-8.
    for (const child of await readdir(entry, { encoding: "buffer", withFileTypes: true }))
      await remove(Buffer.concat([entry, Buffer.from(sep), child.name]), child.isDirectory()).catch(ignoreMissing);
    if (mounts.length === known) await rmdir(entry);
  };
  await lstat(path)
    .then((stats) => remove(Buffer.from(path), stats.isDirectory()))
    .catch(ignoreMissing);
  if (mounts.length > 0) throw new MountPointError(mounts);
}
