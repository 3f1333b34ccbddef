/** Reads where an ELF program or library looks for its libraries. The format is described in elf(5). */
import type { FileHandle } from "node:fs/promises";

export interface LibraryPaths {
  /** Its RUNPATH, or else its RPATH, in order. */
  readonly folders: readonly string[];
  /** The names or paths of the libraries that it needs. */
  readonly needed: readonly string[];
}

const [PT_LOAD, PT_DYNAMIC] = [1, 2];
const [DT_NULL, DT_NEEDED, DT_STRTAB, DT_RPATH, DT_RUNPATH] = [0, 1, 5, 15, 29];
const MAX_TABLE_BYTES = 16 * 1024;

/** Undefined for another format, a big-endian file or a static program. May reject for a damaged file. */
export async function readLibraryPaths(file: FileHandle): Promise<LibraryPaths | undefined> {
  const read = async (position: number, length: number): Promise<Buffer> => {
    const { buffer, bytesRead } = await file.read(Buffer.alloc(Math.min(length, MAX_TABLE_BYTES)), { position });
    return buffer.subarray(0, bytesRead);
  };
  const header = await read(0, 64);
  if (header.toString("latin1", 0, 4) !== "\x7fELF" || header[5] !== 1) return undefined;
  // The fields below are at the same multiples of the word size in 32-bit and 64-bit files.
  const size = header[4] === 1 ? 4 : 8;
  const word = (bytes: Buffer, at: number): number =>
    size === 4 ? bytes.readUInt32LE(at) : Number(bytes.readBigUInt64LE(at));
  const rows = (table: Buffer, length: number): Buffer[] =>
    Array.from({ length: Math.floor(table.length / length) }, (_, at) => table.subarray(at * length));
  const [rowSize, rowCount] = [size === 4 ? 32 : 56, header.readUInt16LE(32 + 3 * size)];
  const segments = rows(await read(word(header, 24 + size), rowSize * rowCount), rowSize).map((row) => ({
    type: row.readUInt32LE(0),
    offset: word(row, size),
    address: word(row, 2 * size),
    length: word(row, 4 * size),
  }));
  const dynamic = segments.find(({ type }) => type === PT_DYNAMIC);
  if (!dynamic) return undefined;
  const values = new Map<number, number[]>();
  for (const row of rows(await read(dynamic.offset, dynamic.length), 2 * size)) {
    if (word(row, 0) === DT_NULL) break;
    values.getOrInsert(word(row, 0), []).push(word(row, size));
  }
  const [strings = -1] = values.get(DT_STRTAB) ?? [];
  const home = segments.find(
    ({ type, address, length }) => type === PT_LOAD && strings >= address && strings < address + length,
  );
  if (!home) return undefined;
  const texts = async (offsets: readonly number[] = []): Promise<string[]> => {
    const found: string[] = [];
    for (const offset of offsets)
      found.push((await read(home.offset + strings - home.address + offset, 4096)).toString().split("\0", 1)[0] ?? "");
    return found;
  };
  const lists = await texts(values.get(DT_RUNPATH) ?? values.get(DT_RPATH));
  return { folders: lists.flatMap((list) => list.split(":")), needed: await texts(values.get(DT_NEEDED)) };
}
