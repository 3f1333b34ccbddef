/** Reads a demand trace. The whole file is checked before the first sample is simulated. */

import { setImmediate } from "node:timers/promises";
import { inputName } from "#operations/manifests.ts";
import { excerpt, isConcurrent, listed, MAX_SPAN_YEARS, TraceError, type TraceOptions, type Unit } from "./options.ts";
import { type Rows, readRows } from "./rows.ts";
import { type Dropped, type Interval, intervals, isNewestFirst, orderedSamples } from "./timeline.ts";
import { DAY_MS, formatSeconds, formatTime } from "./times.ts";

/** What was read. Part of the command's JSON output. */
export interface TraceSummary {
  readonly file: string;
  readonly column: string;
  readonly timeColumn: string;
  readonly series?: string;
  /** Other columns of numbers. */
  readonly ignoredColumns: readonly string[];
  readonly unit: Unit;
  /** The zone in which times without an offset were read, if there are any. */
  readonly timeZone?: string;
  readonly dateOrder?: string;
  readonly newestFirst: boolean;
  /** The first and last sample, in RFC 3339. */
  readonly start: string;
  readonly end: string;
  readonly samples: number;
  readonly min: number;
  readonly max: number;
  readonly minStepSeconds: number;
  readonly maxStepSeconds: number;
  /** The time that the samples cover, without gaps. */
  readonly hours: number;
  readonly gaps: number;
  readonly gapHours: number;
  readonly missingValues: number;
  readonly duplicateRows: number;
  readonly skippedRows: number;
}

/** Concurrent players or servers at a time, or the allocations from that time until the next point. */
export interface Point {
  readonly line: number;
  readonly time: number;
  readonly value: number;
}

export interface Trace extends Disposable {
  readonly summary: TraceSummary;
  readonly warnings: readonly string[];
  /** Player-seconds, or allocations. */
  readonly volume: number;
  /** Points in increasing time, and `"gap"` between two that are not connected. */
  points(): Generator<Point | "gap">;
}

const RATE_PERIODS_MS: Partial<Record<Unit, number>> = {
  "allocations-per-second": 1000,
  "allocations-per-minute": 60_000,
  "allocations-per-hour": 3_600_000,
};

/** A column in thousands or millions. */
const SCALED_NAME = /thousand|million|\b1?000s?\b|[([][km][)\]]/i;

/** Reads a file, or standard input for `-`. Throws `StadionError`: `Usage` if it is unreadable, otherwise `Refused`. */
export async function openTrace(file: string, options: TraceOptions, signal: AbortSignal): Promise<Trace> {
  let opened: Rows | undefined;
  try {
    const rows = await readRows(file, options, signal);
    opened = rows;
    return await traceOf(file, rows, options, signal);
  } catch (error) {
    opened?.[Symbol.dispose]();
    if (error instanceof TraceError) error.message = `${inputName(file)}: ${error.message}`;
    throw error;
  }
}

async function traceOf(file: string, rows: Rows, options: TraceOptions, signal: AbortSignal): Promise<Trace> {
  const { names, unit, valueColumns, timeColumn, clockColumn, otherColumns } = rows.layout;
  const newestFirst = isNewestFirst(rows);
  // A level or a rate can be carried over two missing samples. A count belongs to its own interval only.
  const tolerance = unit === "allocations" ? 1.5 : 3.5;
  const read = (dropped: Dropped = { missing: 0, duplicates: 0 }): Generator<Interval> =>
    intervals(orderedSamples(rows, newestFirst, options, dropped), tolerance, options.maxGap);
  const allocationsOf = ({ value, lengthMs }: Interval): number =>
    value * (lengthMs / (RATE_PERIODS_MS[unit] ?? lengthMs));

  const dropped = { missing: 0, duplicates: 0 };
  const survey = new Survey(unit);
  let volume = 0;
  let previous: Interval | undefined;
  for (const interval of read(dropped)) {
    survey.add(interval);
    if (!isConcurrent(unit)) volume += allocationsOf(interval);
    else if (previous?.isLast === false) volume += ((previous.value + interval.value) / 2) * (previous.lengthMs / 1000);
    previous = interval;
    if (survey.samples % 50_000 === 0) await setImmediate(undefined, { signal });
  }
  const column = valueColumns.map((at) => names[at]).join(" + ");
  if (survey.samples < 2) {
    const range = options.from || options.to ? " between --from and --to" : "";
    throw new TraceError(`a trace needs at least 2 samples, but ${excerpt(column)} has ${survey.samples}${range}`);
  }
  if (survey.coveredMs === 0) throw new TraceError("every interval between samples is a gap: raise --max-gap");
  if (survey.coveredMs < 1000) throw new TraceError("the samples cover less than a second");

  const { count, firstLine } = rows.skipped;
  return {
    summary: {
      ...{ file, column, series: options.series, ignoredColumns: otherColumns.map((at) => names[at]!), unit },
      timeColumn: [timeColumn, clockColumn].flatMap((at) => (at === undefined ? [] : (names[at] ?? []))).join(" + "),
      timeZone: rows.hasLocalTimes ? (options.timeZone ?? "UTC") : undefined,
      ...{ dateOrder: rows.dateOrder, newestFirst, ...survey.figures() },
      ...{ missingValues: dropped.missing, duplicateRows: dropped.duplicates, skippedRows: count },
    },
    warnings: [
      ...(count > 0 ? [`rows without a time were skipped: ${count}, the first in line ${firstLine}`] : []),
      ...(rows.seemsInterleaved
        ? [
            `all rows were read as one series. If ${listed([...rows.labels].map(excerpt))} are separate, choose one with --series`,
          ]
        : []),
      ...(SCALED_NAME.test(column)
        ? [`${excerpt(column)} was read as written: if it is scaled, export full counts`]
        : []),
      ...(rows.zones.unknown
        ? [`${rows.zones.unknown} is an unknown abbreviation: check that it is the time of ${options.timeZone}`]
        : []),
      ...survey.warnings(),
    ],
    volume,
    *points() {
      let isAfterGap = false;
      for (const interval of read()) {
        const { line, time, value, lengthMs, isLast } = interval;
        if (isAfterGap) yield "gap";
        yield { line, time, value: isConcurrent(unit) ? value : allocationsOf(interval) };
        // The last count needs an end, or its requests would be lost.
        if (isLast && !isConcurrent(unit)) yield { line, time: time + lengthMs, value: 0 };
        isAfterGap = isLast;
      }
    },
    [Symbol.dispose]: () => rows[Symbol.dispose](),
  };
}

