/** Maps a Fleet's image to the folder that its manifest names, so that the local cluster needs no `images add`. */
import { realpathSync } from "node:fs";
import { basename, dirname, resolve } from "node:path";
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import { podSpecOf } from "#api/agones/gameserver/containers.ts";
import { FLEETS } from "#api/agones/resources.ts";
import type { KubeObject } from "#api/meta/object.ts";
import { StatusError } from "#api/meta/status.ts";
import { type ImageCommand, LOCAL_FOLDER_ANNOTATION, mappedCommand } from "#api/stadion/image-map.ts";
import type { Client } from "#kube/client.ts";
import type { Transport } from "#kube/transport/transport.ts";
import { isProgramPath, programFile } from "#runtime/program-path.ts";
import { applyManifest } from "./apply.ts";
import { isKind } from "./apply-batch.ts";
import { statOf } from "./builds.ts";
import { changeImages, loadImages } from "./images.ts";
import { SOURCES } from "./manifest-errors/source.ts";
import { Resources } from "./resources.ts";

interface MapOptions {
  readonly namespace: string;
  readonly dryRun?: boolean;
  readonly warned: (warning: string) => void;
}

/** Call it before the manifest is applied. Returns the image that it maps, if any. The user's own mapping takes precedence. */
export async function mapLocalFolder(
  { client, transport }: { readonly client: Client; readonly transport: Transport },
  manifest: KubeObject,
  { namespace, dryRun, warned }: MapOptions,
): Promise<string | undefined> {
  const folder = manifest.metadata.annotations?.[LOCAL_FOLDER_ANNOTATION];
  if (typeof folder !== "string" || !isKind(manifest, FLEETS)) return undefined;
  // A rejected fleet must change no mapping. The caller's own attempt reports the error.
  const preview = await applyManifest(transport, manifest, namespace, new Resources(transport), { dryRun: true }).catch(
    (error: unknown) => {
      if (!(error instanceof StatusError)) throw error;
    },
  );
  if (!preview) return undefined;
  const { spec } = (preview.object as unknown as Fleet).spec.template;
  const { containers } = podSpecOf(spec);
  const {
    image = "",
    command = [],
    args = [],
  } = containers.find(({ name }) => name === spec.container) ?? containers[0] ?? {};
  const mapped = mappedCommand(await loadImages(client), image);
  if (mapped && !mapped.fromManifest) {
    if (overrides([...command, ...args], mapped) && command.length > 0)
      warned(
        `Fleet "${manifest.metadata.name}" runs its container's command, and not ${mapped.command.join(" ")}, which ${image} is mapped to`,
      );
    return undefined;
  }
  const cwd = resolve(folderOf(manifest), folder);
  const problem = problemOf(cwd, command[0]);
  if (problem) {
    warned(`Fleet "${manifest.metadata.name}": ${LOCAL_FOLDER_ANNOTATION} is ignored, because ${problem}`);
    return undefined;
  }
  if (mapped && mapped.cwd !== cwd) warned(`new servers of image ${image} start in ${cwd}, instead of ${mapped.cwd}`);
  if (!dryRun)
    await changeImages(client, (map) => ({
      ...map,
      [image]: { command: command.slice(0, 1), cwd, fromManifest: true },
    }));
  return image;
}

/** Whether the container's command can run here, and starts something other than the mapping does. */
function overrides(own: readonly string[], { command, cwd = "." }: ImageCommand): boolean {
  const isSame = (word: string, other = ""): boolean => resolve(cwd, word) === resolve(cwd, other);
  const differs = command.some((word, at) => !isSame(word, own[at]) && !(at === 0 && basename(word) === own[0]));
  return differs && !problemOf(cwd, own[0]);
}

/** The current folder, unless the manifest was read from a regular file. */
function folderOf(manifest: KubeObject): string {
  const text = SOURCES.get(manifest)?.text;
  return typeof text === "object" && statOf(text.name)?.isFile() ? dirname(realpathSync(text.name)) : ".";
}

function problemOf(cwd: string, program: string | undefined): string | undefined {
  if (!program) return "the game's container has no command";
  if (!statOf(cwd)?.isDirectory()) return `${cwd} is not a folder`;
  const file = resolve(cwd, programFile(program));
  return isProgramPath(program) && !statOf(file) ? `${file} does not exist` : undefined;
}
