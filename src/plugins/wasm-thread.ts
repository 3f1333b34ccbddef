import { extname } from "node:path";
import { type ResourceLimits, Worker } from "node:worker_threads";
import type { Clock } from "#runtime/clock.ts";
import type { Logger } from "#runtime/logger.ts";
import { PluginError } from "./extism-host.ts";
import type { WasmCall, WasmReply } from "./wasm-worker.ts";

/** A worker thread that runs Wasm modules, so that an infinite loop blocks nothing else. */
export class WasmThread {
  /** An ended thread takes no more calls. */
  hasEnded = false;
  readonly #worker: Worker;
  readonly #clock: Clock;
  readonly #log: Logger;
  /** Fails the call in progress, if there is one. */
  #fail = (_error: unknown): void => {};

  constructor(clock: Clock, log: Logger, resourceLimits: ResourceLimits = {}) {
    this.#clock = clock;
    this.#log = log;
    const program = new URL(`./wasm-worker${extname(import.meta.url)}`, import.meta.url);
    this.#worker = new Worker(program, { resourceLimits, execArgv: [] })
      .on("error", (cause) => this.end(new PluginError("the module's thread failed", { cause })))
      .on("exit", () => this.end());
    this.#worker.unref();
  }

  /** Rejects with `PluginError` or the signal's reason. A timeout or an abort ends the thread. Calls must not overlap. */
  async call(call: WasmCall, timeoutMs: number, signal?: AbortSignal): Promise<Uint8Array> {
    const { promise, resolve, reject } = Promise.withResolvers<Uint8Array>();
    const onReply = (reply: WasmReply): void => {
      if ("level" in reply) this.#log[reply.level]({ text: reply.text }, "Wasm module log message");
      else if ("error" in reply) reject(new PluginError(reply.error));
      else resolve(reply.output);
    };
    const onAbort = (): void => this.end(signal?.reason);
    const cancel = this.#clock.after(timeoutMs, () =>
      this.end(new PluginError(`the module timed out after ${timeoutMs / 1000} s`)),
    );
    this.#fail = reject;
    this.#worker.on("message", onReply).postMessage(call);
    signal?.addEventListener("abort", onAbort);
    if (signal?.aborted) onAbort();
    try {
      return await promise;
    } finally {
      cancel();
      signal?.removeEventListener("abort", onAbort);
      this.#worker.off("message", onReply);
    }
  }

  end(reason: unknown = new PluginError("the module's thread exited")): void {
    this.hasEnded = true;
    this.#fail(reason);
    void this.#worker.terminate();
  }
}
