import type { Clock } from "#runtime/clock.ts";
import { AllocationError } from "../allocation-error.ts";

/** Clients of Agones match this message. */
export const TIMED_OUT = new AllocationError("DeadlineExceeded", "context deadline exceeded", { outcomeUnknown: true });

/**
 * Rejects with `TIMED_OUT` after `ms`, even if `run` has not settled. The signal of `run` aborts then, or when `parent` does.
 */
export async function within<T>(
  clock: Clock,
  ms: number,
  parent: AbortSignal | undefined,
  run: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const own = new AbortController();
  const timeout = Promise.withResolvers<never>();
  const follow = (): void => own.abort(parent?.reason);
  const expire = (): void => {
    timeout.reject(TIMED_OUT);
    own.abort(TIMED_OUT);
  };
  // Callers send years to mean "no deadline", which a timer cannot hold.
  const cancel = ms < 2 ** 31 ? clock.after(Math.max(0, ms), expire) : undefined;
  if (parent?.aborted) follow();
  parent?.addEventListener("abort", follow);
  try {
    return await Promise.race([timeout.promise, run(own.signal)]);
  } finally {
    cancel?.();
    parent?.removeEventListener("abort", follow);
  }
}
