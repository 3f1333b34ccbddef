/** Maps a Fleet's image to a folder, for `run` and `apply`, so that the local cluster needs no `images add`. */
import { basename, relative, resolve } from "node:path";
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import { FLEETS } from "#api/agones/resources.ts";
import { type KubeObject, objectKey } from "#api/meta/object.ts";
import {
  type ImageCommand,
  type ImageMap,
  isFromManifest,
  LOCAL_COPY_ANNOTATION,
  LOCAL_FOLDER_ANNOTATION,
  mappedCommand,
  recordedBuild,
  sourceFolder,
} from "#api/stadion/image-map.ts";
import type { Client } from "#kube/client.ts";
import type { Transport } from "#kube/transport/transport.ts";
import type { Applied } from "./apply.ts";
import { isKind } from "./apply-batch.ts";
import { buildFiles, changedFiles, readBuild } from "./builds.ts";
import { fileOf, folderOf, keyOf, previewFleet, previewGame, problemOf } from "./declared-folder.ts";
import { StadionError } from "./errors.ts";
import {
  type Assigned,
  type Assignment,
  assignMapping,
  followsRelease,
  previewMapping,
  snapshotInUse,
  unassignMapping,
} from "./fleet-mappings.ts";
import { fleetMapping, gameOf, loadImages } from "./images.ts";
import { taggedBuild } from "./promotion.ts";
import {
  asksForCopy,
  type CopiedGame,
  checkUndeclared,
  failedSnapshotWarning,
  type NextGame,
  releasedSnapshot,
  snapshotMapping,
} from "./snapshots/manifest.ts";
import { type ScanOptions, scanBuild } from "./snapshots/store.ts";

export type FolderMapping = Required<Pick<ImageCommand, "command" | "cwd" | "build">> & Pick<ImageCommand, "snapshot">;

/** A mapping that runs `command` in a folder. It records the build that the game's own command line names. */
export async function folderMapping(
  cwd: string,
  game: readonly string[],
  command: readonly string[],
): Promise<FolderMapping> {
  return { command, cwd, build: await readBuild(await buildFiles(game, cwd)) };
}

/** The files of the `running` build that have been overwritten, as text. Empty if there are none. */
export const rebuiltFiles = (running: ImageCommand | undefined, { cwd, build }: FolderMapping): string =>
  changedFiles(recordedBuild(running), build)
    .map((path) => relative(cwd, path))
    .join(", ");

export function rebuildNotes(running: ImageCommand | undefined, next: FolderMapping): string[] {
  const files = rebuiltFiles(running, next);
  return files ? [`New build of ${files}. No copy of the previous build is kept to roll back to.`] : [];
}

/** Says where a fleet's files go, if that has just changed or begun to matter. */
export async function folderNotes(client: Client, applied: Applied): Promise<string[]> {
  const [fleet, before] = [applied.object as unknown as Fleet, applied.before as Fleet | undefined];
  const images = await loadImages(client);
  const [now, earlier] = [fleet, before].map((each) => each && fleetMapping(images, each));
  const { name } = fleet.metadata;
  if (now?.snapshot) return earlier?.snapshot ? [] : copyNotes(name ?? "", now.snapshot.source);
  if (!now?.cwd) return [];
  if (earlier?.snapshot)
    return [`Fleet ${name} no longer copies its build. Its new servers share the folder ${now.cwd}.`];
  // A start script may write launch parameters to a file.
  const hasParameters = (each: Fleet | undefined): boolean => !!each?.spec.template.spec.launch?.parameters?.length;
  if (!hasParameters(fleet) || hasParameters(before)) return [];
  return [
    `The servers of fleet ${name} share the folder ${now.cwd}. If a match needs its own settings file, write it in $TMPDIR.`,
  ];
}

export const copyNotes = (fleet: string, folder: string): string[] => [
  `Each server of fleet ${fleet} runs in its own copy of ${folder}. Whatever the game saves there, or at any relative path, is deleted with the server.`,
  `Saves need an absolute path outside that folder. If yours have none yet, move them to one, such as ${resolve(folder, "..", `${fleet}-saves`)}.`,
];

