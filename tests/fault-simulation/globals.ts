/** The Node.js client takes no clock, and the product's jitter and IDs take no seed. A run replaces what they use instead. */
import crypto from "node:crypto";
import { getEventListeners } from "node:events";
import { syncBuiltinESMExports } from "node:module";
import timers from "node:timers/promises";
import type { Process, Timeline } from "./timeline.ts";

/** Returns a function that puts the originals back. */
export function replaceMembers<T extends object>(target: T, members: Partial<Record<keyof T, unknown>>): () => void {
  const originals = Object.fromEntries(Object.keys(members).map((key) => [key, target[key as keyof T]]));
  const assign = (values: object): void => {
    Object.assign(target, values);
    syncBuiltinESMExports();
  };
  assign(members);
  return () => assign(originals);
}

export function virtualizeGlobals(timeline: Timeline, clock: Process): () => void {
  const { clearTimeout } = globalThis;
  const { any } = AbortSignal;
  const combined: AbortSignal[] = [];
  let uuids = 0;
  // Both ends differ, because callers shorten a UUID from either.
  const randomUUID = (): string => {
    const digits = `${++uuids}`.padStart(8, "0");
    return `${digits}-0000-4000-8000-0000${digits}`;
  };
  const restores = [
    replaceMembers(Math, { random: timeline.random }),
    replaceMembers(crypto, { randomUUID }),
    replaceMembers(AbortSignal, {
      any: (signals: AbortSignal[]) => {
        combined.push(any(signals));
        return combined.at(-1);
      },
    }),
    replaceMembers(performance, { now: () => timeline.now }),
    replaceMembers(timers, {
      setTimeout: (ms: number, _: unknown, options?: { signal?: AbortSignal }) => clock.sleep(ms, options?.signal),
    }),
    replaceMembers(globalThis, {
      setTimeout: (callback: () => void, ms = 0) => clock.after(ms, callback),
      clearTimeout: (timer?: NodeJS.Timeout | (() => void)) =>
        typeof timer === "function" ? timer() : clearTimeout(timer),
    }),
  ];
  return () => {
    for (const restore of restores) restore();
    // Node.js keeps such a signal for as long as it has a listener, and with it the whole run.
    for (const signal of combined)
      for (const listener of getEventListeners(signal, "abort"))
        signal.removeEventListener("abort", listener as () => void);
  };
}
