/** The flags, limits and errors that the parts of the trace reader share. */
import { StadionError } from "#operations/errors.ts";
import { oneLine } from "../../output.ts";

export const UNITS = [
  "players",
  "servers",
  "allocations",
  "allocations-per-second",
  "allocations-per-minute",
  "allocations-per-hour",
] as const;
export type Unit = (typeof UNITS)[number];

/** Whether a sample is a level at its time, rather than the requests until the next sample. */
export const isConcurrent = (unit: Unit): boolean => unit === "players" || unit === "servers";

export const DATE_ORDERS = ["dmy", "mdy", "ymd"] as const;
export type DateOrder = (typeof DATE_ORDERS)[number];

export const DECIMAL_MARKS = ["point", "comma"] as const;
export type DecimalMark = (typeof DECIMAL_MARKS)[number];

/** Each option is the flag of the same name. */
export interface TraceOptions {
  /** Names, or positions from 1. Several columns are added up. */
  readonly column?: readonly string[];
  readonly timeColumn?: string;
  /** Keeps only the rows that have a cell with this text. */
  readonly series?: string;
  readonly unit?: Unit;
  readonly dateOrder?: DateOrder;
  readonly decimal?: DecimalMark;
  /** The IANA zone of times that have no offset. Default UTC. */
  readonly timeZone?: string;
  /** Dates or times in the zone of the trace. Both ends are included. */
  readonly from?: string;
  readonly to?: string;
  /** In milliseconds. By default, it follows from the spacing of nearby samples. */
  readonly maxGap?: number;
  readonly ignoreZeros?: boolean;
}

export const MAX_LINE_LENGTH = 65_536;
export const MAX_LINES = 5_000_000;
export const MAX_BYTES = 2 ** 30;
export const MAX_VALUE = 100_000_000;
export const MAX_SPAN_YEARS = 20;

/** The trace's content is invalid or ambiguous. `openTrace` adds the file's name to the message. */
export class TraceError extends StadionError {
  constructor(message: string, line?: number) {
    super("Refused", line === undefined ? message : `line ${line}: ${message}`);
  }
}

/** Text from the file, shortened and safe to print. */
export function excerpt(text: string): string {
  const line = oneLine(text);
  return `"${line.length > 80 ? `${line.slice(0, 80)}…` : line}"`;
}

/** Lists at most eight items. */
export const listed = (items: readonly string[]): string =>
  items.slice(0, 8).join(", ") + (items.length > 8 ? ` and ${items.length - 8} more` : "");