interface MapOptions {
  readonly namespace: string;
  readonly dryRun?: boolean;
  readonly warned: (warning: string) => void;
  readonly noted?: (note: string) => void;
  /** Rejects if the cluster cannot run a copied build. */
  readonly beforeCopy?: () => Promise<void>;
  /** Rejects if the cluster cannot run one image from two folders. `conflict` says which fleet has the other. */
  readonly beforeSecondFolder?: (conflict: string) => Promise<void>;
  /** All manifests of this command. */
  readonly batch?: readonly KubeObject[];
  readonly signal?: AbortSignal;
}

/** Call it before the manifest is applied. Returns the image that it maps, if any. The user's own mapping takes precedence. */
export async function mapLocalFolder(
  { client, transport, dataDir }: { readonly client: Client; readonly transport: Transport; readonly dataDir: string },
  manifest: KubeObject,
  options: MapOptions,
): Promise<string | undefined> {
  const { namespace, warned } = options;
  if (!isKind(manifest, FLEETS)) return undefined;
  const folder = manifest.metadata.annotations?.[LOCAL_FOLDER_ANNOTATION];
  const isCopied = asksForCopy(manifest);
  const images = await loadImages(client);
  const stated = keyOf(manifest, namespace);
  // A fleet that declares no folder may have an entry to give up, or get a snapshot that needs checking.
  const mayApply = ({ fleets, copiedFromManifest }: ImageCommand): boolean =>
    !!(fleets?.[stated] ?? copiedFromManifest);
  if (typeof folder !== "string" && !Object.values(images).some(mayApply)) return undefined;
  // A rejected fleet must change no mapping. The caller's own attempt reports the error.
  const preview = await previewFleet(transport, manifest, namespace);
  if (!preview) return undefined;
  const [next, before] = [preview.object as unknown as Fleet, preview.before as Fleet | undefined];
  const [fleet, game] = [objectKey(next), gameOf(next.spec.template)];
  const { image = "", command = [], args = [] } = game;
  const mapped = mappedCommand(images, image);
  const running = before && fleetMapping(images, before);
  const earlier = await snapshotInUse(client, images, image, fleet);
  const nextGame = { game, fleet: before, running, earlier, keepsServers: !preview.replacesServers };
  if (typeof folder !== "string") {
    // The annotation stays if another tool has set it.
    if (!next.metadata.annotations?.[LOCAL_FOLDER_ANNOTATION])
      await followImage(client, images, fleet, nextGame, { ...options, dataDir });
    return undefined;
  }
  if (mapped && !isFromManifest(mapped)) {
    warnOfOwnMapping(next, mapped, isCopied, warned);
    return undefined;
  }
  const cwd = folderOf(manifest, folder);
  const problem = problemOf(cwd, command[0]);
  const released = await releasedSnapshot(client, image, mapped, isCopied);
  const target = { image, fleet, isNamed: manifest.metadata.name !== undefined };
  if (isCopied) {
    await options.beforeCopy?.();
    const scan = { ...options, dataDir, manifest: fileOf(manifest) };
    const build = problem ? undefined : await scanBuild(cwd, scan);
    const copied = { ...nextGame, folder: cwd, problem, build };
    const context = { ...scan, client, transport, images, pending: pendingBeside(manifest, options) };
    const tagged = await taggedBuild({ image, fleet, folder: cwd }, released && images[image], copied, context);
    await mapCopy(client, target, { ...copied, ...tagged }, tagged?.mapping, scan);
    return image;
  }
  const own = fleetMapping(images, next);
  if (problem) {
    ignoreFolder(next, { cwd, problem, running, own }, warned);
    return undefined;
  }
  const { build } = await folderMapping(cwd, [...command, ...args], []);
  const mapping = { command: command.slice(0, 1), cwd, appliedBuild: build, fromManifest: true };
  const isJoining = (other: string): Promise<boolean> => movesToo(transport, other, { image, cwd }, options);
  const { apart, moved } = await assign(client, { ...target, mapping, isJoining }, options);
  const left = before && gameOf(before.spec.template).image === image ? own : apart.size === 0 ? mapped : undefined;
  warnOfMove({ image, cwd, from: left?.snapshot ? undefined : left?.cwd, moved, apart }, warned);
  if (running && changedFiles(recordedBuild(own), build).length > 0)
    warned(
      `the files of image ${image} have changed since it was last applied. Give each build its own tag and folder`,
    );
  else for (const note of rebuildNotes(running, { ...mapping, build })) options.noted?.(note);
  return image;
}

