import type { Logger } from "./logger.ts";

/**
 * A long-lived component. `run` continues until the signal aborts, and resolves after a clean stop. Rejecting or
 * resolving early fails the whole program.
 */
export interface Runnable {
  readonly name: string;
  run(signal: AbortSignal): Promise<void>;
  /** Resolves when later groups can start, for example once caches are synced. If absent, they start immediately. */
  ready?(): Promise<void>;
}

/**
 * Starts each group once the previous one is ready, and stops them in reverse order, waiting for each. Resolves when
 * `signal` has aborted and everything has stopped. On a failure, stops the rest and rejects with the first error.
 */
export async function runGroups(
  groups: readonly (readonly Runnable[])[],
  signal: AbortSignal,
  log: Logger,
): Promise<void> {
  const failed = new AbortController();
  const stop = AbortSignal.any([signal, failed.signal]);
  const stopped = aborted(stop);
  const started: { readonly abort: AbortController; readonly done: Promise<unknown> }[] = [];
  let failure: { readonly error: unknown } | undefined;

  const fail = (runnable: Runnable, error: unknown): void => {
    failure ??= { error };
    log.error({ runnable: runnable.name, error }, "runnable failed");
    failed.abort(error);
  };
  const start = async (runnable: Runnable, own: AbortSignal): Promise<void> => {
    try {
      await runnable.run(own);
      if (!own.aborted) throw new Error(`${runnable.name} stopped unexpectedly`);
    } catch (error) {
      if (!isAbort(error, own)) fail(runnable, error);
    }
  };
  const opened = async (runnable: Runnable): Promise<void> => {
    try {
      await runnable.ready?.();
    } catch (error) {
      if (!stop.aborted) fail(runnable, error);
    }
  };

  for (const group of groups) {
    if (stop.aborted) break;
    const abort = new AbortController();
    started.push({ abort, done: Promise.all(group.map((runnable) => start(runnable, abort.signal))) });
    await Promise.race([Promise.all(group.map(opened)), stopped]);
  }

  await stopped;
  for (const { abort, done } of started.reverse()) {
    abort.abort();
    await done;
  }
  if (failure) throw failure.error;
}

/** Resolves when the signal aborts, or immediately if it already has. */
export function aborted(signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal.aborted) resolve();
    else signal.addEventListener("abort", () => resolve(), { once: true });
  });
}

/** Settles as `promise` does, or rejects with the signal's reason if that aborts first. */
export function unlessAborted<T>(promise: Promise<T>, signal: AbortSignal): Promise<T> {
  return new Promise((resolve, reject) => {
    const abort = () => reject(signal.reason);
    signal.addEventListener("abort", abort, { once: true });
    promise.then(resolve, reject).finally(() => signal.removeEventListener("abort", abort));
    if (signal.aborted) abort();
  });
}

/** True for the signal's reason, or the AbortError that Node.js APIs wrap it in. */
function isAbort(error: unknown, signal: AbortSignal): boolean {
  return signal.aborted && (error === signal.reason || (error instanceof Error && error.name === "AbortError"));
}

/** Opens something when its group starts, is ready once it is open, and closes it when the group stops. */
export function whileOpen(name: string, open: () => Promise<{ close(): Promise<void> }>): Runnable {
  const opened = Promise.withResolvers<void>();
  return {
    name,
    ready: () => opened.promise,
    run: async (signal) => {
      const resource = await open();
      opened.resolve();
      await aborted(signal);
      await resource.close();
    },
  };
}
