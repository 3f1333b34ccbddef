/**
 * Deletes a game's files without following a link or entering a mount point, because its saves may be behind either.
 * It occupies at most one I/O thread.
 */
import { type FileCalls, runFileJob } from "./file-jobs.ts";

export class MountPointError extends Error {
  override readonly name = "MountPointError";
  readonly code = "MountPoint";

  constructor(paths: readonly string[]) {
    super(`something is mounted at ${paths.join(", ")}, so that was not deleted`);
  }
}

/**
 * Deletes a file, a link or a folder, even a read-only one. The path need not exist. Mount points and their parent folders remain:
 * it deletes everything else, and then rejects with `MountPointError`.
 */
export async function removeTree(path: string, run: typeof runFileJob = runFileJob): Promise<void> {
  const mounts = await run(removeEntries, path);
  if (mounts.length > 0) throw new MountPointError(mounts);
}

/** A file job, which returns the mount points. */
async function removeEntries(
  { chmod, join, lstat, readdir, rmdir, unlink }: FileCalls,
  path: string,
): Promise<string[]> {
  const codeOf = (error: unknown): string | undefined => (error as NodeJS.ErrnoException).code;
  const ignoreMissing = (error: unknown): void => {
    if (codeOf(error) !== "ENOENT") throw error;
  };
  const [mounts, separator] = [[] as string[], Buffer.from(join("/"))];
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
      await remove(Buffer.concat([entry, separator, child.name]), child.isDirectory()).catch(ignoreMissing);
    if (mounts.length === known) await rmdir(entry);
  };
  await lstat(path)
    .then((stats) => remove(Buffer.from(path), stats.isDirectory()))
    .catch(ignoreMissing);
  return mounts;
}