/** The other manifests of this command that have not been applied. */
const pendingBeside = (manifest: KubeObject, { batch = [], dryRun }: MapOptions): readonly KubeObject[] =>
  dryRun ? batch.filter((each) => each !== manifest) : batch.slice(batch.indexOf(manifest) + 1);

/** Gives a fleet that declares no folder the image's own mapping. */
async function followImage(
  client: Client,
  images: ImageMap,
  fleet: string,
  next: NextGame,
  { dataDir, dryRun, warned }: MapOptions & ScanOptions,
): Promise<void> {
  const { image = "" } = next.game;
  const { snapshot, copiedFromManifest } = mappedCommand(images, image) ?? {};
  if (snapshot && copiedFromManifest) {
    const isFollowing = await followsRelease(client, images, { fleet, running: next.running }, snapshot);
    for (const warning of await checkUndeclared({ ...next, isFollowing }, snapshot, dataDir)) warned(warning);
  }
  if (!dryRun && images[image]?.fleets?.[fleet]) await unassignMapping(client, image, fleet);
}

interface Target extends Omit<Assignment, "mapping"> {
  /** False if the API server generates the fleet's name, so that it can have no mapping of its own. */
  readonly isNamed: boolean;
}

/** Gives the fleet the mapping `inUse`, or else a snapshot of its folder. */
async function mapCopy(
  client: Client,
  target: Target,
  copied: Omit<CopiedGame, "released">,
  inUse: ImageCommand | undefined,
  options: MapOptions & ScanOptions,
): Promise<void> {
  const taken = await snapshotMapping({ ...copied, released: inUse?.snapshot }, options);
  const mapping = taken?.mapping ?? (inUse && declaredIn(copied.folder, inUse));
  const keep = (taken ?? copied.unstored)?.keep;
  const assigned = mapping && (await assign(client, { ...target, mapping, keep }, options));
  const [other] = assigned?.apart ?? [];
  if (other && !inUse)
    options.warned(
      `fleet ${other[0]} has other files under image ${target.image}, from ${sourceFolder(other[1])}. This fleet runs those of ${copied.folder}. To share a snapshot, declare the same folder`,
    );
  const { fleet } = copied;
  const isRetried = inUse && fleet && (!taken || gameOf(fleet.spec.template).image !== target.image);
  const failure = isRetried && (await failedSnapshotWarning(client, fleet, target.image));
  if (failure) options.warned(failure);
}

const declaredIn = (folder: string, { folder: _, ...mapping }: ImageCommand): ImageCommand =>
  sourceFolder(mapping) === folder ? mapping : { ...mapping, folder };

interface Change extends Target, Assignment {
  /** Stores the mapping's snapshot. */
  readonly keep?: () => Promise<void>;
  /** Whether another fleet is about to get the same mapping, so that it does not stay apart. */
  readonly isJoining?: (fleet: string) => Promise<boolean>;
}

/** Stores the mapping. Rejects with `StadionError` if its fleet would run another's files. */
async function assign(
  client: Client,
  { isNamed, keep, isJoining, ...assignment }: Change,
  { dryRun, beforeSecondFolder }: MapOptions,
): Promise<Assigned> {
  const preview = await previewMapping(client, assignment);
  const apart = new Map(preview.apart);
  for (const fleet of preview.apart.keys()) if (await isJoining?.(fleet)) apart.delete(fleet);
  const assigned = { ...preview, apart };
  const [other] = assigned.apart;
  if (other) {
    const conflict = `fleet ${other[0]} has image ${assignment.image} from ${sourceFolder(other[1])}`;
    if (!isNamed && assigned.shared !== assignment.mapping)
      throw new StadionError("Refused", `${conflict}. Give this fleet a name, or its image a new tag`);
    await beforeSecondFolder?.(conflict);
  }
  if (dryRun) return assigned;
  await keep?.();
  await assignMapping(client, assignment);
  return assigned;
}

