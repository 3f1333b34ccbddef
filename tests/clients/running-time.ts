/** For tests that run a client and its allocators in this process, on real sockets. */
import timers from "node:timers/promises";
import { onTestFinished, vi } from "vitest";
import { replaceMembers } from "#tests/fault-simulation/globals.ts";

/**
 * Until the test ends, time passes only while the event loop turns. A stall of any length counts as one step, so a busy
 * machine causes no timeout, and a silent peer still does. Call it first.
 */
export function countOnlyRunningTime(): void {
  vi.useFakeTimers({
    toFake: ["setTimeout", "clearTimeout", "Date", "performance", "hrtime"],
    shouldAdvanceTime: true,
    advanceTimeDelta: 2,
  });
  const restore = replaceMembers(timers, { setTimeout: sleep });
  onTestFinished(() => {
    restore();
    vi.useRealTimers();
  });
}

/** Vitest does not replace `node:timers/promises`. */
function sleep(ms: number, value: unknown, { signal }: { readonly signal?: AbortSignal } = {}): Promise<unknown> {
  return new Promise((resolve, reject) => {
    signal?.throwIfAborted();
    const abort = (): void => reject(signal?.reason);
    signal?.addEventListener("abort", abort);
    setTimeout(resolve, ms, value);
    setTimeout(() => signal?.removeEventListener("abort", abort), ms);
  });
}
