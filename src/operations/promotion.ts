/** Chooses the existing snapshot that a copied fleet gets. If its folder has no new build, that may be another folder's, which is a promotion. */
import { FLEETS } from "#api/agones/resources.ts";
import type { KubeObject } from "#api/meta/object.ts";
import {
  type ImageCommand,
  type ImageMap,
  LOCAL_COPY_ANNOTATION,
  LOCAL_FOLDER_ANNOTATION,
} from "#api/stadion/image-map.ts";
import type { Client } from "#kube/client.ts";
import type { Transport } from "#kube/transport/transport.ts";
import { isKind } from "./apply-batch.ts";
import { fileOf, folderOf, keyOf, previewGame, problemOf } from "./declared-folder.ts";
import { type Declaration, earlierImage, mappingInUse, promotedMapping, snapshotsBeside } from "./fleet-mappings.ts";
import { differingLinks } from "./snapshots/links.ts";
import { type CopiedGame, copiedMapping } from "./snapshots/manifest.ts";
import { isSameFolder } from "./snapshots/paths.ts";
import { readSnapshot, type ScannedBuild, type ScanOptions, scanBuild } from "./snapshots/store.ts";

export interface TaggedBuild extends Pick<CopiedGame, "unstored" | "promotedBecause"> {
  readonly mapping: ImageCommand;
}

interface Command extends ScanOptions {
  readonly client: Client;
  readonly transport: Transport;
  readonly images: ImageMap;
  readonly namespace: string;
  /** The command's manifests that have not been applied. */
  readonly pending: readonly KubeObject[];
  readonly warned: (warning: string) => void;
}

/** `shared` is the image's mapping, if that is in use. Undefined if the fleet gets a snapshot of its own folder. */
export async function taggedBuild(
  declaration: Declaration,
  shared: ImageCommand | undefined,
  { problem, build, running }: Pick<CopiedGame, "problem" | "build" | "running">,
  command: Command,
): Promise<TaggedBuild | undefined> {
  const [{ image, folder }, { client, images }] = [declaration, command];
  const used = await mappingInUse(client, shared, declaration);
  if (used) return { mapping: used };
  const earlier = build && (await earlierImage(client, images, declaration, build.snapshot.id));
  const unchanged = `the files in ${folder} are unchanged since image ${earlier}. To release those, use a tag that no other fleet has`;
  const promotedBecause = problem ?? (earlier && unchanged);
  if (!promotedBecause) return undefined;
  const tagged = shared
    ? { mapping: await promotedMapping(client, image, shared) }
    : await pendingBuild(image, command);
  // A promoted fleet no longer runs its own files.
  if (tagged && build && !running?.folder && (await staysApart(build, tagged, command))) return undefined;
  if (!tagged && earlier && running?.folder && running.snapshot?.id !== build?.snapshot.id)
    command.warned(
      `no fleet has image ${image} to promote, so this fleet goes back to the files of image ${earlier}, in ${folder}`,
    );
  return tagged && { ...tagged, promotedBecause };
}

/** Two checkouts have had different files under one image. They stay apart if the other has nothing new, or has its own saves. */
async function staysApart(
  own: ScannedBuild,
  { mapping: { snapshot }, unstored }: TaggedBuild,
  { images, dataDir }: Command,
): Promise<boolean> {
  if (!snapshot) return false;
  const beside = snapshotsBeside(images, own.snapshot.id);
  if (beside.some(({ id }) => id === snapshot.id)) return true;
  if (!beside.some(({ id, source }) => id !== own.snapshot.id && isSameFolder(source, snapshot.source))) return false;
  const files = unstored ?? (await readSnapshot(dataDir, snapshot));
  return files !== undefined && differingLinks(own.entries, files.entries) !== "";
}

/** The new build that another fleet of this command has for the image, so that their order does not matter. */
async function pendingBuild(image: string, command: Command): Promise<TaggedBuild | undefined> {
  const { client, transport, images, namespace } = command;
  for (const other of command.pending) {
    const { [LOCAL_FOLDER_ANNOTATION]: declared, [LOCAL_COPY_ANNOTATION]: copy } = other.metadata.annotations ?? {};
    if (!isKind(other, FLEETS) || typeof declared !== "string" || copy !== "true") continue;
    const [folder, game] = [folderOf(other, declared), await previewGame(transport, other, namespace)];
    if (game?.image !== image || problemOf(folder, game.command?.[0])) continue;
    const build = await scanBuild(folder, { ...command, manifest: fileOf(other) });
    if (!(await earlierImage(client, images, { image, fleet: keyOf(other, namespace), folder }, build.snapshot.id)))
      return { mapping: copiedMapping(game, build.snapshot), unstored: build };
  }
  return undefined;
}
