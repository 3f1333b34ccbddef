/** When to retry a Pod that the API keeps refusing, and when to store the cause on its server. */

/** Shorter failures are ordinary errors, which the queue retries. */
const REFUSED_AFTER_MS = 1000;
/** The delay is this share of the outage so far, within the limits below. */
const DELAY_SHARE = 0.2;
const MIN_DELAY_MS = 500;
/** Bounds how much later a fleet refills once the outage is over. */
const MAX_DELAY_MS = 4500;
/** A message can differ on each attempt, for example in a request ID. */
const STORE_EVERY_MS = 60_000;

/** The failed attempts to create one server's Pod. Times are monotonic milliseconds. */
export class Refusals {
  readonly #since: number;
  #storedAt = -Infinity;

  /** `since` is the start of the first failed attempt. */
  constructor(since: number) {
    this.#since = since;
  }

  /** The delay before the next attempt, or undefined while the failure is too recent to count as a refusal. */
  delayMs(now: number): number | undefined {
    const lastedMs = now - this.#since;
    if (lastedMs < REFUSED_AFTER_MS) return undefined;
    return Math.min(MAX_DELAY_MS, Math.max(MIN_DELAY_MS, Math.ceil(lastedMs * DELAY_SHARE)));
  }

  mayStore(now: number): boolean {
    return now - this.#storedAt >= STORE_EVERY_MS;
  }

  onStored(now: number): void {
    this.#storedAt = now;
  }
}
