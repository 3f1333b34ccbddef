/** Bounds a module's memory by rewriting the limits that it declares, because WebAssembly's API has no such option. */
import { PluginError } from "./extism-host.ts";

export const MAX_MEMORY_BYTES = 128 * 1024 * 1024;
const PAGE_BYTES = 64 * 1024;
const MAX_TABLES = 8;
const MAX_TABLE_ENTRIES = 250_000;
/**
 * For a function's locals times its bytes. The compiler copies the locals' state for each block, which takes up to 4 bytes for each unit.
 * It also copies the operand stack, which this does not bound, because ordinary functions are large enough to fill that.
 */
export const MAX_FUNCTION_COST = 100_000_000;

const HEADER = Buffer.from([0x00, 0x61, 0x73, 0x6d, 1, 0, 0, 0]);
const SECTION = { type: 1, table: 4, memory: 5, code: 10, tag: 13 };
const FUNCTION_TYPE = 0x60;
/** These types are followed by the index of another. */
const TYPED_REFERENCES = [0x63, 0x64];
/** `funcref` and `externref`. */
const TABLE_TYPES = [0x70, 0x6f];
const HAS_MAXIMUM = 1;
/** These keep the main thread's work small. */
const MAX_SECTIONS = 1000;
const MAX_TYPES = 100_000;
const MAX_FUNCTIONS = 1_000_000;

/** It quotes no byte, because the download may be any private document. */
export const notAModule = (): PluginError => new PluginError("the download is not a valid WebAssembly 2.0 module");

/** Throws `PluginError` for a module that needs more, or uses a later feature whose memory cannot be bounded. */
export function limitMemory(module: Uint8Array): Uint8Array<ArrayBuffer> {
  const reader = new Reader(module);
  if (!HEADER.equals(reader.bytes(HEADER.length))) throw notAModule();
  const parts: Uint8Array[] = [HEADER];
  for (let sections = 0; !reader.isAtEnd; sections++) {
    if (sections === MAX_SECTIONS) throw notAModule();
    const id = reader.byte();
    const content = limitSection(id, reader.bytes(reader.unsigned()));
    parts.push(Uint8Array.of(id, ...unsigned(content.length)), content);
  }
  return new Uint8Array(Buffer.concat(parts));
}

function limitSection(id: number, content: Uint8Array): Uint8Array {
  const reader = new Reader(content);
  // Exceptions would be allocated outside the module's memory.
  if (id === SECTION.tag) throw notAModule();
  if (id === SECTION.type) requireFunctionTypes(reader);
  if (id === SECTION.code) requireCheapFunctions(reader);
  if (id !== SECTION.table && id !== SECTION.memory) return content;
  const count = reader.unsigned();
  if (count > (id === SECTION.table ? MAX_TABLES : 1))
    throw new PluginError(`the module may have at most one memory and ${MAX_TABLES} tables`);
  const entries = Array.from({ length: count }, () => {
    if (id === SECTION.memory) return limited(reader, MAX_MEMORY_BYTES / PAGE_BYTES, "pages of memory");
    const type = reader.byte();
    if (!TABLE_TYPES.includes(type)) throw notAModule();
    return [type, ...limited(reader, MAX_TABLE_ENTRIES, "table entries")];
  });
  return Uint8Array.of(count, ...entries.flat());
}

/** Refuses structs and arrays, which would be allocated outside the module's memory. */
function requireFunctionTypes(reader: Reader): void {
  const readValueTypes = (): void => {
    const types = reader.bytes(reader.unsigned());
    if (TYPED_REFERENCES.some((type) => types.includes(type))) throw notAModule();
  };
  const count = reader.unsigned();
  if (count > MAX_TYPES) throw notAModule();
  for (let left = count; left > 0; left--) {
    if (reader.byte() !== FUNCTION_TYPE) throw notAModule();
    readValueTypes();
    readValueTypes();
  }
}

function requireCheapFunctions(reader: Reader): void {
  const count = reader.unsigned();
  if (count > MAX_FUNCTIONS) throw notAModule();
  for (let left = count; left > 0; left--) {
    const size = reader.unsigned();
    const body = new Reader(reader.bytes(size));
    let locals = 0;
    for (let groups = body.unsigned(); groups > 0; groups--) {
      locals += body.unsigned();
      if (TYPED_REFERENCES.includes(body.byte())) body.unsigned();
    }
    if (locals * size > MAX_FUNCTION_COST)
      throw new PluginError(
        `a function has ${locals} locals and ${size} bytes, but their product may be at most ${MAX_FUNCTION_COST}. Build it with optimizations`,
      );
  }
}

function limited(reader: Reader, limit: number, what: string): number[] {
  const flags = reader.byte();
  if (flags > HAS_MAXIMUM) throw notAModule();
  const minimum = reader.unsigned();
  const maximum = flags === HAS_MAXIMUM ? reader.unsigned() : limit;
  if (minimum > limit) throw new PluginError(`the module needs ${minimum} ${what}, but may have at most ${limit}`);
  return [HAS_MAXIMUM, ...unsigned(minimum), ...unsigned(Math.min(maximum, limit))];
}

/** Unsigned LEB128. */
export const unsigned = (value: number): number[] =>
  value < 128 ? [value] : [(value & 127) | 128, ...unsigned(value >>> 7)];

class Reader {
  readonly #source: Uint8Array;
  #at = 0;

  constructor(source: Uint8Array) {
    this.#source = source;
  }

  get isAtEnd(): boolean {
    return this.#at === this.#source.length;
  }

  bytes(length: number): Uint8Array {
    this.#at += length;
    if (this.#at > this.#source.length) throw notAModule();
    return this.#source.subarray(this.#at - length, this.#at);
  }

  byte(): number {
    const byte = this.#source[this.#at++];
    if (byte === undefined) throw notAModule();
    return byte;
  }

  unsigned(): number {
    for (let value = 0, shift = 0; shift < 32; shift += 7) {
      const byte = this.byte();
      value += (byte & 127) * 2 ** shift;
      if (byte < 128) return value;
    }
    throw notAModule();
  }
}
