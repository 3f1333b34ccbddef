/** Maps a Fleet's image to a folder, for `run` and `apply`, so that the local cluster needs no `images add`. */
import { realpathSync } from "node:fs";
import { basename, dirname, relative, resolve } from "node:path";
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import { FLEETS } from "#api/agones/resources.ts";
import type { KubeObject } from "#api/meta/object.ts";
import { StatusError } from "#api/meta/status.ts";
import {
  type ImageCommand,
  isFromManifest,
  LOCAL_COPY_ANNOTATION,
  LOCAL_FOLDER_ANNOTATION,
  mappedCommand,
  recordedBuild,
} from "#api/stadion/image-map.ts";
import type { Client } from "#kube/client.ts";
import type { Transport } from "#kube/transport/transport.ts";
import { isProgramPath, programFile } from "#runtime/program-path.ts";
import { type Applied, applyManifest } from "./apply.ts";
import { isKind } from "./apply-batch.ts";
import { buildFiles, changedFiles, readBuild, statOf } from "./builds.ts";
import { changeImages, gameOf, loadImages } from "./images.ts";
import { SOURCES } from "./manifest-errors/source.ts";
import { Resources } from "./resources.ts";
import { asksForCopy, mapSnapshot, releasedSnapshot } from "./snapshots/manifest.ts";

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
  const [now, earlier] = [fleet, before].map(
    (each) => each && mappedCommand(images, gameOf(each.spec.template).image ?? ""),
  );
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
  readonly signal?: AbortSignal;
}

/** Call it before the manifest is applied. Returns the image that it maps, if any. The user's own mapping takes precedence. */
export async function mapLocalFolder(
  { client, transport, dataDir }: { readonly client: Client; readonly transport: Transport; readonly dataDir: string },
  manifest: KubeObject,
  options: MapOptions,
): Promise<string | undefined> {
  const { namespace, dryRun, warned, noted } = options;
  if (!isKind(manifest, FLEETS)) return undefined;
  const folder = manifest.metadata.annotations?.[LOCAL_FOLDER_ANNOTATION];
  const isCopied = asksForCopy(manifest);
  if (typeof folder !== "string") return undefined;
  // A rejected fleet must change no mapping. The caller's own attempt reports the error.
  const preview = await applyManifest(transport, manifest, namespace, new Resources(transport), { dryRun: true }).catch(
    (error: unknown) => {
      if (!(error instanceof StatusError)) throw error;
    },
  );
  if (!preview) return undefined;
  const game = gameOf((preview.object as unknown as Fleet).spec.template);
  const { image = "", command = [], args = [] } = game;
  const images = await loadImages(client);
  const mapped = mappedCommand(images, image);
  if (mapped && !isFromManifest(mapped)) {
    if (isCopied)
      warned(
        `Fleet "${manifest.metadata.name}": ${LOCAL_COPY_ANNOTATION} is ignored, because ${image} has a mapping of its own`,
      );
    if (overrides([...command, ...args], mapped) && command.length > 0)
      warned(
        `Fleet "${manifest.metadata.name}" runs its container's command, and not ${mapped.command.join(" ")}, which ${image} is mapped to`,
      );
    return undefined;
  }
  const file = fileOf(manifest);
  const cwd = resolve(dirname(file ?? "."), folder);
  const problem = problemOf(cwd, command[0]);
  const released = await releasedSnapshot(client, image, mapped, isCopied);
  const before = preview.before as Fleet | undefined;
  const running = before && mappedCommand(images, gameOf(before.spec.template).image ?? "");
  if (isCopied) {
    await options.beforeCopy?.();
    await mapSnapshot(
      client,
      { game, folder: cwd, problem, released, fleet: before, running },
      { ...options, dataDir, manifest: file },
    );
    return image;
  }
  if (problem) {
    warned(`Fleet "${manifest.metadata.name}": ${LOCAL_FOLDER_ANNOTATION} is ignored, because ${problem}`);
    return undefined;
  }
  if (mapped && !mapped.snapshot && mapped.cwd !== cwd)
    warned(`new servers of image ${image} start in ${cwd}, instead of ${mapped.cwd}`);
  const mapping = await folderMapping(cwd, [...command, ...args], command.slice(0, 1));
  if (running && changedFiles(recordedBuild(mapped), mapping.build).length > 0)
    warned(
      `the files of image ${image} have changed since it was last applied. Give each build its own tag and folder`,
    );
  else for (const note of rebuildNotes(running, mapping)) noted?.(note);
  const stored = { command: mapping.command, cwd, appliedBuild: mapping.build, fromManifest: true };
  if (!dryRun) await changeImages(client, (map) => ({ ...map, [image]: stored }));
  return image;
}

/** Whether the container's command can run here, and starts something other than the mapping does. */
function overrides(own: readonly string[], { command, cwd = "." }: ImageCommand): boolean {
  const isSame = (word: string, other = ""): boolean => resolve(cwd, word) === resolve(cwd, other);
  const differs = command.some((word, at) => !isSame(word, own[at]) && !(at === 0 && basename(word) === own[0]));
  return differs && !problemOf(cwd, own[0]);
}

/** Undefined unless the manifest was read from a regular file. */
function fileOf(manifest: KubeObject): string | undefined {
  const text = SOURCES.get(manifest)?.text;
  return typeof text === "object" && statOf(text.name)?.isFile() ? realpathSync(text.name) : undefined;
}

function problemOf(cwd: string, program: string | undefined): string | undefined {
  if (!program) return "the game's container has no command";
  if (!statOf(cwd)?.isDirectory()) return `${cwd} is not a folder`;
  const file = resolve(cwd, programFile(program));
  return isProgramPath(program) && !statOf(file) ? `${file} does not exist` : undefined;
}
