/** The time of one day, and its background tasks. The first task that fails ends all the others. */
import { setMaxListeners } from "node:events";
import { isConflict, isNotFound } from "#api/meta/status.ts";
import type { Clock } from "#runtime/clock.ts";

const POLL_SECONDS = 0.25;

export class Timeline implements AsyncDisposable {
  readonly clock: Clock;
  readonly signal: AbortSignal;
  readonly #stop = new AbortController();
  readonly #tasks: Promise<unknown>[] = [];
  #startedAt = Number.POSITIVE_INFINITY;

  constructor(clock: Clock, signal?: AbortSignal) {
    this.clock = clock;
    this.signal = AbortSignal.any([this.#stop.signal, ...(signal ? [signal] : [])]);
    setMaxListeners(0, this.signal);
  }

  start(): void {
    this.#startedAt = this.clock.monotonic();
  }

  /** Negative before `start`. */
  get seconds(): number {
    return (this.clock.monotonic() - this.#startedAt) / 1000;
  }

  sleep(seconds: number): Promise<void> {
    return this.clock.sleep(Math.max(0, Math.round(1000 * seconds)), this.signal);
  }

  async until(condition: () => boolean): Promise<void> {
    while (!condition()) await this.sleep(POLL_SECONDS);
  }

  /** Repeats a write after a conflict, and drops it if the object is gone. */
  async write(request: () => Promise<unknown>): Promise<void> {
    for (; ; await this.sleep(POLL_SECONDS)) {
      try {
        return void (await request());
      } catch (error) {
        if (isNotFound(error)) return;
        if (!isConflict(error)) throw error;
      }
    }
  }

  spawn(task: Promise<unknown>): void {
    this.#tasks.push(task.catch((error: unknown) => this.#stop.abort(error)));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stop.abort();
    await Promise.all(this.#tasks);
  }
}
