/** Backs up and restores a data folder's objects and credentials. Pod state and logs describe processes, so they are left out. */

import { existsSync, globSync, statSync } from "node:fs";
import { access, chmod, cp, mkdir, mkdtempDisposable, readdir, rename, rmdir, writeFile } from "node:fs/promises";
import { join, resolve, sep } from "node:path";
import { CONFIG_MAPS } from "#api/core/resources.ts";
import { IMAGE_MAP_NAME, IMAGE_MAP_NAMESPACE, readImageMap } from "#api/stadion/image-map.ts";
import { SqliteDatabase } from "#cluster/store/sqlite-database.ts";
import { snapshotStore } from "#cluster/store/sqlite-snapshot.ts";
import { StoreError } from "#cluster/store/store.ts";
import { StadionError } from "#operations/errors.ts";
import { messageOf } from "#runtime/describe-error.ts";
import { NODE_NAME_FILE, readNodeName, saveNodeName } from "../node-name.ts";
import { readArchive, writeArchive } from "./archive.ts";
import { endRestoredServers, objectsOf } from "./end-servers.ts";

const CREDENTIALS = ["token", "tls.{crt,key}", "allocator/*", "allocator/client-ca/*"];
const STORE_FILES = ["store/objects.db", "store/objects.marker", "store/served"];

/** Works whether or not the cluster is running. The archive appears only once it is complete. Rejects with `StadionError`. */
export async function backUp(dataDir: string, archive: string): Promise<void> {
  await access(join(dataDir, "store/objects.db")).catch(usageError(`cannot find a cluster's database in ${dataDir}`));
  if (existsSync(archive)) throw new StadionError("Usage", `${archive} already exists: choose another name`);
  await using staging = await mkdtempDisposable(`${resolve(archive)}.partial-`).catch(
    usageError(`cannot write ${archive}`),
  );
  try {
    await snapshotStore(join(dataDir, "store"), join(staging.path, "store"));
    // Without this marker, the first start after a restore would add the quick-start fleet.
    await writeFile(join(staging.path, "store/served"), "");
    await saveNodeName(staging.path, await readNodeName(dataDir));
    const credentials = globSync(CREDENTIALS, { cwd: dataDir })
      .filter((path) => statSync(join(dataDir, path)).isFile())
      .map((path) => path.replaceAll(sep, "/"));
    for (const path of credentials) await cp(join(dataDir, path), join(staging.path, path), { dereference: true });
    const partial = join(staging.path, "archive");
    await writeArchive(staging.path, [...STORE_FILES, NODE_NAME_FILE, ...credentials], partial);
    await rename(partial, archive);
  } catch (cause) {
    throw new StadionError("Refused", `cannot back up ${dataDir}: ${describe(cause)}`, { cause });
  }
}

/** `dataDir` must be empty or absent, and stays so if the archive is refused. Rejects with `StadionError`. */
export async function restore(archive: string, dataDir: string): Promise<{ readonly hasCopiedBuilds: boolean }> {
  await access(archive).catch(usageError(`cannot read ${archive}`));
  const existed = existsSync(dataDir);
  const unwritable = usageError(`cannot restore into ${dataDir}`);
  if (!existed) await mkdir(dataDir, { mode: 0o700 }).catch(unwritable);
  else if ((await readdir(dataDir).catch(unwritable)).length > 0)
    throw new StadionError("Usage", `${dataDir} is not empty: move it aside, or choose another folder with --data-dir`);
  try {
    // Staged inside the folder, since a service's user often cannot write to its parent.
    await using staging = await mkdtempDisposable(join(dataDir, "restoring-"));
    await readArchive(archive, staging.path);
    // Opening the store also checks every row.
    endRestoredServers(join(staging.path, "store"));
    const hasCopiedBuilds = mapsSnapshots(join(staging.path, "store"));
    await chmod(dataDir, 0o700);
    // The token sorts last. Until it is in place, `stadion start` refuses the folder.
    for (const name of (await readdir(staging.path)).sort())
      await rename(join(staging.path, name), join(dataDir, name));
    return { hasCopiedBuilds };
  } catch (cause) {
    if (!existed) await rmdir(dataDir).catch(() => {});
    const isSystemError = (cause as NodeJS.ErrnoException).syscall !== undefined;
    const problem = isSystemError ? `cannot restore ${archive}` : `${archive} is not a usable backup`;
    throw new StadionError("Refused", `${problem}: ${describe(cause)}`, { cause });
  }
}

function mapsSnapshots(storeFolder: string): boolean {
  const database = new SqliteDatabase(storeFolder);
  try {
    const map = readImageMap(objectsOf(database, CONFIG_MAPS).get(`${IMAGE_MAP_NAMESPACE}/${IMAGE_MAP_NAME}`));
    return Object.values(map).some(({ snapshot }) => snapshot);
  } finally {
    database.close();
  }
}

function usageError(problem: string): (cause: unknown) => never {
  return (cause) => {
    throw new StadionError("Usage", `${problem}: ${messageOf(cause)}`, { cause });
  };
}

/** The store's own messages would name the temporary copy. */
function describe(error: unknown): string {
  const code = error instanceof StoreError ? error.code : undefined;
  if (code === "StoreDamaged") return "its database is damaged";
  return code === "StoreTooNew" ? "its database was written by a newer version of Stadion" : messageOf(error);
}
