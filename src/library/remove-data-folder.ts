/** Runs in the caller's process too, so it may use only what Node.js 20 has. */
import { setTimeout as sleep } from "node:timers/promises";
import { MountPointError, removeTree } from "../runtime/remove-tree.ts";

const RETRIES = 5;
const RETRY_STEP_MS = 100;

/** Returns the error if a game has left a mount point. Other errors are retried, because a process may still be exiting. */
export async function removeDataFolder(dataDir: string): Promise<MountPointError | undefined> {
  for (let attempt = 1; ; attempt++) {
    try {
      await removeTree(dataDir);
      return undefined;
    } catch (error) {
      if (error instanceof MountPointError) return error;
      if (attempt > RETRIES) throw error;
      await sleep(attempt * RETRY_STEP_MS);
    }
  }
}
