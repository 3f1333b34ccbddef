/** Reads which fleet, game and folder a Fleet's manifest declares. */
import { realpathSync } from "node:fs";
import { dirname, resolve } from "node:path";
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import type { Container } from "#api/core/pod.ts";
import { type KubeObject, objectKey } from "#api/meta/object.ts";
import { StatusError } from "#api/meta/status.ts";
import type { Transport } from "#kube/transport/transport.ts";
import { isProgramPath, programFile } from "#runtime/program-path.ts";
import { type Applied, applyManifest } from "./apply.ts";
import { statOf } from "./builds.ts";
import { gameOf } from "./images.ts";
import { SOURCES } from "./manifest-errors/source.ts";
import { Resources } from "./resources.ts";

export const keyOf = ({ metadata }: KubeObject, namespace: string): string =>
  objectKey({ metadata: { namespace, ...metadata } });

export const folderOf = (manifest: KubeObject, declared: string): string =>
  resolve(dirname(fileOf(manifest) ?? "."), declared);

/** Undefined if the API server rejects it. */
export const previewFleet = (
  transport: Transport,
  manifest: KubeObject,
  namespace: string,
): Promise<Applied | undefined> =>
  applyManifest(transport, manifest, namespace, new Resources(transport), { dryRun: true }).catch((error: unknown) => {
    if (!(error instanceof StatusError)) throw error;
    return undefined;
  });

export async function previewGame(
  transport: Transport,
  manifest: KubeObject,
  namespace: string,
): Promise<Partial<Container> | undefined> {
  const preview = await previewFleet(transport, manifest, namespace);
  return preview && gameOf((preview.object as unknown as Fleet).spec.template);
}

/** Undefined unless the manifest was read from a regular file. */
export function fileOf(manifest: KubeObject): string | undefined {
  const text = SOURCES.get(manifest)?.text;
  return typeof text === "object" && statOf(text.name)?.isFile() ? realpathSync(text.name) : undefined;
}

export function problemOf(cwd: string, program: string | undefined): string | undefined {
  if (!program) return "the game's container has no command";
  if (!statOf(cwd)?.isDirectory()) return `${cwd} is not a folder`;
  const file = resolve(cwd, programFile(program));
  return isProgramPath(program) && !statOf(file) ? `${file} does not exist` : undefined;
}
