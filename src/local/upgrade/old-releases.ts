/** Refuses to work with running processes that only release 0.11.0 can take over. A stopped data folder of any release opens. */
import { mkdtempDisposable } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { SDK_VERSION_ANNOTATION } from "#api/agones/constants.ts";
import type { Pod } from "#api/core/pod.ts";
import { PODS } from "#api/core/resources.ts";
import { StadionError } from "#operations/errors.ts";
import type { AgentIdentity } from "../agent.ts";
import { orphanedGames } from "../orphaned-games.ts";

const OR_STOP = 'Or end all matches with "stadion stop --end-servers"';

/** Throws `StadionError`. */
export function refuseOldAgent(agent: AgentIdentity | undefined): void {
  if (agent && /^0\.(\d|10)\./.test(agent.version))
    throw new StadionError(
      "Refused",
      `the running node agent must be 0.11.0 or later, but is ${agent.version}. Restart the cluster with 0.11.0 first, and wait until its "stadion status" shows no pending upgrade. ${OR_STOP}`,
    );
}

/** Rejects with `StadionError`. */
export async function refuseOldGames(dataDir: string): Promise<void> {
  if ((await orphanedGames(dataDir)).length === 0) return;
  // The control plane reports a store that cannot be read.
  const old = (await storedPods(dataDir).catch(() => [])).find(
    ({ metadata, status }) =>
      status?.phase === "Running" && /^0\.[1-4]\./.test(metadata.annotations?.[SDK_VERSION_ANNOTATION] ?? ""),
  );
  if (old)
    throw new StadionError(
      "Refused",
      `game server ${old.metadata.namespace}/${old.metadata.name} is from Stadion 0.4.0 or earlier, and still runs. Start 0.11.0 first, run "stadion rollout restart" for each fleet, and let the old matches end. ${OR_STOP}`,
    );
}

/** Reads a copy, because opening a store also repairs it. */
async function storedPods(dataDir: string): Promise<Pod[]> {
  const { snapshotStore } = await import("#local-kube/store/sqlite-snapshot.ts");
  const { SqliteDatabase } = await import("#local-kube/store/sqlite-database.ts");
  const { objectsOf } = await import("../backup/end-servers.ts");
  await using copy = await mkdtempDisposable(join(tmpdir(), "stadion-store-"));
  await snapshotStore(join(dataDir, "store"), copy.path);
  const database = new SqliteDatabase(copy.path);
  try {
    return [...objectsOf(database, PODS).values()];
  } finally {
    database.close();
  }
}
