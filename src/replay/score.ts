/** Adds up a simulation's results in constant memory. */
import { MAX_POINTS, type SeriesPoint, type SimulationResult } from "./model.ts";
import type { VirtualFleet } from "./virtual-fleet.ts";

const WAIT_BINS = 1000;

/** Sums in server-seconds over one period of the series. */
interface Period {
  seconds: number;
  inUse: number;
  idle: number;
  buffer: number;
  missed: number;
}

export class Score {
  requests = 0;
  scaleWrites = 0;
  newPods = 0;
  readonly #maxWait: number;
  readonly #waitBins = new Float64Array(WAIT_BINS + 1);
  #waitSum = 0;
  #longestWait = 0;
  #starting = 0;
  #nodes = 0;
  #peak = 0;
  readonly #origin: number;
  /** Doubles whenever the trace outgrows the periods. */
  #periodMs = 1000;
  #periods: (Period | undefined)[] = [];

  /** `origin` is the trace's first time. Dates are in milliseconds since the epoch. */
  constructor(origin: number, maxWait: number) {
    // Period boundaries must be exact.
    this.#origin = Math.floor(origin);
    this.#maxWait = maxWait;
  }

  served(waitSeconds: number): void {
    const bin = waitSeconds > 0 ? Math.min(WAIT_BINS, Math.ceil((waitSeconds / this.#maxWait) * WAIT_BINS)) : 0;
    this.#waitBins[bin] = (this.#waitBins[bin] ?? 0) + 1;
    this.#waitSum += waitSeconds;
    this.#longestWait = Math.max(this.#longestWait, waitSeconds);
  }

  missed(date: number): void {
    this.#periodAt(date).missed++;
  }

  /** The fleet stayed as it is from `date` for that many seconds. */
  elapsed(date: number, seconds: number, fleet: VirtualFleet): void {
    const inUse = fleet.matches / fleet.slots;
    const idle = fleet.freeSlots / fleet.slots;
    this.#starting += seconds * fleet.starting;
    this.#nodes += seconds * fleet.nodes;
    this.#peak = Math.max(this.#peak, fleet.allocated + fleet.ready + fleet.starting);
    for (let [from, left] = [date, seconds]; left > 1e-6;) {
      const period = this.#periodAt(from);
      const periodMs = this.#periodMs;
      const end = this.#origin + (Math.floor((from - this.#origin) / periodMs) + 1) * periodMs;
      const part = Math.min(left, (end - from) / 1000);
      period.seconds += part;
      period.inUse += part * inUse;
      period.idle += part * idle;
      period.buffer += part * (idle + fleet.starting);
      from = end;
      left -= part;
    }
  }

  result(): SimulationResult {
    const total = this.#periods.reduce<Period>((sum, period) => merged(sum, period), emptyPeriod());
    const served = this.#waitBins.reduce((sum, count) => sum + count, 0);
    let below = 0;
    const p95Bin = this.#waitBins.findIndex((count) => {
      below += count;
      return below >= 0.95 * served;
    });
    return {
      hours: total.seconds / 3600,
      requests: this.requests,
      missed: total.missed,
      missPercent: this.requests > 0 ? (100 * total.missed) / this.requests : 0,
      waited: served - (this.#waitBins[0] ?? 0),
      waitSeconds: {
        mean: served > 0 ? this.#waitSum / served : 0,
        p95: Math.min(this.#longestWait, (p95Bin / WAIT_BINS) * this.#maxWait),
        max: this.#longestWait,
      },
      idleServerHours: total.idle / 3600,
      startingServerHours: this.#starting / 3600,
      serverHours: (total.inUse + total.buffer) / 3600,
      nodeHours: this.#nodes / 3600,
      peakServers: this.#peak,
      newPods: this.newPods,
      scaleWrites: this.scaleWrites,
      series: this.#periods.flatMap((period, index): SeriesPoint[] => {
        if (!period || period.seconds < 0.01) return [];
        const { seconds, inUse, idle, buffer, missed } = period;
        const time = this.#origin + index * this.#periodMs;
        return [{ time, seconds, inUse: inUse / seconds, idle: idle / seconds, buffer: buffer / seconds, missed }];
      }),
    };
  }

  #periodAt(date: number): Period {
    const offset = Math.max(0, date - this.#origin);
    while (offset >= MAX_POINTS * this.#periodMs) {
      const old = this.#periods;
      this.#periods = Array.from({ length: MAX_POINTS / 2 }, (_, index) =>
        merged(merged(emptyPeriod(), old[2 * index]), old[2 * index + 1]),
      );
      this.#periodMs *= 2;
    }
    const index = Math.floor(offset / this.#periodMs);
    const period = this.#periods[index] ?? emptyPeriod();
    this.#periods[index] = period;
    return period;
  }
}

const emptyPeriod = (): Period => ({ seconds: 0, inUse: 0, idle: 0, buffer: 0, missed: 0 });

function merged(sum: Period, period: Period | undefined): Period {
  if (period) for (const name of Object.keys(sum) as (keyof Period)[]) sum[name] += period[name];
  return sum;
}
