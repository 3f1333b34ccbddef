/**
 * Records which snapshots are a cluster's own. Its folder may have others: those of a backup that is yet to be restored, or of a
 * cluster whose `build-snapshots` is a link to the same place.
 *
 *     snapshot-claims/<id>             the cluster has stored this snapshot, or has used it
 *     snapshot-claims/<id>.unused      it no longer does, but another cluster did then
 *     build-snapshots/.cluster-<hash>  the path of a data folder that links here
 */
import { hash } from "node:crypto";
import {
  chownSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { basename, dirname, join } from "node:path";
import { realPath } from "./paths.ts";

export interface SnapshotPlace {
  readonly dataDir: string;
  /** Its `build-snapshots`, which exists. */
  readonly folder: string;
}

const CLUSTER_PREFIX = ".cluster-";
const UNUSED = ".unused";

const claimsFolder = (dataDir: string): string => join(dataDir, "snapshot-claims");
const claimFile = (dataDir: string, id: string): string => join(claimsFolder(dataDir), id);

export const isClaimed = (dataDir: string, id: string): boolean =>
  existsSync(claimFile(dataDir, id)) || existsSync(claimFile(dataDir, id + UNUSED));

/** `owner` is that of the data folder, if this process has another user. */
export function claim({ dataDir, folder }: SnapshotPlace, id: string, owner?: { uid: number; gid: number }): void {
  const [data, shared] = [realPath(dataDir), realPath(folder)];
  const notice = join(shared, CLUSTER_PREFIX + hash("sha256", data).slice(0, 16));
  if (mkdirSync(claimsFolder(data), { recursive: true }) && owner) chownSync(claimsFolder(data), owner.uid, owner.gid);
  if (!existsSync(claimFile(data, id))) writeFileSync(claimFile(data, id), "");
  if (dirname(shared) !== data && textOf(notice) !== data) writeFileSync(notice, data);
}

/** For a snapshot that the cluster does not use. Returns false if it must stay for another cluster. */
export function release(place: SnapshotPlace, id: string): boolean {
  const file = claimFile(place.dataDir, id);
  // First, so that two clusters never wait for each other.
  if (existsSync(file)) renameSync(file, file + UNUSED);
  if (clustersOf(place).some((other) => existsSync(claimFile(other, id)))) return false;
  rmSync(file + UNUSED, { force: true });
  return true;
}

/** A notice counts only while its data folder leads here, because copies of the folder have the notices too. */
function clustersOf({ folder }: SnapshotPlace): string[] {
  const shared = realPath(folder);
  const notices = readdirSync(shared).filter((name) => name.startsWith(CLUSTER_PREFIX));
  return [dirname(shared), ...notices.map((name) => textOf(join(shared, name)))].filter(
    (data) => realPath(join(data, basename(folder))) === shared,
  );
}

function textOf(file: string): string {
  try {
    return readFileSync(file, "utf8");
  } catch {
    return "";
  }
}
