/** Stops a process from writing once it can no longer be sure that it leads. */
import type { Clock } from "#runtime/clock.ts";
import { unlessAborted } from "#runtime/runnable.ts";
import type { Transport } from "../transport/transport.ts";

/** The lease was not renewed in time or was taken over. The leader must stop, and can compete again after a restart. */
export class LeadershipLost extends Error {
  override readonly name = "LeadershipLost";
  readonly code = "LeadershipLost";
}

/**
 * The period in which a leader may write. The elector extends it at each renewal. It ends on the monotonic clock and
 * needs no timer, so a process that was paused finds it ended before it has noticed the pause. Ending is final.
 */
export class WriteFence {
  readonly #clock: Pick<Clock, "monotonic">;
  readonly #lost = new AbortController();
  readonly #writes = new Set<AbortController>();
  #validUntil: number | undefined;

  constructor(clock: Pick<Clock, "monotonic">) {
    this.#clock = clock;
  }

  /** Aborts with `LeadershipLost`. */
  get lost(): AbortSignal {
    return this.#lost.signal;
  }

  /** Allows writes until a monotonic time. */
  extend(validUntil: number): void {
    this.#validUntil = validUntil;
  }

  /** Refuses all further writes, and aborts those that are waiting or in flight. */
  revoke(reason: LeadershipLost): void {
    this.#lost.abort(reason);
    for (const write of this.#writes) write.abort(this.lost.reason);
  }

  /** Revokes the fence if its period has ended. */
  expire(): void {
    if (!this.lost.aborted && this.#validUntil !== undefined && this.#clock.monotonic() >= this.#validUntil)
      this.revoke(new LeadershipLost("the lease could not be renewed"));
  }

  /** Runs a write with a signal that aborts at revocation. Rejects with `LeadershipLost` if this process does not lead. */
  async guard<T>(write: (signal: AbortSignal) => Promise<T>): Promise<T> {
    this.expire();
    this.lost.throwIfAborted();
    if (this.#validUntil === undefined) throw new LeadershipLost("the lease has not been acquired");
    // One signal for each write, because an AbortSignal with thousands of listeners is slow.
    const own = new AbortController();
    this.#writes.add(own);
    try {
      return await write(own.signal);
    } finally {
      this.#writes.delete(own);
    }
  }
}

/**
 * Sends writes only while the fence is open; reads always pass. Put it outside rate limits and retries: their waits end
 * at revocation, and an HTTP transport checks the fence again as each attempt gets its connection. A transport that
 * ignores `beforeSend` needs a second `fencedTransport` directly around it.
 */
export function fencedTransport(transport: Transport, fence: WriteFence): Transport {
  return {
    exchange: (request) => {
      if (request.method === "GET") return transport.exchange(request);
      return fence.guard((revoked) =>
        transport.exchange({
          ...request,
          signal: request.signal ? AbortSignal.any([request.signal, revoked]) : revoked,
          beforeSend: () => {
            fence.expire();
            request.beforeSend?.();
          },
        }),
      );
    },
    watch: (request) => transport.watch(request),
    text: (request) => transport.text(request),
  };
}

/** Settles with `work`, but rejects as soon as the fence is revoked, so that a deposed leader exits without draining. */
export function untilDeposed(fence: WriteFence | undefined, work: Promise<void>): Promise<void> {
  return fence ? unlessAborted(work, fence.lost) : work;
}
