import { type Clock, MAX_TIMER_MS } from "./clock.ts";

/** Clients of Agones match this message. */
export const TIMED_OUT = new Error("context deadline exceeded");

/** A point in monotonic time. It is made once from a timeout, and becomes a timeout again only in an outgoing call. */
export class Deadline {
  /** Infinite if there is no deadline. */
  readonly at: number;
  readonly #clock: Clock;

  constructor(clock: Clock, at: number) {
    this.#clock = clock;
    this.at = at;
  }

  /** Without `ms`, it never passes. */
  static after(clock: Clock, ms = Number.POSITIVE_INFINITY): Deadline {
    return new Deadline(clock, clock.monotonic() + ms);
  }

  /** Never negative. */
  get remainingMs(): number {
    return Math.max(0, this.at - this.#clock.monotonic());
  }

  get hasPassed(): boolean {
    return this.#clock.monotonic() >= this.at;
  }

  earliest(other: Deadline): Deadline {
    return other.at < this.at ? other : this;
  }

  /** This deadline, or `ms` from now if that is earlier. */
  atMost(ms: number): Deadline {
    return this.earliest(Deadline.after(this.#clock, ms));
  }

  minus(ms: number): Deadline {
    return new Deadline(this.#clock, this.at - ms);
  }

  /** The returned function cancels the call. */
  onExpiry(callback: () => void): () => void {
    const { remainingMs } = this;
    // Callers send years to mean "no deadline".
    return remainingMs <= MAX_TIMER_MS ? this.#clock.after(Math.ceil(remainingMs), callback) : () => {};
  }

  /** Rejects with `TIMED_OUT` at the deadline, even if `step` has not settled. Its signal aborts then, or when `parent` does. */
  async run<T>(parent: AbortSignal | undefined, step: (signal: AbortSignal) => Promise<T>): Promise<T> {
    const own = new AbortController();
    const timeout = Promise.withResolvers<never>();
    const follow = (): void => own.abort(parent?.reason);
    const cancel = this.onExpiry(() => {
      timeout.reject(TIMED_OUT);
      own.abort(TIMED_OUT);
    });
    if (parent?.aborted) follow();
    parent?.addEventListener("abort", follow);
    try {
      return await Promise.race([timeout.promise, step(own.signal)]);
    } finally {
      cancel();
      parent?.removeEventListener("abort", follow);
    }
  }
}
