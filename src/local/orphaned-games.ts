import { realpath } from "node:fs/promises";
import { join } from "node:path";
import { RUN_VARIABLE } from "#local-kube/node/process/linux-keeper.ts";
import { readKeeperRecords } from "#local-kube/node/process/run-files.ts";
import { type FailedStop, readStopReport } from "#local-kube/node/shutdown.ts";
import { isSocketListening } from "#net/http/socket-probe.ts";
import { processesWith } from "#runtime/proc-files.ts";

/**
 * One pid for each running game server of a data folder, found without a node agent. On Linux, processes are matched by their
 * `STADION_RUN` variable.
 */
export async function orphanedGames(dataDir: string): Promise<readonly number[]> {
  const folder = await realpath(join(dataDir, "node")).catch(() => undefined);
  if (folder === undefined) return [];
  if (process.platform !== "linux") return recordedGames(folder).catch(() => []);
  const found = (await processesWith(RUN_VARIABLE)).filter(({ value }) => value.startsWith(`${folder}/`));
  return [...Map.groupBy(found, ({ value }) => value).values()].map((members) => gameOf(members.map(({ pid }) => pid)));
}

/** The games that crashed or were killed when the cluster stopped. Undefined unless the node agent has stopped its games. */
export const failedStops = (dataDir: string): Promise<readonly FailedStop[] | undefined> =>
  readStopReport(join(dataDir, "node"));

async function recordedGames(folder: string): Promise<readonly number[]> {
  const pids: number[] = [];
  for (const { socket, mainPid } of (await readKeeperRecords(folder)).values())
    if (await isSocketListening(socket)) pids.push(mainPid);
  return pids;
}

/** Skips the keeper shell, which starts first. */
const gameOf = (pids: readonly number[]): number => pids.toSorted((a, b) => a - b).at(pids.length > 1 ? 1 : 0) ?? 0;
