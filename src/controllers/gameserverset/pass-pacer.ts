import type { Clock } from "#runtime/clock.ts";

/** How many changes are handled without delay, so that a quiet set shows every change at once. */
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
  /** Since the last pass. */
  #changes = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Records a pass that visited this many servers. The next delay is at most one interval, even after many undelayed passes. */
  passed(servers: number): void {
    const now = this.#clock.monotonic();
    this.#intervalMs = Math.max(MIN_INTERVAL_MS, servers * INTERVAL_MS_PER_SERVER);
    // Each change counts, so that a burst of allocations does not compete with ten pairs of status writes.
    const costMs = Math.max(1, this.#changes) * this.#intervalMs;
    this.#restedAt = Math.min(Math.max(this.#restedAt, now) + costMs, now + BURST * this.#intervalMs);
    this.#changes = 0;
  }

  /** Records a change, and returns how long its pass should wait. A change that waits `minDelayMs` anyway is not counted. */
  changed(minDelayMs: number): number {
    if (minDelayMs === 0) this.#changes++;
    return Math.max(minDelayMs, this.#restedAt - (BURST - 1) * this.#intervalMs - this.#clock.monotonic());
  }
}
