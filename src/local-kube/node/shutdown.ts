/** Waits for a node's pods when the agent stops them all, and leaves a report for the command that asked. */
import { readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { failedStop, type StopFailure } from "#api/core/container-exit.ts";
import type { Clock } from "#runtime/clock.ts";
import { isLive } from "./pod/decide-pod.ts";
import type { PodWorkers } from "./pod/pod-workers.ts";

export interface FailedStop {
  readonly namespace: string;
  readonly pod: string;
  readonly container: string;
  readonly failure: StopFailure;
  readonly exitCode: number;
}

/** How long after the last grace period the agent gives up on a container that hangs while starting or cannot be killed. */
const SLACK_MS = 5_000;
const CHECK_MS = 1_000;

const reportFile = (stateFolder: string): string => join(stateFolder, "failed-stops.json");

/** Stops all pods, each within its own grace period. */
export async function shutDownPods(workers: PodWorkers, stateFolder: string, clock: Clock): Promise<void> {
  const running = workers
    .list()
    .flatMap((worker) => [...worker.views].flatMap(([container, view]) => (isLive(view) ? { worker, container } : [])));
  const ended = new AbortController();
  await Promise.race([workers.shutdown(), untilOverdue(workers, clock, ended.signal).catch(() => {})]);
  ended.abort();
  const failed = running.flatMap(({ worker, container }): FailedStop[] => {
    const { namespace = "", name: pod = "" } = worker.pod.metadata;
    const state = worker.views.get(container)?.state;
    if (state?.kind !== "ended" || worker.isHandler(container)) return [];
    const failure = failedStop(state.end);
    return failure ? [{ namespace, pod, container, failure, exitCode: state.end.exitCode }] : [];
  });
  await writeFile(reportFile(stateFolder), JSON.stringify(failed), { mode: 0o600 });
}

async function untilOverdue(workers: PodWorkers, clock: Clock, signal: AbortSignal): Promise<void> {
  for (let overdueMs = 0; overdueMs < SLACK_MS;) {
    await clock.sleep(CHECK_MS, signal);
    overdueMs = workers.isWithinGracePeriod(clock.monotonic()) ? 0 : overdueMs + CHECK_MS;
  }
}

export const removeStopReport = (stateFolder: string): Promise<void> => rm(reportFile(stateFolder), { force: true });

/** Undefined unless the latest agent has stopped its pods. */
export function readStopReport(stateFolder: string): Promise<readonly FailedStop[] | undefined> {
  return readFile(reportFile(stateFolder), "utf8")
    .then((text): FailedStop[] => JSON.parse(text))
    .catch(() => undefined);
}
