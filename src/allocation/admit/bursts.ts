import { LRUCache } from "lru-cache";
import type { Timing } from "../call.ts";
import { FAST_MS } from "./decide-start.ts";
import { reserveMs } from "./job.ts";

/** After this long, or after its first caller's timeout, a burst has turned out to be sustained load. */
const MAX_BURST_MS = 2000;
/** The API server has caught up once fewer requests than this join a burst during an update. */
const MIN_ARRIVALS = 40;
const MAX_PAUSE_MS = 500;
const MAX_FLEETS = 4096;

interface Burst {
  readonly start: number;
  readonly end: number;
  lastArrival: number;
  requests: number;
  /** It has overflowed its queue. The API server pauses in the middle of such a burst, so only a long pause ends it early. */
  isLarge: boolean;
}

/**
 * The API server passes a burst on slowly, and does not say how long it has held each request. So from the time that a fleet has
 * a queue until the API server has caught up, the fleet's requests count as sent together. Times are monotonic.
 */
export class Bursts {
  readonly #bursts = new LRUCache<string, Burst>({ max: MAX_FLEETS });
  #arrivals = 0;
  #caughtUpAt = Number.NEGATIVE_INFINITY;

  /** Counts a request, and returns how long it may have been held. `findsQueue`: others for these fleets are waiting for their update. */
  heldMs(fleets: string, { arrived, deadline }: Timing, findsQueue: boolean): number {
    const timeoutMs = deadline.at - arrived;
    const maxHeldMs = timeoutMs + reserveMs(timeoutMs);
    const burst = this.#bursts.get(fleets);
    if (burst && this.#continues(burst, arrived, findsQueue)) {
      const isSustained = arrived > burst.end;
      if (findsQueue || !isSustained) burst.lastArrival = arrived;
      if (isSustained) return 0;
      this.#arrivals++;
      burst.requests++;
      const ms = Math.max(0, arrived - burst.start);
      return ms > maxHeldMs ? 0 : ms;
    }
    const end = arrived + Math.min(MAX_BURST_MS, maxHeldMs);
    if (findsQueue)
      this.#bursts.set(fleets, { start: arrived, end, lastArrival: arrived, requests: 1, isLarge: false });
    else this.#bursts.delete(fleets);
    return 0;
  }

  /** A request was refused because its queue is too long. */
  overflowed(fleets: string): void {
    const burst = this.#bursts.get(fleets);
    if (burst && burst.requests >= MIN_ARRIVALS && this.#caughtUpAt <= burst.start) burst.isLarge = true;
  }

  /** Call the returned function when the update has ended. */
  updateStarted(): (now: number) => void {
    const before = this.#arrivals;
    return (now) => {
      if (this.#arrivals - before < MIN_ARRIVALS) this.#caughtUpAt = now;
    };
  }

  /** Sustained load lasts as long as its queue, so that it is mistaken for a burst only once. */
  #continues({ start, end, lastArrival, isLarge }: Burst, now: number, findsQueue: boolean): boolean {
    if (isLarge && now <= end) return now - lastArrival <= MAX_PAUSE_MS;
    return (findsQueue || now - lastArrival <= FAST_MS) && (isLarge || lastArrival > end || this.#caughtUpAt <= start);
  }
}
