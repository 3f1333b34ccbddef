/** Image mappings created by `stadion run`, one per command and build that a fleet has run. They are deleted with the fleet. */
import { createHash } from "node:crypto";
import { sep } from "node:path";
import { FLEET_LABEL } from "#api/agones/constants.ts";
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import { isBeingDeleted, isDevelopment } from "#api/agones/gameserver/predicates.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { deepEqual } from "#api/meta/equality.ts";
import {
  type Build,
  type ImageCommand,
  type ImageMap,
  RUN_IMAGE_PREFIX,
  recordedBuild,
  sourceFolder,
  wrapperArguments,
} from "#api/stadion/image-map.ts";
import type { Client } from "#kube/client.ts";
import { statOf } from "#operations/builds.ts";
import { StadionError } from "#operations/errors.ts";
import { changeImages, imagesOf, loadImages } from "#operations/images.ts";
import type { FolderMapping } from "#operations/local-folder.ts";
import { withRecordedLinks } from "#operations/snapshots/links.ts";
import { serverImages, usedImages } from "#operations/used-images.ts";
import { interpreterName } from "#runtime/program-path.ts";

/** The tag is derived from the command and the build, so changing either triggers a rollout. */
function runImage(fleet: string, { command, cwd = "", build, snapshot }: ImageCommand): string {
  const tag = createHash("sha256")
    .update(JSON.stringify(build ? [command, snapshot?.id ?? cwd, build] : [command, cwd]))
    .digest("hex")
    .slice(0, 8);
  return `${RUN_IMAGE_PREFIX}${fleet}:${tag}`;
}

export interface RunImage {
  readonly image: string;
  /** The mappings to add or replace. */
  readonly mappings: ImageMap;
  /** The mapping of the fleet's current image. */
  readonly previous: ImageCommand | undefined;
}

/** Chooses the image for a command and its build. `current` is the fleet, if it exists. */
export async function chooseRunImage(
  client: Client,
  fleet: string,
  requested: FolderMapping,
  current: Fleet | undefined,
): Promise<RunImage> {
  const map = { ...(await loadImages(client)) };
  const [running = ""] = current ? imagesOf(current) : [];
  const stored = map[running];
  // The node agent runs its own wrapper, so a changed path to it is no reason to replace servers.
  const args = stored && wrapperArguments(stored);
  const command = args && deepEqual(args, wrapperArguments(requested)) ? stored.command : requested.command;
  const snapshot = requested.snapshot && withRecordedLinks(requested.snapshot, stored?.snapshot);
  const wanted = { ...requested, command, ...(snapshot && { snapshot }) };
  if (current && stored && !stored.build && running === runImage(fleet, { ...wanted, build: undefined }))
    map[running] = { ...stored, build: await inferBuild(client, current, wanted.build) };
  const known = Object.keys(map).filter((image) => isRunImage(image, fleet) && deepEqual(map[image], wanted));
  const image = known.includes(running) ? running : (known[0] ?? runImage(fleet, wanted));
  const previous = map[running];
  return {
    image,
    mappings: { ...(previous && { [running]: previous }), [image]: wanted },
    previous,
  };
}

/**
 * For a fleet that is named after its program. Throws `StadionError` unless its game is in the same place as before: the
 * same names in another folder can be a new release or another game. `program` is the new command's.
 */
export function requireSameGame(fleet: string, previous: ImageCommand, next: FolderMapping, program: string): void {
  // A program such as `node` or `npm` says nothing about the game.
  const isShared = previous.command.includes(program) && !program.startsWith(previous.cwd + sep);
  const filesOf = (mapping: ImageCommand): string[] =>
    Object.keys(recordedBuild(mapping)).filter((path) => !(isShared && path === program) && !interpreterName(path));
  const [before, now, folder] = [filesOf(previous), filesOf(next), sourceFolder(previous)];
  const hasFiles = before.length > 0 && now.length > 0;
  if (hasFiles ? containsOther(before, now) : folder === sourceFolder(next)) return;
  const game = hasFiles ? before.join(", ") : `the game in ${folder}`;
  const lines = [
    `fleet ${fleet} runs ${game}, which may be another game`,
    `  To replace it, add: --name ${fleet}`,
    "  To run both, give this one another --name",
  ];
  throw new StadionError("Refused", lines.join("\n"));
}

/** True if either list has all the entries of the other. */
const containsOther = (a: readonly string[], b: readonly string[]): boolean =>
  a.every((each) => b.includes(each)) || b.every((each) => a.includes(each));

/** For a mapping that has no build: the servers run today's files, except those that changed after the oldest was created. */
async function inferBuild(client: Client, { metadata }: Fleet, today: Build): Promise<Build> {
  const { namespace, name } = metadata;
  const { items } = await client.list(GAMESERVERS, { namespace, labelSelector: `${FLEET_LABEL}=${name}` });
  const created = items
    .filter((server) => !isBeingDeleted(server) && !isDevelopment(server))
    .map((server) => Date.parse(server.metadata.creationTimestamp ?? ""));
  // Timestamps are rounded down to the second.
  const isNewer = (path: string): boolean => created.some((time) => (statOf(path)?.ctimeMs ?? 0) >= time + 1000);
  return Object.fromEntries(Object.entries(today).map(([path, print]) => [path, isNewer(path) ? "unknown" : print]));
}

export const isRunImage = (image: string, fleet: string): boolean => image.startsWith(`${RUN_IMAGE_PREFIX}${fleet}:`);

/** Removes the mappings for fleets of this name, except those that a fleet, set or revision still uses. */
export async function forgetRunImages(client: Client, fleet: string): Promise<void> {
  const isTheirs = (image: string): boolean => isRunImage(image, fleet);
  const theirs = Object.entries(await loadImages(client)).filter(([image]) => isTheirs(image));
  if (theirs.length === 0) return;
  const used = await usedImages(client);
  // A snapshot is kept only as long as its mapping.
  if (theirs.some(([image, { snapshot }]) => snapshot && !used.has(image)))
    for (const image of await serverImages(client)) used.add(image);
  await changeImages(client, (map) =>
    Object.fromEntries(Object.entries(map).filter(([image]) => !isTheirs(image) || used.has(image))),
  );
}

/**
 * Returns all user-created mappings, and those from `run` that are still used. Deleting a fleet with another
 * tool leaves unused mappings. They are not removed here, because `run` adds a mapping before it creates the fleet.
 */
export async function imagesInUse(client: Client): Promise<ImageMap> {
  const map = await loadImages(client);
  if (!Object.entries(map).some(isMadeByRun)) return map;
  const used = await usedImages(client);
  return Object.fromEntries(Object.entries(map).filter((entry) => !isMadeByRun(entry) || used.has(entry[0])));
}

function isMadeByRun([image, mapping]: readonly [string, ImageCommand]): boolean {
  if (!image.startsWith(RUN_IMAGE_PREFIX)) return false;
  const [fleet = ""] = image.slice(RUN_IMAGE_PREFIX.length).split(/[/:]/);
  // A tag that was made before builds were recorded depends only on the command.
  return image === runImage(fleet, mapping) || image === runImage(fleet, { ...mapping, build: undefined });
}
