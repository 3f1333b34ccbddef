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
  { chmod, lstat, readdir, rmdir, sep, unlink }: FileCalls,
  path: string,
): Promise<string[]> {
  const codeOf = (error: unknown): string | undefined => (error as NodeJS.ErrnoException).code;
  const ignoreMissing = (error: unknown): void => {
    if (codeOf(error) !== "ENOENT") throw error;
  };
  const mounts: string[] = [];
  const childrenOf = async (folder: string | Buffer): Promise<(readonly [string | Buffer, isFolder: boolean])[]> => {
    const named = typeof folder === "string" ? await readdir(folder, { withFileTypes: true }) : undefined;
    if (named?.every(({ name }) => !name.includes("\uFFFD")))
      return named.map((child) => [folder + sep + child.name, child.isDirectory()]);
    // A game may have used a name that is not UTF-8. Bytes are slower than text.
    const children = await readdir(folder, { encoding: "buffer", withFileTypes: true });
    return children.map((child) => [
      Buffer.concat([Buffer.from(folder), Buffer.from(sep), child.name]),
      child.isDirectory(),
    ]);
  };
  const remove = async (entry: string | Buffer, isFolder: boolean): Promise<void> => {
    try {
      return await (isFolder ? rmdir(entry) : unlink(entry));
    } catch (error) {
      // The kernel refuses a mount point before it looks at the contents. Device numbers would miss a bind mount.
      if (codeOf(error) === "EBUSY" && process.platform !== "win32") return void mounts.push(entry.toString());
      if (codeOf(error) !== "ENOTEMPTY" && codeOf(error) !== "EEXIST") throw error;
    }
    const known = mounts.length;
    if (((await lstat(entry)).mode & 0o700) !== 0o700) await chmod(entry, 0o700);
    for (const [child, isChildFolder] of await childrenOf(entry))
      await remove(child, isChildFolder).catch(ignoreMissing);
    if (mounts.length === known) await rmdir(entry);
  };
  await lstat(path)
    .then((stats) => remove(path, stats.isDirectory()))
    .catch(ignoreMissing);
  return mounts;
}
