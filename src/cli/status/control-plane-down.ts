import { statfs } from "node:fs/promises";
import { join, resolve } from "node:path";
import { supervisorSocket } from "#local/connection.ts";
import { isSocketListening } from "#net/http/socket-probe.ts";

/** With less, the control plane may be unable to open its database. */
const MIN_FREE_BYTES = 1024 * 1024;

/** Describes a local cluster that does not respond although its supervisor runs. Undefined without a supervisor. */
export async function describeControlPlaneDown(dataDir: string): Promise<string | undefined> {
  const folder = resolve(dataDir);
  if (!(await isSocketListening(supervisorSocket(folder)))) return undefined;
  const { bavail, bsize, files, ffree } = await statfs(folder);
  // Some file systems do not count their inodes.
  if (bavail * bsize < MIN_FREE_BYTES || (files > 0 && ffree === 0))
    return `the control plane is down, and the disk of ${folder} is full. Free some space there. Running matches go on, and the cluster recovers without a restart`;
  return `the control plane is down. Unless the cluster is starting or stopping, running matches go on, and it is restarted. For the cause, read ${join(folder, "logs", "control-plane.log")}`;
}
