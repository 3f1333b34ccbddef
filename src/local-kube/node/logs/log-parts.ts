/**
 * A run's log on disk: the current file and the rotated `<file>.1`. Offsets are relative to the start of the current
 * file, so they are negative in the rotated one.
 */
import { type FileHandle, open, stat } from "node:fs/promises";

export interface LogPlace {
  /** The ID of the rotated file, used to detect a rotation. Empty if there is none. */
  readonly older: string;
  readonly offset: number;
}

interface Part {
  readonly handle: FileHandle;
  /** The inode number, which is not reused while the file is open. */
  readonly id: string;
  readonly size: number;
}

export const olderPartOf = (file: string): string => `${file}.1`;

export class LogParts implements AsyncDisposable {
  readonly #file: string;
  readonly #present: FileHandle;
  #older: Part | undefined;

  constructor(file: string, present: FileHandle, older: Part | undefined) {
    this.#file = file;
    this.#present = present;
    this.#older = older;
  }

  /** Rejects with the system's error when there is no such log. */
  static async open(file: string): Promise<LogParts> {
    // Open the rotated file first, so that a rotation between the two opens is detected like any other.
    const older = await openOlder(file);
    try {
      return new LogParts(file, await open(file, "r"), older);
    } catch (error) {
      await older?.handle.close();
      throw error;
    }
  }

  /** Where the log begins. */
  get start(): number {
    return -(this.#older?.size ?? 0);
  }

  /** The size of the current file. */
  async size(): Promise<number> {
    return (await this.#present.stat()).size;
  }

  /** Reads up to `length` bytes from one file. Empty at the end of the log. */
  async read(offset: number, length: number): Promise<Buffer> {
    const [handle, position] =
      offset < 0 && this.#older ? [this.#older.handle, offset - this.start] : [this.#present, offset];
    const max = offset < 0 ? Math.min(length, -offset) : length;
    const { bytesRead, buffer } = await handle.read(Buffer.alloc(max), { position });
    return buffer.subarray(0, bytesRead);
  }

  /**
   * Translates `offset` after a rotation, or returns the start of the log if that data is gone. An earlier read from
   * the current file is valid only if the offset is unchanged.
   */
  async follow(offset: number): Promise<number> {
    if ((await idOf(olderPartOf(this.#file))) === this.#id) return offset;
    const former = this.#older;
    this.#older = await openOlder(this.#file);
    await former?.handle.close();
    return this.#moved(offset);
  }

  placeOf(offset: number): LogPlace {
    return { older: this.#id, offset };
  }

  /** The offset of a position returned earlier, possibly by another process. */
  offsetOf({ older, offset }: LogPlace): number {
    return older === this.#id ? Math.max(offset, this.start) : this.#moved(offset);
  }

  #moved(offset: number): number {
    // An offset beyond the rotated file belongs to an older file, which is gone.
    return offset > -this.start ? this.start : Math.max(offset + this.start, this.start);
  }

  get #id(): string {
    return this.#older?.id ?? "";
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#older?.handle.close();
    await this.#present.close();
  }
}

async function openOlder(file: string): Promise<Part | undefined> {
  const handle = await open(olderPartOf(file), "r").catch(() => undefined);
  if (!handle) return undefined;
  const { ino, size } = await handle.stat({ bigint: true });
  return { handle, id: String(ino), size: Number(size) };
}

const idOf = (file: string): Promise<string> =>
  stat(file, { bigint: true }).then(
    ({ ino }) => String(ino),
    () => "",
  );
