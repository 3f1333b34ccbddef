/** Positions in a log that may be rotated later. These functions are synchronous, so that no rotation comes between their steps. */
import { closeSync, openSync, readSync, statSync } from "node:fs";
import { type LogPlace, olderPartOf } from "./log-parts.ts";

export interface LogPosition extends LogPlace {
  /** Identifies the last rotation. The rotated file's inode number can be used again. */
  readonly rotation: string;
}

export const LOG_START: LogPosition = { older: "", rotation: "", offset: 0 };

const statOf = (file: string) => statSync(file, { bigint: true, throwIfNoEntry: false });
const sizeOf = (file: string): number => Number(statOf(file)?.size ?? 0);

export function endOfLog(file: string): LogPosition {
  const older = statOf(olderPartOf(file));
  return { older: String(older?.ino ?? ""), rotation: String(older?.mtimeNs ?? ""), offset: sizeOf(file) };
}

/** The present offset of `start`, negative in the rotated file. After several rotations it can be too late, but never too early. */
export function offsetOf(file: string, start: LogPosition): number {
  const end = endOfLog(file);
  // A game that writes to its log directly truncates it by opening /dev/stdout.
  if (end.rotation === start.rotation) return start.offset > end.offset ? 0 : start.offset;
  return Math.min(0, start.offset - sizeOf(olderPartOf(file)));
}

/** At most the last `maxBytes` between `start` and the present `end`. */
export function readBetween(
  file: string,
  start: LogPosition,
  end: LogPosition,
  maxBytes: number,
): { bytes: Buffer; isCut: boolean } {
  const first = offsetOf(file, start);
  const from = Math.max(first, end.offset - maxBytes);
  const olderSize = sizeOf(olderPartOf(file));
  const parts = [
    readRange(olderPartOf(file), olderSize + from, olderSize),
    readRange(file, Math.max(0, from), end.offset),
  ];
  return { bytes: Buffer.concat(parts), isCut: from > first };
}

function readRange(file: string, from: number, to: number): Buffer {
  if (to <= from) return Buffer.alloc(0);
  const [bytes, descriptor] = [Buffer.alloc(to - from), openSync(file, "r")];
  try {
    return bytes.subarray(0, readSync(descriptor, bytes, { position: from }));
  } finally {
    closeSync(descriptor);
  }
}
