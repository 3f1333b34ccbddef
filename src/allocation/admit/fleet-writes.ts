/** A write is started only if this multiple of its expected time is left, because writes vary. They vary more on a crowded API server. */
export const MARGIN = { normal: 1.5, crowded: 4 };
/** The API server counts as crowded when a write takes this multiple of the fleet's fastest. */
const CROWDED = 2;
/** The time of the fastest write doubles after this much writing, in case the API server has become slower for good. */
const FASTEST_DOUBLES_MS = 10_000;
/** Callers may leave sooner than they said, so no write is added to a crowded API server unless it suits this deadline too. */
export const CAUTIOUS_MS = 1000;
/** A measurement is out of date after this long without a write, or after it has had this many requests refused. */
export const OUTDATED_MS = 2000;
const OUTDATED_REFUSALS = 100;

interface Measurement {
  readonly ms: number;
  /** How many writes ran at once. */
  readonly concurrency: number;
}

/** Measures the writes of one fleet, and predicts whether another would finish in time. Times are monotonic milliseconds. */
export class FleetWrites {
  running = 0;
  /** When a write last started or ended. */
  activeAt = 0;
  /** The faster of two consecutive writes, so that one stall does not count as lasting slowness. */
  usualMs = 0;
  /** The requests that were refused as too short since a write last started. */
  refusals = 0;
  #last: Measurement | undefined;
  #fastestMs = Number.POSITIVE_INFINITY;
  /** The start of the newest write that has ended. */
  #measuredFrom = Number.NEGATIVE_INFINITY;

  get isMeasured(): boolean {
    return this.#last !== undefined;
  }

  isOutdated(now: number): boolean {
    return now - this.activeAt > OUTDATED_MS || this.refusals >= OUTDATED_REFUSALS;
  }

  /** Whether `writes` consecutive writes would take at most `leftMs`, beside `competing` others. */
  hasRoom(writes: number, leftMs: number, competing: number): boolean {
    if (!this.#last) return true;
    // A saturated API server divides its capacity among all writes, so each further one is assumed to slow the others down.
    const growth = this.running > 0 ? Math.max(1, competing / this.#last.concurrency) : 1;
    const ms = this.running > 0 ? this.#last.ms * growth : this.usualMs;
    if (ms <= CROWDED * this.#fastestMs) return ms * writes * MARGIN.normal <= leftMs;
    return ms * writes * MARGIN.crowded <= (growth > 1 ? Math.min(leftMs, CAUTIOUS_MS) : leftMs);
  }

  /** A write that hung through an outage says nothing about the present, once a much later one has ended. */
  isOvertaken(start: number): boolean {
    return this.#measuredFrom - start > OUTDATED_MS;
  }

  /** Records the start of a write. Call the returned function at its end. */
  start(now: number): (measured: Measurement, end: number) => void {
    const previousMs = this.#last?.ms ?? 0;
    this.running++;
    this.activeAt = now;
    this.refusals = 0;
    return (measured, end) => {
      this.running--;
      if (this.isOvertaken(now)) return;
      this.#measuredFrom = Math.max(this.#measuredFrom, now);
      const agedMs = this.#fastestMs * 2 ** (measured.ms / measured.concurrency / FASTEST_DOUBLES_MS);
      this.#fastestMs = Math.min(Math.max(1, measured.ms), agedMs);
      this.usualMs = Math.min(measured.ms, previousMs);
      this.#last = measured;
      this.activeAt = end;
    };
  }
}
