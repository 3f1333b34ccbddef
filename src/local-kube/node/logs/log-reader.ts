/** Reads or follows the log of a run. */
import type { Clock } from "#runtime/clock.ts";
import { LogParts, type LogPlace } from "./log-parts.ts";

export interface LogSelection {
  /** The last lines only. */
  readonly tailLines?: number;
  /** The minimum offset. Negative offsets are in the rotated file. */
  readonly startAt?: number;
  /** Resumes from this position, overriding the other start options. */
  readonly from?: LogPlace;
  /** The maximum number of bytes to read. */
  readonly limitBytes?: number;
}

export interface Follow {
  /** True once the container can write no more output. */
  readonly ended: () => boolean;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

export interface LogChunk {
  /** The offset at the time of the read, relative to the start of the current file. */
  readonly offset: number;
  readonly bytes: Buffer;
  /** Where the next one begins. */
  readonly next: LogPlace;
}

const CHUNK_BYTES = 64 * 1024;
export const FOLLOW_MS = 200;
const NEWLINE = 10;

/**
 * Reads both files as one log, even across a rotation. Without `follow`, stops at the log's initial end. With it, the
 * first chunk is empty. Rejects if the file does not exist.
 */
export async function* readLog(file: string, selection: LogSelection, follow?: Follow): AsyncGenerator<LogChunk> {
  await using parts = await LogParts.open(file);
  let offset = selection.from ? parts.offsetOf(selection.from) : await firstOffset(parts, selection);
  let left = selection.limitBytes ?? Number.POSITIVE_INFINITY;
  // Bound the read, or a fast writer could keep it going forever.
  if (!follow) left = Math.min(left, (await parts.size()) - offset);
  // Report the resume position even before there is any output.
  if (follow) yield { offset, bytes: Buffer.alloc(0), next: parts.placeOf(offset) };
  while (left > 0) {
    // Check before reading, so that output written just before the exit is not missed.
    const ended = follow === undefined || follow.signal.aborted || follow.ended();
    const bytes = await parts.read(offset, Math.min(CHUNK_BYTES, left));
    // The rotated file does not change while it is open.
    const now = offset < 0 ? offset : await parts.follow(offset);
    if (now !== offset) {
      offset = now;
    } else if (bytes.length > 0) {
      const next = offset + bytes.length;
      yield { offset, bytes, next: parts.placeOf(next) };
      offset = next;
      left -= bytes.length;
    } else if (offset < 0) {
      offset = 0;
    } else if (ended) return;
    else {
      await follow.clock.sleep(FOLLOW_MS, follow.signal).catch(() => {});
      const size = await parts.size();
      if (size >= offset) continue;
      // If the file shrank without a rotation, another process truncated it.
      const moved = await parts.follow(offset);
      offset = moved === offset ? 0 : moved;
    }
  }
}

async function firstOffset(parts: LogParts, { startAt, tailLines }: LogSelection): Promise<number> {
  return Math.max(parts.start, startAt ?? parts.start, await tailStart(parts, tailLines));
}

/** The offset of the last `lines` lines. An unterminated last line counts. */
async function tailStart(parts: LogParts, lines: number | undefined): Promise<number> {
  if (lines === undefined) return parts.start;
  const size = await parts.size();
  if (lines <= 0) return size;
  let missing = lines;
  let position = size;
  while (position > parts.start) {
    // A read stays within one part.
    const length = Math.min(CHUNK_BYTES, position - (position > 0 ? 0 : parts.start));
    position -= length;
    const bytes = await parts.read(position, length);
    for (let index = bytes.length - 1; index >= 0; index--) {
      if (bytes[index] !== NEWLINE || position + index === size - 1) continue;
      if (--missing === 0) return position + index + 1;
    }
  }
  return parts.start;
}

/** Prefixes each line with the RFC 3339 timestamp that `timeAt` returns for its offset. */
export async function* stampLines(
  chunks: AsyncIterable<LogChunk>,
  timeAt: (offset: number) => number,
  atLineStart = true,
): AsyncGenerator<LogChunk> {
  let lineBegins = atLineStart;
  for await (const chunk of chunks) {
    const { offset, bytes } = chunk;
    const parts: Buffer[] = [];
    for (let start = 0; start < bytes.length;) {
      const newline = bytes.indexOf(NEWLINE, start);
      const end = newline < 0 ? bytes.length : newline + 1;
      if (lineBegins) parts.push(Buffer.from(`${new Date(timeAt(offset + start)).toISOString()} `));
      parts.push(bytes.subarray(start, end));
      lineBegins = newline >= 0;
      start = end;
    }
    yield { ...chunk, bytes: Buffer.concat(parts) };
  }
}
