import type { Clock } from "#runtime/clock.ts";
import type { Logger } from "#runtime/logger.ts";
import { WasmThread } from "./wasm-thread.ts";
import type { WasmCall } from "./wasm-worker.ts";

export const MAX_THREADS = 8;
/** So that a plugin which hangs leaves threads to the others. */
export const MAX_THREADS_PER_PLUGIN = 2;
const IDLE_MS = 60_000;
const HEAP = { maxOldGenerationSizeMb: 128 };

/** Runs calls in threads that start on demand. Plugins take turns when all are in use. */
export class ThreadPool {
  readonly #clock: Clock;
  readonly #log: Logger;
  /** Each with the function that cancels its end. */
  readonly #idle: { readonly thread: WasmThread; readonly keep: () => void }[] = [];
  /** The plugin of each running call. */
  readonly #running: string[] = [];
  /** By plugin, the one whose turn is next first. */
  readonly #waiting = new Map<string, Set<() => void>>();

  constructor(clock: Clock, log: Logger) {
    this.#clock = clock;
    this.#log = log;
  }

  /** `signal` ends only the wait for a thread, because a new thread costs more than most calls. */
  async call(plugin: string, call: WasmCall, timeoutMs: number, signal: AbortSignal): Promise<Uint8Array> {
    await this.#awaitTurn(plugin, signal);
    let thread: WasmThread | undefined;
    try {
      thread = this.#take();
      return await thread.call(call, timeoutMs);
    } finally {
      if (thread && !thread.hasEnded) this.#putBack(thread);
      this.#running.splice(this.#running.indexOf(plugin), 1);
      this.#advance();
    }
  }

  async #awaitTurn(plugin: string, signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    const queue = this.#waiting.getOrInsertComputed(plugin, () => new Set()).add(resolve);
    const leave = (): void => {
      if (queue.delete(resolve) && queue.size === 0) this.#waiting.delete(plugin);
      reject(signal.reason);
    };
    signal.addEventListener("abort", leave);
    this.#advance();
    await promise.finally(() => signal.removeEventListener("abort", leave));
  }

  #advance(): void {
    for (const [plugin, queue] of this.#waiting) {
      if (this.#running.length === MAX_THREADS) return;
      const [start] = queue;
      if (!start || this.#running.filter((each) => each === plugin).length === MAX_THREADS_PER_PLUGIN) continue;
      queue.delete(start);
      this.#waiting.delete(plugin);
      if (queue.size > 0) this.#waiting.set(plugin, queue);
      this.#running.push(plugin);
      start();
    }
  }

  #take(): WasmThread {
    const idle = this.#idle.pop();
    idle?.keep();
    return idle && !idle.thread.hasEnded ? idle.thread : new WasmThread(this.#clock, this.#log, HEAP);
  }

  #putBack(thread: WasmThread): void {
    // The thread that has been idle longest is first.
    this.#idle.push({ thread, keep: this.#clock.after(IDLE_MS, () => this.#idle.shift()?.thread.end()) });
  }
}
