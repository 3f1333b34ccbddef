/** What `run` and `apply` check before a fleet gets a new snapshot. */
import { join } from "node:path";
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import type { Snapshot } from "#api/stadion/image-map.ts";
import { StadionError } from "../errors.ts";
import { changedLinks } from "./links.ts";
import { originalCodeWarnings } from "./original-code.ts";
import { readSnapshot, type ScannedBuild } from "./store.ts";

export interface Release {
  readonly dataDir: string;
  /** The game's. */
  readonly command: readonly string[];
  /** The fleet until now, and its snapshot. */
  readonly fleet: Fleet | undefined;
  readonly running: Snapshot | undefined;
}

/** Returns warnings. Rejects with `StadionError` if a link through which the game may save is gone. */
export async function checkRelease(
  build: ScannedBuild,
  { dataDir, command, fleet, running }: Release,
): Promise<string[]> {
  const { id, source } = build.snapshot;
  const { lost, warnings = [] } =
    fleet && running && running.id !== id
      ? changedLinks({ fleet, snapshot: running, files: await readSnapshot(dataDir, running) }, build.entries)
      : {};
  if (lost)
    throw new StadionError(
      "Refused",
      `${join(source, lost)} is no longer a link out of the build, so whatever the game saves there would be lost. Restore the link. If you removed it on purpose, release once without copying`,
    );
  return [...warnings, ...(await originalCodeWarnings(source, build, command))];
}
