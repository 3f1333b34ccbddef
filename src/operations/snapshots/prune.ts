/** Deletes from the folder that `store.ts` describes. */
import { randomUUID } from "node:crypto";
import { existsSync, lstatSync, renameSync } from "node:fs";
import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { SNAPSHOT_ID } from "#api/stadion/image-map.ts";
import { removeTree } from "#runtime/remove-tree.ts";
import { claim, isClaimed, release } from "./claims.ts";
import { snapshotsFolder } from "./store.ts";

/** A command has this long to apply the fleet that uses its snapshot. */
const GRACE_MS = 30_000;

/** For each of the IDs that the cluster's image map has, whether anything uses it. */
type SnapshotUses = (ids: readonly string[]) => Promise<ReadonlyMap<string, boolean>>;

/**
 * Deletes the cluster's own snapshots that nothing uses, and what killed processes have left. Returns the errors of single entries,
 * which do not hold up the others.
 *
 * @param now in milliseconds since the epoch
 */
export async function pruneSnapshots(dataDir: string, usesOf: SnapshotUses, now: number): Promise<unknown[]> {
  const folder = snapshotsFolder(dataDir);
  if (!existsSync(folder)) return [];
  const names = await readdir(folder);
  const ids = names.filter((name) => SNAPSHOT_ID.test(name));
  const uses = ids.length > 0 ? await usesOf(ids) : new Map<string, boolean>();
  const errors: unknown[] = [];
  const discard = (name: string): void => renameSync(join(folder, name), join(folder, `removed-${randomUUID()}`));
  // Synchronous, so that a command either renews a snapshot in time or finds it gone.
  const visit = (name: string): void => {
    if (isAbandoned(name)) discard(name);
    // A snapshot can be in use without a claim, as after a restore.
    else if (uses.get(name)) claim({ dataDir, folder }, name);
    else if (uses.has(name) || (SNAPSHOT_ID.test(name) && isClaimed(dataDir, name))) {
      const isExpired = now - lstatSync(join(folder, name)).mtimeMs > GRACE_MS;
      if (isExpired && release({ dataDir, folder }, name)) discard(name);
    }
  };
  for (const name of names) {
    try {
      visit(name);
    } catch (error) {
      errors.push(error);
    }
  }
  for (const name of await readdir(folder))
    if (/^removed-[0-9a-f-]{36}$/.test(name)) await removeTree(join(folder, name)).catch((error) => errors.push(error));
  return errors;
}

function isAbandoned(name: string): boolean {
  const [, pid] = /^partial-(\d+)-[0-9a-f-]{36}$/.exec(name) ?? [];
  try {
    if (pid) process.kill(Number(pid), 0);
    return false;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === "ESRCH";
  }
}
