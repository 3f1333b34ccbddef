import type { Clock } from "#runtime/clock.ts";

/** How many changes are handled without delay, so that a quiet set shows every change at once. */
const BURST = 10;
const INTERVAL_MS = 500;

/**
 * Limits how often changes of its servers cause one set to be reconciled. Each pass writes the status of the set and then of its
 * fleet, which would otherwise add two API requests to every change.
 */
export class PassPacer {
  readonly #clock: Clock;
  /** When the whole burst is available again. */
  #restedAt = Number.NEGATIVE_INFINITY;
  /** Since the last pass. */
  #changes = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Records a pass. The next delay is at most one interval, even after many undelayed passes. */
  passed(): void {
    const now = this.#clock.monotonic();
    // Each change counts, so that a burst of allocations does not compete with ten pairs of status writes.
    const costMs = Math.max(1, this.#changes) * INTERVAL_MS;
    this.#restedAt = Math.min(Math.max(this.#restedAt, now) + costMs, now + BURST * INTERVAL_MS);
    this.#changes = 0;
  }

  /** Records a change, and returns how long its pass should wait. A change that waits `minDelayMs` anyway is not counted. */
  changed(minDelayMs: number): number {
    if (minDelayMs === 0) this.#changes++;
    return Math.max(minDelayMs, this.#restedAt - (BURST - 1) * INTERVAL_MS - this.#clock.monotonic());
  }
}
