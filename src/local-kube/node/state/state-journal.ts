import { type FileHandle, open, readFile, rename } from "node:fs/promises";
import { isJsonObject, type JsonObject, parseJson, stringifyJson } from "#api/meta/json.ts";
import { Rounds } from "../rounds.ts";

/** Called when part of a file is corrupt. That part is skipped. */
export type OnDamaged = (file: string, error: Error) => void;

/**
 * An in-memory map backed by one file, with a JSON line per change: `["key", value]`, or `["key"]` for a deletion.
 * Appending a line costs a tenth as much as creating a file.
 *
 * Acknowledged writes survive a crash of every process, but not a power failure. A crash may truncate the last line,
 * which was never acknowledged.
 */
export class StateJournal {
  readonly #file: string;
  readonly #values: Map<string, JsonObject>;
  readonly #maxBytes: number;
  /** Undefined after a compaction has failed on Windows. The next write opens the file again. */
  #handle: FileHandle | undefined;
  #size: number;
  /** The size after the last compaction. */
  #shortest: number;
  /** The file may end with a partial line. */
  #isCut = false;
  /** Lines queued for the next write. */
  #waiting = "";
  readonly #writes = new Rounds(() => this.#write());

  private constructor(file: string, values: Map<string, JsonObject>, { handle, size }: Written, maxBytes: number) {
    this.#file = file;
    this.#maxBytes = maxBytes;
    this.#values = values;
    this.#handle = handle;
    this.#size = size;
    this.#shortest = size;
  }

  /** The journal is compacted when it exceeds `maxBytes` and has doubled since the last compaction. */
  static async open(file: string, onDamaged: OnDamaged, maxBytes: number = 1024 * 1024): Promise<StateJournal> {
    const { values, size } = await readJournal(file, onDamaged);
    try {
      return new StateJournal(file, values, await writeCompacted(file, values), maxBytes);
    } catch {
      // A full disk must not prevent access to the existing state.
      const handle = await open(file, "a", 0o600);
      const journal = new StateJournal(file, values, { handle, size }, maxBytes);
      journal.#isCut = true;
      return journal;
    }
  }

  keys(): Iterable<string> {
    return this.#values.keys();
  }

  get(key: string): JsonObject | undefined {
    return this.#values.get(key);
  }

  /** Resolves once the value is written. `get` returns it immediately. */
  set(key: string, value: JsonObject): Promise<void> {
    this.#values.set(key, value);
    return this.#append(stringifyJson([key, value]));
  }

  async delete(key: string): Promise<void> {
    if (this.#values.delete(key)) await this.#append(stringifyJson([key]));
  }

  /** Flushes pending writes. */
  async close(): Promise<void> {
    await this.#writes.settled();
    await this.#handle?.close();
  }

  #append(line: string): Promise<void> {
    this.#waiting += `${line}\n`;
    return this.#writes.next();
  }

  async #write(): Promise<void> {
    const bytes = Buffer.from(this.#isCut ? `\n${this.#waiting}` : this.#waiting);
    this.#waiting = "";
    this.#handle ??= await open(this.#file, "a", 0o600);
    this.#isCut = true;
    await this.#handle.appendFile(bytes);
    this.#isCut = false;
    this.#size += bytes.length;
    if (this.#size <= Math.max(this.#maxBytes, 2 * this.#shortest)) return;
    // The write has already succeeded. If there is no space to compact, retry when the file has doubled in size.
    await this.#shorten().catch(() => {
      this.#shortest = this.#size;
    });
  }

  async #shorten(): Promise<void> {
    // Windows cannot replace a file that is open.
    if (process.platform === "win32") {
      await this.#handle?.close();
      this.#handle = undefined;
    }
    const { handle, size } = await writeCompacted(this.#file, this.#values);
    await this.#handle?.close();
    this.#handle = handle;
    this.#size = size;
    this.#shortest = size;
  }
}

/** Changes nothing, so it is safe while another process has the journal open. */
export async function readJournal(
  file: string,
  onDamaged: OnDamaged,
): Promise<{ values: Map<string, JsonObject>; size: number }> {
  const values = new Map<string, JsonObject>();
  const text = await readFile(file, "utf8").catch((error: NodeJS.ErrnoException) => {
    if (error.code === "ENOENT") return "";
    throw error;
  });
  // Text after the last newline is an incomplete write.
  for (const line of text.split("\n").slice(0, -1)) {
    try {
      if (line !== "") apply(values, parseJson(line));
    } catch (error) {
      onDamaged(file, error as Error);
    }
  }
  return { values, size: text.length };
}

/** Throws if the line is not a valid journal entry. */
function apply(values: Map<string, JsonObject>, line: unknown): void {
  const [key, value] = Array.isArray(line) ? line : [];
  if (typeof key !== "string" || !(value === undefined || isJsonObject(value)))
    throw new TypeError("journal entry must be [key] or [key, object]");
  if (value === undefined) values.delete(key);
  else values.set(key, value);
}

interface Written {
  readonly handle: FileHandle;
  readonly size: number;
}

/** Replaces the file with a compacted one and opens it for appending. */
async function writeCompacted(file: string, values: ReadonlyMap<string, JsonObject>): Promise<Written> {
  const text = Buffer.from(Array.from(values, (entry) => `${stringifyJson(entry)}\n`).join(""));
  const handle = await open(`${file}.new`, "w", 0o600);
  try {
    await handle.appendFile(text);
    await rename(`${file}.new`, file);
  } catch (error) {
    await handle.close();
    throw error;
  }
  return { handle, size: text.length };
}