type Warn = MapOptions["warned"];

function warnOfOwnMapping(fleet: Fleet, mapped: ImageCommand, isCopied: boolean, warned: Warn): void {
  const { image, command = [], args = [] } = gameOf(fleet.spec.template);
  const subject = `Fleet "${fleet.metadata.name}"`;
  if (isCopied) warned(`${subject}: ${LOCAL_COPY_ANNOTATION} is ignored, because ${image} has a mapping of its own`);
  if (overrides([...command, ...args], mapped) && command.length > 0)
    warned(`${subject} runs its container's command, and not ${mapped.command.join(" ")}, which ${image} is mapped to`);
}

interface BrokenFolder {
  readonly cwd: string;
  readonly problem: string;
  /** The mappings of the fleet's image until now, and of its next one. */
  readonly running: ImageCommand | undefined;
  readonly own: ImageCommand | undefined;
}

/** Throws `StadionError` if the fleet would leave its folder for that of another manifest. */
function ignoreFolder(fleet: Fleet, { cwd, problem, running, own }: BrokenFolder, warned: Warn): void {
  const elsewhere = own && sourceFolder(own) !== cwd ? `, so its servers run the files of ${sourceFolder(own)}` : "";
  if (elsewhere && running && sourceFolder(running) === cwd)
    throw new StadionError(
      "Refused",
      `${problem}, and another manifest has mapped image ${gameOf(fleet.spec.template).image} to ${own && sourceFolder(own)}. Put the build in ${cwd} first`,
    );
  warned(`Fleet "${fleet.metadata.name}": ${LOCAL_FOLDER_ANNOTATION} is ignored, because ${problem}${elsewhere}`);
}

interface Move extends Pick<Assigned, "apart" | "moved"> {
  readonly image: string;
  readonly cwd: string;
  /** Where the applied fleet, or else the image, ran until now. */
  readonly from: string | undefined;
}

function warnOfMove({ image, cwd, from = cwd, moved, apart }: Move, warned: Warn): void {
  if (from !== cwd) warned(`new servers of image ${image} start in ${cwd}, instead of ${from}`);
  const staying = [...apart].filter(([, theirs]) => theirs.cwd === from).map(([fleet]) => fleet);
  if (staying.length > 0)
    warned(
      `fleet ${staying.join(", ")} stays in ${from}. Before you delete that folder, apply that fleet from another`,
    );
  if (moved.length > 0)
    warned(
      `new servers of fleet ${moved.join(", ")} start in ${cwd} too. To keep a fleet elsewhere, apply it with its own ${LOCAL_FOLDER_ANNOTATION}`,
    );
}

/** Whether the container's command can run here, and starts something other than the mapping does. */
function overrides(own: readonly string[], { command, cwd = "." }: ImageCommand): boolean {
  const isSame = (word: string, other = ""): boolean => resolve(cwd, word) === resolve(cwd, other);
  const differs = command.some((word, at) => !isSame(word, own[at]) && !(at === 0 && basename(word) === own[0]));
  return differs && !problemOf(cwd, own[0]);
}

/** Whether this command will also give another fleet the image from this folder, without copying it. */
async function movesToo(
  transport: Transport,
  fleet: string,
  { image, cwd }: { readonly image: string; readonly cwd: string },
  { batch = [], namespace }: MapOptions,
): Promise<boolean> {
  const manifest = batch.findLast((each) => isKind(each, FLEETS) && keyOf(each, namespace) === fleet);
  const { [LOCAL_FOLDER_ANNOTATION]: folder, [LOCAL_COPY_ANNOTATION]: copy = "false" } =
    manifest?.metadata.annotations ?? {};
  if (!manifest || typeof folder !== "string" || copy !== "false" || folderOf(manifest, folder) !== cwd) return false;
  const game = await previewGame(transport, manifest, namespace);
  return game?.image === image && !problemOf(cwd, game.command?.[0]);
}
