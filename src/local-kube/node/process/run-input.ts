/** Writes to the standard input of one run. Each text is written whole. */
import type { Clock } from "#runtime/clock.ts";
import type { WriteResult } from "#runtime/write-to-pipe.ts";

type TryWrite = (text: string | Uint8Array) => WriteResult | Promise<WriteResult>;

/** How long a client's line waits for room. */
const TIMEOUT_MS = 5000;
const RETRY_MS = 20;

export class RunInput {
  readonly #tryWrite: TryWrite;
  readonly #clock: Clock;
  #urgentWrites = 0;

  constructor(tryWrite: TryWrite, clock: Clock) {
    this.#tryWrite = tryWrite;
    this.#clock = clock;
  }

  /** Rejects if the line was not written. */
  async write(line: Uint8Array): Promise<void> {
    const deadline = this.#clock.monotonic() + TIMEOUT_MS;
    for (;;) {
      const result = this.#urgentWrites > 0 ? "full" : await this.#tryWrite(line);
      if (result === "written") return;
      if (result === "closed") throw new Error("the line was not written: the game's process has exited");
      if (this.#clock.monotonic() >= deadline)
        throw new Error(`the line was not written: the game's input has been full for ${TIMEOUT_MS / 1000} s`);
      await this.#clock.sleep(RETRY_MS);
    }
  }

  /** For a stop. The text goes before the lines of clients, and waits for as long as the run lasts. */
  async writeFirst(text: string): Promise<void> {
    this.#urgentWrites++;
    while ((await this.#tryWrite(text)) === "full") await this.#clock.sleep(RETRY_MS);
    this.#urgentWrites--;
  }
}
