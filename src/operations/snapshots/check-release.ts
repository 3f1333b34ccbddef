/** What `run` and `apply` check before a fleet gets a snapshot. */
import { join } from "node:path";
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import type { Snapshot } from "#api/stadion/image-map.ts";
import { StadionError } from "../errors.ts";
import { changedLinks, type LinkChanges } from "./links.ts";
import { originalCodeWarnings } from "./original-code.ts";
import { readSnapshot, type SnapshotFiles } from "./store.ts";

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
  /** The image that stands for this snapshot already, so that a change to the folder does not reach it. */
  readonly image?: string;
}

/** Returns warnings. Rejects with `StadionError` if a link through which the game may save is gone, or leads nowhere. */
export async function checkRelease(
  build: SnapshotFiles,
  { dataDir, command, fleet, running, withoutCopy, isUnchanged, image }: Release,
): Promise<string[]> {
  const { id, source } = build.snapshot;
  // The same snapshot has the same links, but their folders may be away.
  const files = running && running.id !== id ? await readSnapshot(dataDir, running) : undefined;
  const changes = fleet && running && changedLinks({ fleet, snapshot: running, files }, build.entries);
  const warnings = [...(changes?.warnings ?? []), ...(await originalCodeWarnings(source, build, command))];
  if (!changes?.lost) return warnings;
  const link = image ? `in the snapshot of image ${image}, ${changes.lost}` : join(source, changes.lost);
  const problem = `${link} ${describeLoss(changes, image ? " and give the image a new tag" : "")}`;
  if (isUnchanged) return [problem, ...warnings];
  const undo = image ? ". To return to an earlier revision as it is, use rollout undo with --force" : "";
  throw new StadionError(
    "Refused",
    `${problem}. If the link is meant to go, ${withoutCopy}. Later releases can copy again${undo}`,
  );
}

function describeLoss({ deadEnd, mayBeLog }: LinkChanges, andRelease: string): string {
  if (!deadEnd)
    return `is no longer a link out of the build, so whatever the game saves there would be lost. Restore the link${andRelease}`;
  const remedy = `Correct the link${andRelease}, or put the saves there${mayBeLog ? ". If it is a log, create the file" : ""}`;
  return `leads to ${deadEnd}, where the game would find no saves. ${remedy}`;
}
