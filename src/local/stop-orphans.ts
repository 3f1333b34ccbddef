/** Stops the games that no node agent manages. It needs no control plane, which may be unable to start. */
import { join } from "node:path";
import { DEFAULT_GRACE_SECONDS } from "#api/core/pod.ts";
import { stopWithin } from "#local-kube/node/pod/pod-workers.ts";
import { createProcessHost } from "#local-kube/node/process/create-process-host.ts";
import { openStateFolder } from "#local-kube/node/state/state-folder.ts";
import type { Clock } from "#runtime/clock.ts";
import { silentLogger } from "#runtime/logger.ts";
import { takeLock } from "./data-folder.ts";

/** Each game gets its grace period, or none with `now`. Its Pod is not known, so it gets SIGTERM, and no hook runs. */
export async function stopOrphans(dataDir: string, now: boolean, clock: Clock): Promise<void> {
  await using cleanUp = new AsyncDisposableStack();
  const lock = await takeLock(dataDir);
  cleanUp.defer(() => void lock.close());
  const folder = cleanUp.adopt(await openStateFolder(join(dataDir, "node")), (opened) => opened.close());
  const runs = [...(await createProcessHost({ clock, log: silentLogger }).recover(folder.path)).values()];
  const graceSeconds = new Map<string, number | undefined>();
  for (const uid of await folder.list()) {
    const [record, own] = [await folder.load(uid), runs.filter(({ runFile }) => runFile.includes(`${uid}@`))];
    for (const { runFile } of own) graceSeconds.set(runFile, record?.graceSeconds);
    // The next agent must not take an exit with 0 for the end of a match. A full disk must not keep the games running.
    if (record && own.length > 0 && record.stoppingSince === undefined)
      await folder.save({ ...record, nodeStopped: true }).catch(() => {});
  }
  const graceMs = (runFile: string): number => (now ? 0 : (graceSeconds.get(runFile) ?? DEFAULT_GRACE_SECONDS) * 1000);
  await Promise.all(runs.map((run) => stopWithin(run, graceMs(run.runFile), clock)));
}
