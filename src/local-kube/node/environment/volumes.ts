/** Provides volumes as per-Pod folders. A process has no file system of its own, so a variable names each folder. */

import { existsSync } from "node:fs";
import { chmod, mkdir, mkdtemp, rename, rm, writeFile } from "node:fs/promises";
import { dirname, isAbsolute, join } from "node:path";
import { type Container, dataMounts, type Pod, type Volume, volumeVariable } from "#api/core/pod.ts";
import type { Reader } from "#kube/client.ts";
import type { Environment } from "./container-environment.ts";
import { ContainerConfigError } from "./downward-api.ts";
import { storedFiles } from "./stored-data.ts";

export interface VolumeSources {
  readonly pod: Pod;
  readonly container: Container;
  readonly reader: Pick<Reader, "get">;
  /** Where a volume of this Pod belongs. The parent folder exists. */
  readonly folderOf: (volume: string) => string;
  /** The Pod runs as other users, who access the files through their group. */
  readonly isShared: boolean;
}

interface VolumeFile {
  readonly path: string;
  readonly content: Uint8Array;
  readonly mode: number;
}

/** Creates the mounted volumes that do not exist yet, and returns their variables. Rejects with `ContainerConfigError`. */
export async function provideVolumes(sources: VolumeSources): Promise<Environment> {
  const variables: Record<string, string> = {};
  const mounted = new Set(dataMounts(sources.container).map(({ name }) => name));
  for (const volume of sources.pod.spec.volumes ?? []) {
    if (!mounted.has(volume.name)) continue;
    const folder = volume.hostPath?.path ?? sources.folderOf(volume.name);
    if (!volume.hostPath && !existsSync(folder))
      await createFolder(folder, await filesOf(volume, sources), sources.isShared);
    variables[volumeVariable(volume.name)] = folder;
  }
  return variables;
}

async function filesOf(volume: Volume, { pod, reader }: VolumeSources): Promise<readonly VolumeFile[]> {
  const source = volume.configMap ?? volume.secret;
  if (!source) return [];
  const { items = [], defaultMode = 0o644, optional = false } = source;
  const kind = volume.configMap ? "configmap" : "secret";
  const name = volume.configMap?.name ?? volume.secret?.secretName ?? "";
  const data = await storedFiles({ kind, namespace: pod.metadata.namespace ?? "", name, optional }, reader);
  const selected: typeof items = items.length > 0 ? items : [...data.keys()].map((key) => ({ key, path: key }));
  return selected.flatMap(({ key, path, mode = defaultMode }) => {
    if (!path || isAbsolute(path) || path.split(/[/\\]/).includes(".."))
      throw new ContainerConfigError(
        `volume "${volume.name}": path "${path}" must be relative and must not contain ".."`,
      );
    const content = data.get(key);
    if (!content && !optional)
      throw new ContainerConfigError(`volume "${volume.name}": ${kind} "${name}" has no key "${key}"`);
    return content ? [{ path, content, mode: mode & 0o777 }] : [];
  });
}

/** The folder appears complete or not at all, even when two containers create it at once. */
async function createFolder(folder: string, files: readonly VolumeFile[], isShared: boolean): Promise<void> {
  const folderMode = isShared ? 0o2770 : 0o700;
  if (files.length === 0) {
    // A rename would replace an empty folder that another container already uses.
    await mkdir(folder, { recursive: true });
    return chmod(folder, folderMode);
  }
  const staging = await mkdtemp(`${folder}.`);
  try {
    for (const { path, content, mode } of files) {
      const file = join(staging, path);
      await mkdir(dirname(file), { recursive: true });
      await writeFile(file, content);
      await chmod(file, isShared ? mode | ((mode & 0o500) >> 3) : mode);
      for (let parent = dirname(file); parent.length > staging.length; parent = dirname(parent))
        await chmod(parent, folderMode);
    }
    await chmod(staging, folderMode);
    await rename(staging, folder);
  } catch (error) {
    await rm(staging, { recursive: true, force: true });
    if (!existsSync(folder)) throw error;
  }
}
