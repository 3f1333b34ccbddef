import { performance } from "node:perf_hooks";
import type { Clock } from "./clock.ts";
import type { Logger } from "./logger.ts";
import { aborted, type Runnable } from "./runnable.ts";

/**
 * A stall can be one interval longer than its sample, but frequent samples would be most of an idle process's CPU time.
 * Node.js' `samplePerIteration` needs no timer, but misses stalls in I/O callbacks.
 */
const BUSY_INTERVAL_MS = 20;
const IDLE_INTERVAL_MS = 500;
/** The share of an idle interval that a busy event loop spends working. */
const BUSY_UTILIZATION = 0.05;
const PERIOD_MS = 5000;
/** A twentieth of what a Lease tolerates. */
const WARN_MS = 200;

export interface LoopDelayMetrics {
  sample(seconds: number): void;
  /** Receives the longest delay of each period. */
  longest(seconds: number): void;
}

export interface LoopDelayOptions {
  readonly clock: Clock;
  readonly log: Logger;
  readonly metrics?: LoopDelayMetrics | undefined;
  /** The total time that the event loop has spent working. */
  readonly activeMs?: () => number;
}

/** Returns a function that gives the time until the next sample. */
function pacer({
  clock,
  activeMs = () => performance.eventLoopUtilization().active,
}: LoopDelayOptions): (now: number) => number {
  let last = { at: clock.monotonic(), active: activeMs(), isBusy: false };
  return (now) => {
    if (!last.isBusy || now - last.at >= IDLE_INTERVAL_MS) {
      const active = activeMs();
      last = { at: now, active, isBusy: active - last.active > BUSY_UTILIZATION * (now - last.at) };
    }
    return last.isBusy ? BUSY_INTERVAL_MS : IDLE_INTERVAL_MS;
  };
}

/** Measures how late a timer fires. Event loop stalls delay lease renewals and watches by as much. */
export function loopDelayMonitor(options: LoopDelayOptions): Runnable {
  const { clock, log, metrics } = options;
  return {
    name: "event loop delay",
    run: async (signal) => {
      const nextInterval = pacer(options);
      let intervalMs = IDLE_INTERVAL_MS;
      let sampledAt = clock.monotonic();
      let reportedAt = sampledAt;
      let longestMs = 0;
      const sample = (): void => {
        const now = clock.monotonic();
        const delayMs = Math.max(0, now - sampledAt - intervalMs);
        sampledAt = now;
        intervalMs = nextInterval(now);
        cancel = clock.after(intervalMs, sample);
        metrics?.sample(delayMs / 1000);
        longestMs = Math.max(longestMs, delayMs);
        if (now - reportedAt < PERIOD_MS) return;
        metrics?.longest(longestMs / 1000);
        if (longestMs > WARN_MS) log.warn({ longestMs: Math.round(longestMs) }, "event loop stalled");
        reportedAt = now;
        longestMs = 0;
      };
      let cancel = clock.after(intervalMs, sample);
      await aborted(signal);
      cancel();
    },
  };
}
