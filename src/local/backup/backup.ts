/** Backs up and restores a data folder's objects and credentials. Pod state and logs describe processes, so they are left out. */

import { accessSync, constants, existsSync, lstatSync, readdirSync, type Stats, statSync } from "node:fs";
import { access, chmod, cp, mkdir, mkdtempDisposable, readdir, rename, rmdir, writeFile } from "node:fs/promises";
import { dirname, join, resolve } from "node:path";
import { FLEETS } from "#api/agones/resources.ts";
import { CONFIG_MAPS } from "#api/core/resources.ts";
import { notationProblem, signalNotationIn } from "#api/core/stop-command.ts";
import { IMAGE_MAP_NAME, IMAGE_MAP_NAMESPACE, readImageMap } from "#api/stadion/image-map.ts";
import { SqliteDatabase } from "#local-kube/store/sqlite-database.ts";
import { snapshotStore } from "#local-kube/store/sqlite-snapshot.ts";
import { StoreError } from "#local-kube/store/store.ts";
import { StadionError } from "#operations/errors.ts";
import { fleetMapping } from "#operations/images.ts";
import { stopCommandsOf } from "#rules/pod/stop-command.ts";
import { messageOf } from "#runtime/describe-error.ts";
import { NODE_NAME_FILE, readNodeName, saveNodeName } from "../node-name.ts";
import { readArchive, writeArchive } from "./archive.ts";
import { endRestoredServers, objectsOf } from "./end-servers.ts";

const CLIENT_CAS = "allocator/client-ca";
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
    follow(join(dataDir, dirname(NODE_NAME_FILE)));
    await saveNodeName(staging.path, await readNodeName(dataDir));
    const credentials = credentialsOf(dataDir);
    for (const path of credentials) await cp(join(dataDir, path), join(staging.path, path), { dereference: true });
    const partial = join(staging.path, "archive");
    await writeArchive(staging.path, [...STORE_FILES, NODE_NAME_FILE, ...credentials], partial);
    await rename(partial, archive);
  } catch (cause) {
    throw new StadionError("Refused", `cannot back up ${dataDir}: ${describe(cause)}`, { cause });
  }
}

function credentialsOf(dataDir: string): readonly string[] {
  // The allocator also trusts hidden certificates, if it can read them. An editor's lock can have such a name, but leads to no file.
  const isTrusted = (folder: string, name: string): boolean =>
    folder === CLIENT_CAS && /\.(crt|pem)$/.test(name) && isReadable(join(dataDir, folder, name));
  const entriesOf = (folder: string): string[] =>
    (follow(join(dataDir, folder))?.isDirectory() ? readdirSync(join(dataDir, folder)) : [])
      .filter((name) => !name.startsWith(".") || isTrusted(folder, name))
      .map((name) => `${folder}/${name}`);
  const paths = ["token", "tls.crt", "tls.key", ...entriesOf("allocator"), ...entriesOf(CLIENT_CAS)];
  return paths.filter((path) => follow(join(dataDir, path))?.isFile());
}

function isReadable(path: string): boolean {
  try {
    accessSync(path, constants.R_OK);
    return true;
  } catch {
    return false;
  }
}

/** Returns undefined if nothing is at `path`. Throws for a link that leads nowhere, as to a disk that is not mounted. */
const follow = (path: string): Stats | undefined => lstatSync(path, { throwIfNoEntry: false }) && statSync(path);

interface Restored {
  readonly hasCopiedBuilds: boolean;
  readonly warnings: readonly string[];
}

/** `dataDir` must be empty or absent, and stays so if the archive is refused. Rejects with `StadionError`. */
export async function restore(archive: string, dataDir: string): Promise<Restored> {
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
    // An archive has no empty folders, and an allocator that trusts no CA still needs this one.
    if (existsSync(join(staging.path, "allocator")) && !existsSync(join(staging.path, CLIENT_CAS)))
      await mkdir(join(staging.path, CLIENT_CAS), { mode: 0o700 });
    // Opening the store also checks every row.
    endRestoredServers(join(staging.path, "store"));
    const restored = inspect(join(staging.path, "store"));
    await chmod(dataDir, 0o700);
    // The token sorts last. Until it is in place, `stadion start` refuses the folder.
    for (const name of (await readdir(staging.path)).sort())
      await rename(join(staging.path, name), join(dataDir, name));
    return restored;
  } catch (cause) {
    if (!existed) await rmdir(dataDir).catch(() => {});
    const isSystemError = (cause as NodeJS.ErrnoException).syscall !== undefined;
    const problem = isSystemError ? `cannot restore ${archive}` : `${archive} is not a usable backup`;
    throw new StadionError("Refused", `${problem}: ${describe(cause)}`, { cause });
  }
}

function inspect(storeFolder: string): Restored {
  const database = new SqliteDatabase(storeFolder);
  try {
    const map = readImageMap(objectsOf(database, CONFIG_MAPS).get(`${IMAGE_MAP_NAMESPACE}/${IMAGE_MAP_NAME}`));
    const warnings = [...objectsOf(database, FLEETS)].flatMap(([key, fleet]) => {
      const commands = stopCommandsOf(
        fleet.spec?.template?.spec,
        fleet.spec?.template && fleetMapping(map, fleet)?.command,
      );
      const line = signalNotationIn(Object.values(commands).flat());
      return line ? `the stop command ${JSON.stringify(line)} of fleet ${key} ${notationProblem("SIGINT")}` : [];
    });
    return { hasCopiedBuilds: Object.values(map).some(({ snapshot }) => snapshot), warnings };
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
