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
  /** How this command releases a build without copying it, as an instruction. */
  readonly withoutCopy: string;
  /** The fleet keeps its servers and snapshot, so a refusal would protect nothing. */
  readonly isUnchanged?: boolean;
}

/** Returns warnings. Rejects with `StadionError` if a link through which the game may save is gone, or leads nowhere. */
export async function checkRelease(
  build: ScannedBuild,
  { dataDir, command, fleet, running, withoutCopy, isUnchanged }: Release,
): Promise<string[]> {
  const { id, source } = build.snapshot;
  // The same snapshot has the same links, but their folders may be away.
  const files = running && running.id !== id ? await readSnapshot(dataDir, running) : undefined;
  const changes = fleet && running && changedLinks({ fleet, snapshot: running, files }, build.entries);
  const warnings = [...(changes?.warnings ?? []), ...(await originalCodeWarnings(source, build, command))];
  if (changes?.lost) {
    const problem = changes.deadEnd
      ? `leads to ${changes.deadEnd}, where the game would find no saves. Correct the link, or put the saves there`
      : "is no longer a link out of the build, so whatever the game saves there would be lost. Restore the link";
    if (isUnchanged) return [`${join(source, changes.lost)} ${problem}`, ...warnings];
    throw new StadionError(
      "Refused",
      `${join(source, changes.lost)} ${problem}. If the link is meant to go, ${withoutCopy}. Later releases can copy again`,
    );
  }
  return warnings;
}
