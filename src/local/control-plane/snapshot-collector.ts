/** Deletes the snapshots of copied builds that no fleet, revision or server uses any more. */

import { mappedCommand } from "#api/stadion/image-map.ts";
import type { Client } from "#kube/client.ts";
import { loadImages } from "#operations/images.ts";
import { pruneSnapshots } from "#operations/snapshots/store.ts";
import { serverImages, usedImages } from "#operations/used-images.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Logger } from "#runtime/logger.ts";
import type { Runnable } from "#runtime/runnable.ts";

const INTERVAL_MS = 15_000;

/** A cluster without snapshots makes no API call for it. */
export function snapshotCollector(dataDir: string, client: Client, clock: Clock, log: Logger): Runnable {
  return {
    name: "snapshot collector",
    run: async (signal) => {
      for (;;) {
        await clock.sleep(INTERVAL_MS, signal).catch(() => {});
        if (signal.aborted) return;
        await collectSnapshots(dataDir, client, clock.now()).catch((error: unknown) =>
          log.warn({ error }, "Failed to delete unused snapshots"),
        );
      }
    },
  };
}

export const collectSnapshots = (dataDir: string, client: Client, now: number): Promise<void> =>
  pruneSnapshots(dataDir, (ids) => unusedOf(client, ids), now);

async function unusedOf(client: Client, ids: readonly string[]): Promise<string[]> {
  const map = await loadImages(client);
  const unused = new Set(ids);
  // Servers are many, and rarely need to be read.
  for (const read of [usedImages, serverImages]) {
    if (unused.size === 0) break;
    // A user's mapping can hide that of a manifest, until it is removed.
    for (const image of await read(client))
      for (const mapping of [map[image], mappedCommand(map, image)]) unused.delete(mapping?.snapshot?.id ?? "");
  }
  return [...unused];
}
