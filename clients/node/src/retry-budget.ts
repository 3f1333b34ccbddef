import { setTimeout as sleep } from "node:timers/promises";
import type { AllocatorError } from "./errors.ts";

/** With less time, a retry would probably end with an unknown outcome. */
export const MIN_RETRY_MS = 250;
const CAPACITY = 100;
const REFILL_PER_SECOND = 10;

/** Limits the retries of all calls together, so that they cannot keep a failing allocator overloaded. */
export class RetryBudget {
  #retries = CAPACITY;
  #refilledAt = performance.now();

  #take(): boolean {
    const now = performance.now();
    this.#retries = Math.min(CAPACITY, this.#retries + ((now - this.#refilledAt) / 1000) * REFILL_PER_SECOND);
    this.#refilledAt = now;
    if (this.#retries < 1) return false;
    this.#retries--;
    return true;
  }

  /** Each success earns a retry, so a backlog clears as fast as the allocator serves it. */
  earn(): void {
    this.#retries++;
  }

  /** Waits before a round, given the last error of each endpoint. Returns false if there is no time for one. */
  async pause(
    round: number,
    errors: readonly (AllocatorError | undefined)[],
    deadline: number,
    signal: AbortSignal | undefined,
  ): Promise<boolean> {
    const asked = errors.flatMap((error) => error?.retryAfterMs ?? []);
    let askedMs = asked.length > 0 ? Math.min(...asked) : 0;
    for (let pauses = round; ; pauses++) {
      const pauseMs = askedMs + Math.min(1000, 100 * 2 ** pauses) * Math.random();
      const spareMs = deadline - performance.now() - MIN_RETRY_MS;
      if (askedMs >= spareMs) return false;
      await sleep(Math.min(pauseMs, spareMs), undefined, { signal }).catch(() => signal?.throwIfAborted());
      if (this.#take()) return true;
      askedMs = 0;
    }
  }
}
