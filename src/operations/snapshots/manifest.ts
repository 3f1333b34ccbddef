/** Copied builds for `apply`. While a fleet or revision uses an image, its tag stands for one snapshot of each folder. */
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import type { Container } from "#api/core/pod.ts";
import type { KubeObject } from "#api/meta/object.ts";
import {
  type ImageCommand,
  LOCAL_COPY_ANNOTATION,
  LOCAL_FOLDER_ANNOTATION,
  SNAPSHOT_CWD,
  type Snapshot,
  sourceFolder,
} from "#api/stadion/image-map.ts";
import type { Client } from "#kube/client.ts";
import { StadionError } from "../errors.ts";
import { gameOf } from "../images.ts";
import { listRevisions, rollbackWarning } from "../rollout.ts";
import { usedImages } from "../used-images.ts";
import { checkPromotion, type Promotion } from "./check-promotion.ts";
import { checkRelease, type Release } from "./check-release.ts";
import { withRecordedLinks } from "./links.ts";
import { isSameFolder, pathProblem, variableWarnings } from "./paths.ts";
import { hasSnapshot, readSnapshot, type ScannedBuild, type ScanOptions, scanBuild, snapshotsFolder } from "./store.ts";

const refused = (message: string): StadionError => new StadionError("Refused", message);

/** Throws `StadionError` if the annotation is invalid. */
export function asksForCopy({ metadata: { annotations } }: KubeObject): boolean {
  const value = annotations?.[LOCAL_COPY_ANNOTATION] ?? "false";
  if (value !== "true" && value !== "false")
    throw refused(
      `${LOCAL_COPY_ANNOTATION} must be "true" or "false", in quotes, but is ${typeof value === "string" ? JSON.stringify(value) : value}`,
    );
  if (value === "true" && typeof annotations?.[LOCAL_FOLDER_ANNOTATION] !== "string")
    throw refused(`${LOCAL_COPY_ANNOTATION} needs ${LOCAL_FOLDER_ANNOTATION}, which names the folder to copy`);
  return value === "true";
}

/**
 * The image's snapshot, if it has one and is in use. Throws `StadionError` if the manifest would turn copying on or off for
 * an image in use. That would start no rollout, and move the saves of every fleet with the image.
 */
export async function releasedSnapshot(
  client: Client,
  image: string,
  mapped: ImageCommand | undefined,
  isCopied: boolean,
): Promise<Snapshot | undefined> {
  if (!mapped || !(isCopied || mapped.snapshot) || !(await usedImages(client)).has(image)) return undefined;
  if (isCopied && mapped.snapshot) return mapped.snapshot;
  throw refused(
    `image ${image} is in use ${isCopied ? "without" : "with"} ${LOCAL_COPY_ANNOTATION}. To change that, give the image a new tag`,
  );
}

/** What to tell someone who applies an image again that keeps its snapshot, if that failed in this fleet. */
export async function failedSnapshotWarning(client: Client, fleet: Fleet, image: string): Promise<string | undefined> {
  const last = (await listRevisions(client, fleet)).findLast(({ template }) => gameOf(template).image === image);
  const failure = last?.outcome && last.outcome !== "Stable" && rollbackWarning(last);
  return failure
    ? `image ${image} stands for the same snapshot as before, and ${failure}. Give a fixed build a tag that you have not used`
    : undefined;
}

/** A fleet's game as its manifest has it, and what the fleet runs until now. */
export interface NextGame extends Pick<Promotion, "fleet" | "running" | "earlier"> {
  readonly game: Partial<Container>;
  /** The manifest starts no rollout. */
  readonly keepsServers?: boolean;
}

export interface CopiedGame extends NextGame {
  readonly folder: string;
  /** Why the folder has no build that can run. */
  readonly problem: string | undefined;
  /** The folder's files, if they have been read. */
  readonly build?: ScannedBuild | undefined;
  /** The snapshot that the tag stands for already. */
  readonly released: Snapshot | undefined;
  /** Its files, if this command has yet to store them. */
  readonly unstored?: ScannedBuild | undefined;
  /** Why the fleet gets the snapshot of another folder, which new files in its own would prevent. */
  readonly promotedBecause?: string | undefined;
}

interface SnapshotMapping {
  readonly mapping: ImageCommand;
  /** Stores its snapshot. */
  readonly keep: () => Promise<void>;
}

