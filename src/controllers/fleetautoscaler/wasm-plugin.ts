import { createHash } from "node:crypto";
import { extname } from "node:path";
import { Worker } from "node:worker_threads";
import type { WasmPolicy } from "#api/autoscaling/policy.ts";
import { stringifyJson } from "#api/meta/json.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Logger } from "#runtime/logger.ts";
import type { Reviewer } from "./evaluate.ts";
import { PluginError } from "./extism-host.ts";
import { PolicyServer, type ResolveService } from "./policy-server.ts";
import type { WasmCall, WasmReply, WasmWorkerOptions } from "./wasm-worker.ts";
import { readResponse } from "./webhook.ts";

export const MAX_MODULE_BYTES = 64 * 1024 * 1024;
/** The timeout per call. A module that exceeds it is terminated, and reloaded for the next call. */
export const CALL_TIMEOUT_MS = 15_000;

/**
 * A reviewer backed by an Extism plug-in, downloaded on first use and kept in a worker thread. Its input is the review,
 * and its output is a review with a response. It has no network or file access.
 */
export function openWasmPlugin(
  policy: WasmPolicy,
  {
    clock,
    log,
    resolveService,
  }: { readonly clock: Clock; readonly log: Logger; readonly resolveService?: ResolveService },
): Reviewer {
  const server = new PolicyServer(policy.from.url ?? {}, clock, resolveService);
  let module: Uint8Array<ArrayBuffer> | undefined;
  let thread: Worker | undefined;

  const end = (): void => {
    void thread?.terminate();
    thread = undefined;
  };
  const fetchModule = async (signal: AbortSignal): Promise<Uint8Array<ArrayBuffer>> => {
    const bytes = new Uint8Array(await server.request({ method: "GET", maxBytes: MAX_MODULE_BYTES, signal }));
    checkWasmHash(policy, bytes);
    return bytes;
  };

  return {
    review: async (review, signal) => {
      module ??= await fetchModule(signal);
      thread ??= startThread({ module, config: policy.config ?? {} });
      const call: WasmCall = {
        name: policy.function || "scale",
        input: new TextEncoder().encode(stringifyJson(review)),
      };
      const late = new AbortController();
      const cancel = clock.after(CALL_TIMEOUT_MS, () =>
        late.abort(new PluginError(`the module timed out after ${CALL_TIMEOUT_MS / 1000} s`)),
      );
      try {
        return readResponse(await callThread(thread, call, AbortSignal.any([signal, late.signal]), log));
      } catch (error) {
        if (late.signal.aborted || signal.aborted || error instanceof ThreadEnded) end();
        throw error;
      } finally {
        cancel();
      }
    },
    close: () => {
      server.close();
      end();
    },
  };
}

/** Suppresses Node's experimental WASI warning, which users cannot act on. */
function startThread(workerData: WasmWorkerOptions): Worker {
  const program = new URL(`./wasm-worker${extname(import.meta.url)}`, import.meta.url);
  const thread = new Worker(program, { workerData, execArgv: ["--disable-warning=ExperimentalWarning"] });
  thread.unref();
  return thread;
}

/** The module's thread exited, for example because it ran out of memory. */
class ThreadEnded extends PluginError {}

function callThread(thread: Worker, call: WasmCall, signal: AbortSignal, log: Logger): Promise<Uint8Array> {
  return new Promise((resolve, reject) => {
    const settle = (settled: () => void): void => {
      thread.off("message", onReply).off("error", onError).off("exit", onExit);
      signal.removeEventListener("abort", onAbort);
      settled();
    };
    const onReply = (reply: WasmReply): void => {
      if ("level" in reply) log[reply.level]({ text: reply.text.slice(0, 1000) }, "Wasm module log message");
      else if ("error" in reply) settle(() => reject(new PluginError(reply.error)));
      else settle(() => resolve(reply.output));
    };
    const onError = (error: unknown): void =>
      settle(() => reject(new ThreadEnded("the module's thread failed", { cause: error })));
    const onExit = (): void => settle(() => reject(new ThreadEnded("the module's thread exited")));
    const onAbort = (): void => settle(() => reject(signal.reason));
    if (signal.aborted) return reject(signal.reason);
    thread.on("message", onReply).on("error", onError).on("exit", onExit);
    signal.addEventListener("abort", onAbort, { once: true });
    thread.postMessage(call);
  });
}

/** The module does not match the policy's hash. */
export class WasmHashError extends Error {
  override readonly name = "WasmHashError";
  readonly code = "WasmHashMismatch";
}

/** SHA-256 of a module, in lower-case hexadecimal. */
export const wasmHash = (module: Uint8Array): string => createHash("sha256").update(module).digest("hex");

/** Throws `WasmHashError` if the policy has a hash and the module's differs, ignoring case. */
export function checkWasmHash({ hash }: Pick<WasmPolicy, "hash">, module: Uint8Array): void {
  if (!hash) return;
  const found = wasmHash(module);
  if (found !== hash.toLowerCase()) {
    throw new WasmHashError(`hash mismatch for module 'main': expected ${hash.toLowerCase()}, found ${found}`);
  }
}
