/** Reads a process's CPU time and peak memory from Linux (proc(5)). */
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { processorMs } from "../cluster.ts";

export interface Usage {
  readonly cpuMs: number;
  readonly peakMb: number;
}

const IDLE_WINDOW_MS = 80;
const IDLE_SHARE = 0.1;
const MAX_SETTLE_MS = 10_000;

export const peakMbIn = (status: string): number => Number(/^VmHWM:\s+(\d+)/m.exec(status)?.[1]) / 1024;

/** Since the process started. */
export const totalUsage = (pid: number): Usage => ({
  cpuMs: processorMs(pid),
  peakMb: peakMbIn(readFileSync(`/proc/${pid}/status`, "utf8")),
});

/** Resets the peak, and returns a function that reads the usage since now. */
export function watchUsage(pid: number): () => Usage {
  writeFileSync(`/proc/${pid}/clear_refs`, "5");
  const before = processorMs(pid);
  return () => {
    const { cpuMs, peakMb } = totalUsage(pid);
    return { cpuMs: cpuMs - before, peakMb };
  };
}

export async function usageOf(pid: number, work: () => Promise<void>): Promise<Usage> {
  const read = watchUsage(pid);
  await work();
  return read();
}

/** The time that each thread has run or waited for a processor. */
const busyMs = (pid: number): number =>
  readdirSync(`/proc/${pid}/task`)
    .flatMap((task) => {
      try {
        return readFileSync(`/proc/${pid}/task/${task}/schedstat`, "utf8").split(" ", 2);
      } catch {
        // The thread has ended.
        return [];
      }
    })
    .reduce((sum, nanoseconds) => sum + Number(nanoseconds) / 1e6, 0);

/** Waits until the processes are nearly idle, or for ten seconds. */
export async function settle(pids: readonly number[]): Promise<void> {
  const total = (): number => pids.reduce((sum, pid) => sum + busyMs(pid), 0);
  for (const end = performance.now() + MAX_SETTLE_MS; performance.now() < end;) {
    const before = total();
    await sleep(IDLE_WINDOW_MS);
    if (Math.abs(total() - before) < IDLE_SHARE * IDLE_WINDOW_MS) return;
  }
}
