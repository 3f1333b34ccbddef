/** The time of the fastest call doubles after this much calling, in case the API server has become slower for good. */
const FASTEST_DOUBLES_MS = 10_000;
/** A measurement is out of date after this long without a call, or after it has had this many jobs refused. */
export const OUTDATED_MS = 2000;
const OUTDATED_REFUSALS = 100;

export interface Measurement {
  readonly ms: number;
  /** How many calls ran at once. */
  readonly concurrency: number;
}

/** Measures one kind of API call for one fleet. Times are monotonic milliseconds. */
export class CallTimes {
  running = 0;
  /** When a call last started or ended. */
  activeAt = 0;
  /** The faster of two consecutive calls, so that one stall does not count as lasting slowness. */
  usualMs = 0;
  fastestMs = Number.POSITIVE_INFINITY;
  last: Measurement | undefined;
  /** How many calls have just run at once. It starts again from 1 after a pause. */
  recentConcurrency = 1;
  /** The start of the newest call that has ended. */
  measuredFrom = Number.NEGATIVE_INFINITY;
  /** The jobs that were refused as too short since a call last started. */
  refusals = 0;

  isOutdated(now: number): boolean {
    return now - this.activeAt > OUTDATED_MS || this.refusals >= OUTDATED_REFUSALS;
  }

  /** A call that hung through an outage says nothing about the present, once a much later one has ended. */
  isOvertaken(start: number): boolean {
    return this.measuredFrom - start > OUTDATED_MS;
  }

  /** Records the start of a call. Call the returned function at its end. */
  start(now: number): (measured: Measurement, end: number) => void {
    const previousMs = this.last?.ms ?? 0;
    if (now - this.activeAt > OUTDATED_MS) this.recentConcurrency = 1;
    this.running++;
    this.activeAt = now;
    this.refusals = 0;
    return (measured, end) => {
      this.running--;
      if (this.isOvertaken(now)) return;
      this.measuredFrom = Math.max(this.measuredFrom, now);
      const agedMs = this.fastestMs * 2 ** (measured.ms / measured.concurrency / FASTEST_DOUBLES_MS);
      this.fastestMs = Math.min(Math.max(1, measured.ms), agedMs);
      this.usualMs = Math.min(measured.ms, previousMs);
      this.last = measured;
      this.recentConcurrency = measured.concurrency;
      this.activeAt = end;
    };
  }
}
