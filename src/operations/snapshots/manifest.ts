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
} from "#api/stadion/image-map.ts";
import type { Client } from "#kube/client.ts";
import { StadionError } from "../errors.ts";
import { gameOf } from "../images.ts";
import { listRevisions, rollbackWarning } from "../rollout.ts";
import { usedImages } from "../used-images.ts";
import { checkRelease } from "./check-release.ts";
import { withRecordedLinks } from "./links.ts";
import { pathProblem, variableWarnings } from "./paths.ts";
import { hasSnapshot, type ScanOptions, scanBuild } from "./store.ts";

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

export interface CopiedGame {
  readonly game: Partial<Container>;
  readonly folder: string;
  /** Why the folder has no build that can run. */
  readonly problem: string | undefined;
  readonly released: Snapshot | undefined;
  /** The fleet until now, and the mapping of its image. */
  readonly fleet: Fleet | undefined;
  readonly running: ImageCommand | undefined;
  /** The manifest starts no rollout. */
  readonly keepsServers?: boolean;
}

interface SnapshotMapping {
  readonly mapping: ImageCommand;
  /** Stores its snapshot. */
  readonly keep: () => Promise<void>;
}

/** A mapping to a snapshot of the folder, unless the released one stays. Throws `StadionError` if no server could start. */
export async function snapshotMapping(
  {
    game: { image = "", command = [], args = [], workingDir, env },
    folder,
    problem,
    released,
    fleet,
    running,
    keepsServers,
  }: CopiedGame,
  options: ScanOptions & { readonly warned: (warning: string) => void },
): Promise<SnapshotMapping | undefined> {
  const badPath = pathProblem(folder, [...command, ...args], env, workingDir);
  if (badPath) throw refused(badPath);
  for (const warning of variableWarnings(folder, env)) options.warned(warning);
  const isKept = released && hasSnapshot(options.dataDir, released);
  if (problem && isKept) {
    const origin = released.source === folder ? "" : ` of ${released.source}`;
    return void options.warned(`image ${image} keeps its snapshot${origin}, although ${problem}`);
  }
  if (problem) throw refused(`cannot copy the build of image ${image}, because ${problem}`);
  const build = await scanBuild(folder, options);
  if (released && released.id !== build.snapshot.id) {
    const change = `the files in ${folder} differ from it. To release them, give the image a new tag`;
    if (!isKept) throw refused(`the snapshot of image ${image} is missing, and ${change}`);
    return void options.warned(`image ${image} keeps its snapshot, although ${change}`);
  }
  const release = {
    dataDir: options.dataDir,
    command: [...command, ...args],
    fleet,
    running: running?.snapshot,
    withoutCopy: `release once with ${LOCAL_COPY_ANNOTATION}: "false" and a new image tag`,
    isUnchanged: keepsServers && running?.snapshot?.id === build.snapshot.id,
  };
  for (const warning of await checkRelease(build, release)) options.warned(warning);
  const snapshot = withRecordedLinks(build.snapshot, released);
  const mapping = { command: command.slice(0, 1), cwd: SNAPSHOT_CWD, snapshot, copiedFromManifest: true };
  return { mapping, keep: build.keep };
}
