import { setTimeout as sleep } from "node:timers/promises";
import { runInThisThread } from "../runtime/file-jobs.ts";
import { MountPointError, removeTree } from "../runtime/remove-tree.ts";

const RETRIES = 5;
const RETRY_STEP_MS = 100;

/** Returns the error if a game has left a mount point. Other errors are retried, because a process may still be exiting. */
export async function removeDataFolder(dataDir: string): Promise<MountPointError | undefined> {
  for (let attempt = 1; ; attempt++) {
    try {
      // The caller's tools may rewrite this code, and its source then fails in a worker.
      await removeTree(dataDir, runInThisThread);
      return undefined;
    } catch (error) {
      if (error instanceof MountPointError) return error;
      if (attempt > RETRIES) throw error;
      await sleep(attempt * RETRY_STEP_MS);
    }
  }
}