/** A fall to zero from at least this many players is more likely a failed measurement than demand. */
const SUSPECT_DROP = 50;

/** Collects the figures of a trace, and the signs that it is not what the user thinks. */
class Survey {
  samples = 0;
  coveredMs = 0;
  readonly #unit: Unit;
  #start = 0;
  #previous: Interval | undefined;
  readonly #values = { min: Number.POSITIVE_INFINITY, max: 0, rises: 0, falls: 0 };
  readonly #steps = { min: Number.POSITIVE_INFINITY, max: 0 };
  readonly #gaps = { count: 0, ms: 0, longestMs: 0, line: 0 };
  readonly #daily = { count: 0, end: 0 };
  readonly #drops = { count: 0, line: 0 };

  constructor(unit: Unit) {
    this.#unit = unit;
  }

  add(interval: Interval): void {
    const { line, time, value, lengthMs, isLast } = interval;
    if (this.samples++ === 0) this.#start = time;
    if (time - this.#start > MAX_SPAN_YEARS * 365.25 * DAY_MS + DAY_MS)
      throw new TraceError(
        `${formatTime(time)} is more than the limit of ${MAX_SPAN_YEARS} years after the first sample, ${formatTime(this.#start)}: choose a part with --from and --to`,
        line,
      );
    this.#values.min = Math.min(this.#values.min, value);
    this.#values.max = Math.max(this.#values.max, value);
    this.coveredMs += this.#coveredBy(interval);
    if (!isLast) {
      this.#steps.min = Math.min(this.#steps.min, lengthMs);
      this.#steps.max = Math.max(this.#steps.max, lengthMs);
      if (lengthMs >= DAY_MS * 0.95) Object.assign(this.#daily, { count: this.#daily.count + 1, end: time + lengthMs });
    }
    if (this.#previous) this.#compare(this.#previous, interval);
    this.#previous = interval;
  }

  figures() {
    return {
      start: new Date(this.#start).toISOString(),
      end: new Date(this.#previous?.time ?? 0).toISOString(),
      samples: this.samples,
      min: this.#values.min,
      max: this.#values.max,
      minStepSeconds: Math.min(this.#steps.min, this.#steps.max) / 1000,
      maxStepSeconds: this.#steps.max / 1000,
      hours: this.coveredMs / 3_600_000,
      gaps: this.#gaps.count,
      gapHours: this.#gaps.ms / 3_600_000,
    };
  }

  warnings(): readonly string[] {
    const { rises, falls } = this.#values;
    const hasFinerPart = this.#daily.end < (this.#previous?.time ?? 0);
    return [
      this.#start > Date.now() + 3 * 365 * DAY_MS &&
        `the trace begins on ${formatTime(this.#start)}, years from now. If its times were misread, write them like 2024-03-01 13:00`,
      this.#gaps.count > 0 &&
        `gaps are left out of the results; the longest ends in line ${this.#gaps.line}. To include them, add --max-gap ${formatSeconds(Math.ceil(this.#gaps.longestMs / 1000))}`,
      this.#daily.count > 0 &&
        `samples that are a day or more apart hide the daily rise and fall, so misses are underestimated${hasFinerPart ? `. To use only the finer part, add --from ${new Date(this.#daily.end).toISOString().replace(".000", "")}` : ""}`,
      this.#drops.count > 0 &&
        `${this.#unit} fall straight to 0 in line ${this.#drops.line}${this.#drops.count > 1 ? ` and ${this.#drops.count - 1} more` : ""}. If these are failed measurements, add --ignore-zeros`,
      !isConcurrent(this.#unit) &&
        rises >= 10 &&
        falls * 50 < rises &&
        "the counts almost never fall. If they are a running total, export the increase in each interval instead",
    ].filter((warning) => warning !== false);
  }

  #coveredBy({ isLast, lengthMs }: Interval): number {
    return isLast && isConcurrent(this.#unit) ? 0 : lengthMs;
  }

  #compare(previous: Interval, { line, time, value }: Interval): void {
    if (value > previous.value) this.#values.rises += 1;
    if (value < previous.value) this.#values.falls += 1;
    if (isConcurrent(this.#unit) && value === 0 && previous.value >= SUSPECT_DROP && this.#drops.count++ === 0)
      this.#drops.line = line;
    if (!previous.isLast) return;
    this.#gaps.count += 1;
    this.#gaps.ms += time - previous.time - this.#coveredBy(previous);
    if (time - previous.time > this.#gaps.longestMs)
      Object.assign(this.#gaps, { longestMs: time - previous.time, line });
  }
}
