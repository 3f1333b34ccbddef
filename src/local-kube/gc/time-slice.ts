import { setImmediate } from "node:timers/promises";
import type { Clock } from "#runtime/clock.ts";

/** Makes long-running work yield to the event loop, because losing a Lease is worse than a late deletion. */
export class TimeSlice {
  readonly #clock: Clock;
  readonly #ms: number;
  #began: number;

  /** `ms` is how long work may run before yielding. */
  constructor(clock: Clock, ms = 5) {
    this.#clock = clock;
    this.#ms = ms;
    this.#began = clock.monotonic();
  }

  /** To be awaited between two steps. */
  async breathe(): Promise<void> {
    if (this.#clock.monotonic() - this.#began < this.#ms) return;
    await setImmediate();
    this.#began = this.#clock.monotonic();
  }
}
