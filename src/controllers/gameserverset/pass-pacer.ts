import type { Clock } from "#runtime/clock.ts";

/** How many passes may follow each other without delay, so that a quiet set shows every change at once. */
const BURST = 10;
const MIN_INTERVAL_MS = 500;
/** A pass visits every server. With this interval, passes take the same small share of CPU time at any size. */
const INTERVAL_MS_PER_SERVER = 0.1;

/**
 * Limits how often changes of its servers cause one set to be reconciled. Each pass writes the status of the set and then of its
 * fleet, which would otherwise add two API requests to every change.
 */
export class PassPacer {
  readonly #clock: Clock;
  /** When the whole burst is available again. */
  #restedAt = Number.NEGATIVE_INFINITY;
  #intervalMs = MIN_INTERVAL_MS;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Records a pass that visited this many servers. The next delay is at most one interval, even after many undelayed passes. */
  passed(servers: number): void {
    const now = this.#clock.monotonic();
    this.#intervalMs = Math.max(MIN_INTERVAL_MS, servers * INTERVAL_MS_PER_SERVER);
    this.#restedAt = Math.min(Math.max(this.#restedAt, now) + this.#intervalMs, now + BURST * this.#intervalMs);
  }

  /** How long the next pass should wait. */
  delayMs(): number {
    return Math.max(0, this.#restedAt - (BURST - 1) * this.#intervalMs - this.#clock.monotonic());
  }
}
