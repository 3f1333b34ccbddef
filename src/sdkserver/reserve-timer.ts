/** Calls back when a reservation ends, however far away that is. */
import type { Clock } from "#runtime/clock.ts";

export class ReserveTimer {
  readonly #clock: Clock;
  readonly #onEnd: () => void;
  #cancel: (() => void) | undefined;

  constructor(clock: Clock, onEnd: () => void) {
    this.#clock = clock;
    this.#onEnd = onEnd;
  }

  /** Replaces any earlier timer. `endsAt` is in milliseconds since the epoch; a past time fires immediately. */
  arm(endsAt: number): void {
    this.cancel();
    this.#cancel = this.#clock.after(Math.max(0, endsAt - this.#clock.now()), this.#onEnd);
  }

  cancel(): void {
    this.#cancel?.();
    this.#cancel = undefined;
  }
}
