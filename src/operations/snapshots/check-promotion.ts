/** Keeps a fleet from the saves of another folder. A snapshot's links lead where they led from the folder that it was taken of. */
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import type { ImageCommand, Snapshot } from "#api/stadion/image-map.ts";
import type { TreeEntry } from "#runtime/file-tree.ts";
import { StadionError } from "../errors.ts";
import { differingLinks, keepsLinks } from "./links.ts";
import { type BuildFiles, listBuild, readSnapshot, type SnapshotFiles } from "./store.ts";

export interface Promotion {
  readonly dataDir: string;
  readonly image: string;
  /** The fleet until now, and the mapping of its image. */
  readonly fleet: Fleet | undefined;
  readonly running: ImageCommand | undefined;
  /** The snapshot that the fleet, or one of its revisions, has for this image. */
  readonly earlier?: Snapshot | undefined;
  /** What the fleet's own folder has now. */
  readonly own?: BuildFiles | undefined;
  /** The snapshot is the next release of a fleet that has run this one's build, so it may add links. */
  readonly isFollowing?: boolean;
  /** How to give the fleet this build with its own links, as an instruction. */
  readonly remedy: string;
}

/**
 * For the snapshot of a folder that the fleet does not declare. Returns a warning, if any. Rejects with `StadionError` if an
 * existing fleet would get other links out of the build than it has.
 */
export async function checkPromotion(
  { snapshot, entries }: SnapshotFiles,
  { dataDir, image, fleet, running, earlier, own, isFollowing, remedy }: Promotion,
): Promise<string | undefined> {
  const subject = `image ${image} is a snapshot of ${snapshot.source}`;
  const describe = (links: string): string =>
    `${subject}, in which ${links}. The fleet may use the saves of another fleet there. ${remedy}`;
  if (!fleet || running?.snapshot?.id === snapshot.id) {
    // A fleet that runs the snapshot already is only reminded, if its own folder has other links.
    const links = differingLinks(fleet ? (own?.entries ?? entries) : [], entries);
    return links ? describe(links) : undefined;
  }
  if (earlier?.id === snapshot.id && (await onlyDropsLinks(dataDir, running, entries))) return undefined;
  const current = await runningEntries(dataDir, running);
  const links = differingLinks(current ?? [], entries);
  if (!links || (isFollowing && current && keepsLinks(current, entries))) return undefined;
  const reason = current
    ? "Its links out of the build must be those that the fleet has now, so that the fleet keeps its own saves"
    : "The fleet's current build is missing, so it is not known whether those are its own saves";
  throw new StadionError("Refused", `${subject}, in which ${links}. ${reason}. ${remedy}`);
}

/**
 * True if the running snapshot has every link out of the `next` build. A fleet that returns to such a build reaches no other
 * saves, so the rule for dropped links decides.
 */
export async function onlyDropsLinks(
  dataDir: string,
  running: ImageCommand | undefined,
  next: readonly TreeEntry[],
): Promise<boolean> {
  const current = running?.snapshot && (await readSnapshot(dataDir, running.snapshot));
  return !!current && keepsLinks(next, current.entries);
}

/** The files that a mapping runs. Undefined if they are missing. */
export async function runningEntries(
  dataDir: string,
  { snapshot, cwd }: Partial<ImageCommand> = {},
): Promise<readonly TreeEntry[] | undefined> {
  if (snapshot) return (await readSnapshot(dataDir, snapshot))?.entries;
  return cwd === undefined ? [] : listBuild(cwd, { dataDir }).catch(() => undefined);
}
