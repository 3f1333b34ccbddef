/** Deletes the snapshots of copied builds that no fleet, revision or server uses any more. */

import { mappedCommand, mappingOf } from "#api/stadion/image-map.ts";
import type { Client } from "#kube/client.ts";
import { loadImages } from "#operations/images.ts";
import { pruneSnapshots } from "#operations/snapshots/prune.ts";
import { fleetUses, serverUses } from "#operations/used-images.ts";
import type { Clock } from "#runtime/clock.ts";
import { messageOf } from "#runtime/describe-error.ts";
import type { Logger } from "#runtime/logger.ts";
import type { Runnable } from "#runtime/runnable.ts";

const INTERVAL_MS = 15_000;

/** A cluster without snapshots makes no API call for it. */
export function snapshotCollector(dataDir: string, client: Client, clock: Clock, log: Logger): Runnable {
  return {
    name: "snapshot collector",
    run: async (signal) => {
      let reported: readonly string[] = [];
      while (!signal.aborted) {
        const errors = await collectSnapshots(dataDir, client, clock.now()).catch((error: unknown) => [error]);
        // A mount point fails every round.
        for (const error of errors)
          if (!reported.includes(messageOf(error))) log.warn({ error }, "Failed to delete unused snapshots");
        reported = errors.map(messageOf);
        await clock.sleep(INTERVAL_MS, signal).catch(() => {});
      }
    },
  };
}

/** Returns the errors of single snapshots. */
export const collectSnapshots = (dataDir: string, client: Client, now: number): Promise<unknown[]> =>
  pruneSnapshots(dataDir, (ids) => usesOf(client, ids), now);

async function usesOf(client: Client, ids: readonly string[]): Promise<Map<string, boolean>> {
  const map = await loadImages(client);
  const mappings = Object.values(map).flatMap((shared) => [
    shared,
    ...Object.values(shared.fleets ?? {}).map(({ mapping }) => mapping),
  ]);
  const mapped = new Set(mappings.map(({ snapshot }) => snapshot?.id));
  const uses = new Map(ids.filter((id) => mapped.has(id)).map((id) => [id, false]));
  // Servers are many, and rarely need to be read.
  for (const read of [async () => (await fleetUses(client)).uses, () => serverUses(client)]) {
    if (uses.values().every(Boolean)) break;
    // A user's mapping can hide that of a manifest, until it is removed.
    for (const { image, fleet } of await read())
      for (const mapping of [map[image], map[image] && mappingOf(map[image], fleet), mappedCommand(map, image, fleet)])
        if (mapping?.snapshot) uses.set(mapping.snapshot.id, true);
  }
  return uses;
}
