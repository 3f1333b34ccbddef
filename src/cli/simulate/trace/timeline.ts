/** Turns a trace's rows into samples in increasing time, and finds the gaps between them. */
import { excerpt, listed, MAX_VALUE, TraceError, type TraceOptions } from "./options.ts";
import type { DatedRow, Rows } from "./rows.ts";
import { formatTime, parseTime, type ZoneResolver, zoneResolver } from "./times.ts";

export interface Sample {
  readonly line: number;
  /** Milliseconds since the epoch. */
  readonly time: number;
  readonly value: number;
}

/** Counts of the rows that yielded no sample. */
export interface Dropped {
  missing: number;
  duplicates: number;
}

const HOUR_MS = 3_600_000;

/** Whether time falls more often than it rises. */
export function isNewestFirst(rows: Rows): boolean {
  let balance = 0;
  let previous: number | undefined;
  for (const { time } of rows.read(false)) {
    balance += Math.sign(time - (previous ?? time));
    previous = time;
  }
  return balance < 0;
}

/** The samples between `--from` and `--to`. Throws `TraceError` for rows that are out of order or out of range. */
export function* orderedSamples(
  rows: Rows,
  backwards: boolean,
  options: TraceOptions,
  dropped: Dropped,
): Generator<Sample> {
  const zone = options.timeZone ?? "UTC";
  const resolve = zoneResolver(zone);
  const from = boundOf(options.from, resolve) ?? Number.NEGATIVE_INFINITY;
  const to = boundOf(options.to, resolve) ?? Number.POSITIVE_INFINITY;
  let previous: Sample | undefined;
  let latest = Number.NEGATIVE_INFINITY;
  for (const row of rows.read(backwards)) {
    const { line, value } = row;
    const instants = row.isLocal ? resolve(row.time) : [row.time];
    // When clocks go back, a time means its second occurrence once the first has passed.
    const time = instants.find((instant) => instant > latest) ?? instants.at(-1);
    latest = time ?? latest;
    if (time !== undefined && (time < from || time > to)) continue;
    if (Number.isNaN(value) || (value === 0 && options.ignoreZeros)) {
      dropped.missing += 1;
      continue;
    }
    if (time === undefined)
      throw new TraceError(
        `${formatTime(row.time)} does not exist in ${zone}, whose clocks skip it: check --time-zone`,
        line,
      );
    if (value < 0 || value > MAX_VALUE)
      throw new TraceError(`a count must be from 0 to ${MAX_VALUE}, not ${value}`, line);
    if (time === previous?.time && value === previous.value) {
      dropped.duplicates += 1;
      continue;
    }
    if (previous && time <= previous.time) throw orderError(rows, options, row, previous.time - time, previous.line);
    previous = { line, time, value };
    yield previous;
  }
}

function boundOf(text: string | undefined, resolve: ZoneResolver): number | undefined {
  const parsed = text === undefined ? undefined : parseTime(text);
  if (!parsed) return undefined;
  const [time] = parsed.readings;
  return parsed.isLocal ? (resolve(time)[0] ?? resolve(time + HOUR_MS)[0]) : time;
}

function orderError(rows: Rows, options: TraceOptions, row: DatedRow, backMs: number, otherLine: number): TraceError {
  const problem = `${formatTime(row.time)} ${backMs === 0 ? "has a different count in" : "is out of order with"} line ${otherLine}`;
  const hour = new Date(row.time).getUTCHours();
  const mayBeClockChange = row.isLocal && !options.timeZone && backMs <= HOUR_MS && (hour <= 3 || hour === 23);
  const general = backMs === 0 ? "keep one row for each time" : "sort the rows by time";
  const advice =
    rows.labels.size > 1 && options.series === undefined
      ? `if the file has several series (${listed([...rows.labels].map(excerpt))}), choose one with --series; otherwise ${general}`
      : mayBeClockChange
        ? `if daylight saving time ended then, add --time-zone, such as Europe/Berlin; otherwise ${general}`
        : general;
  return new TraceError(`${problem}: ${advice}`, row.line);
}

export interface Interval extends Sample {
  /** Until the next sample. Before a gap or the end, it is the usual spacing instead. */
  readonly lengthMs: number;
  /** Whether a gap or the end follows. */
  readonly isLast: boolean;
}

/** How many intervals on each side show the usual spacing. */
const NEIGHBOURS = 5;
/** How many of them must have about that spacing. */
const MIN_REGULAR = 4;

/**
 * An interval is a gap if it is longer than `maxGapMs`, or by default `tolerance` times the usual spacing on both of its
 * sides. Comparing with both sides keeps a change of resolution from looking like a series of gaps.
 */
export function* intervals(samples: Iterator<Sample>, tolerance: number, maxGapMs?: number): Generator<Interval> {
  const before: number[] = [];
  const ahead: Sample[] = [];
  for (;;) {
    while (ahead.length < NEIGHBOURS + 2) {
      const next = samples.next();
      if (next.done) break;
      ahead.push(next.value);
    }
    const sample = ahead.shift();
    if (!sample) return;
    const length = (ahead[0]?.time ?? Number.POSITIVE_INFINITY) - sample.time;
    const { line, time, value } = sample;
    const isSteady = length === before.at(-1) && length === before.at(-2) && length === before.at(-3);
    const after = isSteady ? [] : ahead.slice(1).map((next, at) => next.time - ahead[at]!.time);
    const isLast =
      ahead.length === 0 ||
      (maxGapMs === undefined ? !isSteady && length > tolerance * usualSpacing(before, after) : length > maxGapMs);
    const lengthMs = isLast ? Math.min(median(before) || median(after) || length, length - 1) : length;
    yield { line, time, value, isLast, lengthMs };
    if (before.push(length) > NEIGHBOURS) before.shift();
  }
}

/** Infinite if the samples are irregular, as in a scenario that lists only the times at which demand changes. */
function usualSpacing(before: readonly number[], after: readonly number[]): number {
  const medians = [median(before), median(after)];
  const regular = [...before, ...after].filter((length) => medians.some((each) => Math.abs(length - each) < each / 4));
  return regular.length >= MIN_REGULAR ? Math.max(...medians) : Number.POSITIVE_INFINITY;
}

/** The lower median, or 0 of no numbers. */
const median = (numbers: readonly number[]): number =>
  numbers.toSorted((a, b) => a - b)[(numbers.length - 1) >> 1] ?? 0;