type Options = ScanOptions & { readonly warned: (warning: string) => void };

export const copiedMapping = ({ command = [] }: Partial<Container>, snapshot: Snapshot): ImageCommand => ({
  command: command.slice(0, 1),
  cwd: SNAPSHOT_CWD,
  snapshot,
  copiedFromManifest: true,
});

/** A mapping to a snapshot of the folder, unless the released one stays. Throws `StadionError` if no server could start, or saves are at risk. */
export async function snapshotMapping(copied: CopiedGame, options: Options): Promise<SnapshotMapping | undefined> {
  const { game, folder, problem, released } = copied;
  const { command = [], args = [], workingDir, env } = game;
  const badPath = pathProblem(folder, [...command, ...args], env, workingDir);
  if (badPath) throw refused(badPath);
  for (const warning of variableWarnings(folder, env)) options.warned(warning);
  const build = problem ? undefined : (copied.build ?? (await scanBuild(folder, options)));
  if (!build || (released && released.id !== build.snapshot.id)) {
    for (const warning of await checkKept({ ...copied, build }, options.dataDir)) options.warned(warning);
    return undefined;
  }
  for (const warning of await checkRelease(build, releaseOf(copied, build.snapshot, options.dataDir)))
    options.warned(warning);
  return { mapping: copiedMapping(game, withRecordedLinks(build.snapshot, released)), keep: build.keep };
}

/** Checks the released snapshot, for a folder that has other files or none. Returns warnings. */
async function checkKept(copied: CopiedGame, dataDir: string): Promise<string[]> {
  const { folder, problem, build, released, unstored, promotedBecause } = copied;
  const { image = "" } = copied.game;
  const change = `the files in ${folder} differ from it. To release them, give the image a new tag`;
  const files = released && (unstored ?? (await readSnapshot(dataDir, released)));
  if (!files && released && hasSnapshot(dataDir, released))
    throw refused(
      `cannot read the snapshot of image ${image} in ${snapshotsFolder(dataDir)}, so its links are not known`,
    );
  if (!files)
    throw refused(
      problem
        ? `cannot copy the build of image ${image}, because ${problem}`
        : `the snapshot of image ${image} is missing, and ${change}`,
    );
  const { source } = files.snapshot;
  const isOwn = isSameFolder(source, folder);
  const remedy = `Copy the build into ${folder}, with the fleet's own links${promotedBecause && copied.fleet ? ". If it is there already, use a tag that no other fleet has" : ", and give the image a new tag"}`;
  const shared = !isOwn && (await checkPromotion(files, { ...copied, dataDir, image, own: build, remedy }));
  return [
    promotedBecause
      ? `the fleet gets image ${image} as the snapshot of ${source}, because ${promotedBecause}`
      : `image ${image} keeps its snapshot${isOwn ? "" : ` of ${source}`}, although ${problem ?? change}`,
    ...(shared ? [shared] : []),
    ...(await checkRelease(files, { ...releaseOf(copied, files.snapshot, dataDir), image })),
  ];
}

/** Checks the snapshot that a fleet gets without declaring a folder. Returns warnings, and throws as `snapshotMapping` does. */
export async function checkUndeclared(
  next: NextGame & Pick<Promotion, "isFollowing">,
  snapshot: Snapshot,
  dataDir: string,
): Promise<string[]> {
  const files = await readSnapshot(dataDir, snapshot);
  if (!files) return [];
  const { image = "" } = next.game;
  const remedy = `Copy the build into a folder of the fleet's own, declare that with ${LOCAL_FOLDER_ANNOTATION}, and give the image a new tag`;
  const staysInFolder = next.running && isSameFolder(sourceFolder(next.running), snapshot.source);
  const shared = !staysInFolder && (await checkPromotion(files, { ...next, dataDir, image, remedy }));
  return [
    ...(shared ? [shared] : []),
    ...(await checkRelease(files, { ...releaseOf(next, snapshot, dataDir), image })),
  ];
}

const releaseOf = ({ game, fleet, running, keepsServers }: NextGame, next: Snapshot, dataDir: string): Release => ({
  dataDir,
  command: [...(game.command ?? []), ...(game.args ?? [])],
  fleet,
  running: running?.snapshot,
  withoutCopy: `release once with ${LOCAL_COPY_ANNOTATION}: "false" and a new image tag`,
  isUnchanged: keepsServers && running?.snapshot?.id === next.id,
});
