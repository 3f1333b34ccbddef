/** Stores which streams a game holds, as one empty file for each. */
import { existsSync } from "node:fs";
import { rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { STREAMS, type Stream } from "../game-streams.ts";

export class StreamFiles {
  readonly #folder: string;
  readonly #onError: (error: unknown) => void;
  #written: Promise<unknown> = Promise.resolve();

  constructor(folder: string, onError: (error: unknown) => void) {
    this.#folder = folder;
    this.#onError = onError;
  }

  read(): Stream[] {
    return STREAMS.filter((stream) => existsSync(this.#fileOf(stream)));
  }

  /** Writes in the background, in the order of the calls. */
  write(held: readonly Stream[]): void {
    const store = (stream: Stream): Promise<void> =>
      held.includes(stream) ? writeFile(this.#fileOf(stream), "") : rm(this.#fileOf(stream), { force: true });
    this.#written = this.#written.then(() => Promise.all(STREAMS.map(store))).catch(this.#onError);
  }

  async flush(): Promise<void> {
    await this.#written;
  }

  #fileOf(stream: Stream): string {
    return join(this.#folder, `${stream}-stream`);
  }
}
