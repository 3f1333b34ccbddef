/** Tails and rotates container log files. */
import { appendFileSync, closeSync, fstatSync, ftruncateSync, openSync, readSync, renameSync } from "node:fs";
import { open, rm, stat, truncate } from "node:fs/promises";
import { holdingOutput } from "../process/output-reader.ts";
import { LogParts, olderPartOf } from "./log-parts.ts";

/** How much of a log the kubelet uses as a fallback termination message. */
const TAIL_BYTES = 2048;
const TAIL_LINES = 80;
const CHUNK_BYTES = 64 * 1024;

/**
 * The end of a log, up to 80 lines and 2 KiB, as `kubectl describe` shows for a failed container. Empty if there is no
 * output.
 */
export async function logTail(file: string): Promise<string> {
  try {
    const { bytes, isCut } = await lastBytes(file, TAIL_BYTES);
    const lines = textOf(bytes).trimEnd().split("\n");
    return (isCut && lines.length > 1 ? lines.slice(1) : lines).slice(-TAIL_LINES).join("\n");
  } catch {
    return "";
  }
}

/** The last `maxBytes` of a log, including its rotated file, and whether earlier output exists. */
export async function lastBytes(file: string, maxBytes: number): Promise<{ bytes: Buffer; isCut: boolean }> {
  await using parts = await LogParts.open(file);
  const size = await parts.size();
  const start = Math.max(parts.start, size - maxBytes);
  const pieces: Buffer[] = [];
  for (let offset = start; offset < size;) {
    const piece = await parts.read(offset, size - offset);
    if (piece.length === 0) break;
    pieces.push(piece);
    offset += piece.length;
  }
  return { bytes: Buffer.concat(pieces), isCut: start > parts.start };
}

/** Drops a partial UTF-8 character at the start. */
function textOf(bytes: Buffer): string {
  const start = bytes.findIndex((byte) => (byte & 0xc0) !== 0x80);
  return bytes.toString("utf8", Math.max(0, start));
}

/** If a log grows quickly between checks, at most this multiple of the rotation size is kept. */
const KEPT = 4;

/**
 * Moves a log larger than `maxBytes` to `<file>.1`, replacing it, and resolves with the number of bytes moved. Writers
 * keep appending to their open file. `<file>.1` is always a new file, and exists before the log is truncated. So that a
 * fast writer cannot fill the disk, only the end of an oversized log is kept, with a line that says how much was
 * dropped.
 */
export async function rotateLog(file: string, maxBytes: number): Promise<number> {
  if ((await sizeOf(file)) <= maxBytes) return 0;
  const kept = Math.max(KEPT * maxBytes, CHUNK_BYTES);
  try {
    return await rotate(file, kept);
  } catch (error) {
    if (!isFull(error)) throw error;
    // If the disk is full, free the space of the previous rotated file.
    await rm(olderPartOf(file), { force: true });
    return await rotate(file, kept).catch(async (again: unknown) => {
      if (!isFull(again)) throw again;
      // Freeing disk space matters more than keeping these lines.
      const size = await sizeOf(file);
      await truncate(file);
      return size;
    });
  }
}

const isFull = (error: unknown): boolean => (error as NodeJS.ErrnoException).code === "ENOSPC";

const sizeOf = (file: string): Promise<number> =>
  stat(file).then(
    ({ size }) => size,
    () => 0,
  );

async function rotate(file: string, kept: number): Promise<number> {
  const next = `${olderPartOf(file)}.next`;
  try {
    const copied = await copyMost(file, next, kept);
    return await holdingOutput(file.replace(/\.log$/, ""), () => moveAside(file, next, copied, kept));
  } catch (error) {
    await rm(next, { force: true }).catch(() => {});
    throw error;
  }
}

/** Copies the bulk of the log, which may keep growing meanwhile. Resolves with the offset reached. */
async function copyMost(file: string, next: string, kept: number): Promise<number> {
  await using from = await open(file, "r");
  await using to = await open(next, "w");
  const end = (await from.stat()).size;
  let position = Math.max(0, end - kept);
  if (position > 0) await to.appendFile(omission(position));
  const buffer = Buffer.alloc(CHUNK_BYTES);
  while (position < end) {
    const { bytesRead } = await from.read(buffer, { position, length: Math.min(CHUNK_BYTES, end - position) });
    if (bytesRead === 0) break;
    await to.appendFile(buffer.subarray(0, bytesRead));
    position += bytesRead;
  }
  return position;
}

const omission = (bytes: number): string =>
  `\n(${bytes} bytes of this log were dropped because they were written too fast)\n`;

/**
 * Synchronous, so that no reader in this process sees the same data in both files. Output written meanwhile is lost,
 * which can happen only to a run that has no reader. The copy is bounded by the initial size, however fast the writers are.
 */
function moveAside(file: string, next: string, copied: number, kept: number): number {
  const from = openSync(file, "r+");
  const to = openSync(next, "a");
  try {
    // This can be slow, so it comes before the last read.
    renameSync(next, olderPartOf(file));
    const end = fstatSync(from).size;
    let position = Math.max(copied, end - kept);
    if (position > copied) appendFileSync(to, omission(position - copied));
    const buffer = Buffer.alloc(CHUNK_BYTES);
    for (let read = 1; read > 0 && position < end; position += read) {
      read = readSync(from, buffer, 0, Math.min(CHUNK_BYTES, end - position), position);
      appendFileSync(to, buffer.subarray(0, read));
    }
    ftruncateSync(from);
    return position;
  } finally {
    closeSync(from);
    closeSync(to);
  }
}
