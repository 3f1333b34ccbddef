/** The program of a `WasmThread`. */
import { Session } from "node:inspector/promises";
import { parentPort } from "node:worker_threads";
import { messageOf } from "#runtime/describe-error.ts";
import type { PluginLogLevel } from "./extism-host.ts";
import { type CompiledModule, type LoadedModule, loadModule } from "./wasm-module.ts";

export interface WasmCall {
  /** Makes a new instance for this call and later ones. The first call must have it. */
  readonly load?: {
    readonly module: Uint8Array<ArrayBuffer> | CompiledModule;
    readonly config: Readonly<Record<string, string>>;
  };
  readonly name: string;
  readonly input: Uint8Array;
  /** A return code other than 0 fails the call. */
  readonly checksCode?: boolean;
}

export type WasmReply =
  | { readonly output: Uint8Array }
  | { readonly error: string }
  | { readonly level: PluginLogLevel; readonly text: string };

/** A module that logs in a loop must not keep the main thread busy. */
const MAX_LOGS_PER_CALL = 100;
const MAX_TEXT_LENGTH = 1000;

/** V8 alone lets the memory of several large instances pile up, because they take little of its heap. */
const MAX_GARBAGE_BYTES = 32 * 1024 * 1024;

let loaded: Promise<LoadedModule> | undefined;
/** The memory of the last instance, and of earlier ones that have not been collected. */
let usedBytes = 0;
let logs = 0;

const send = (reply: WasmReply): void => parentPort?.postMessage(reply);
const shortened = (text: string): string => text.slice(0, MAX_TEXT_LENGTH).toWellFormed();

function log(level: PluginLogLevel, text: string): void {
  if (++logs <= MAX_LOGS_PER_CALL) send({ level, text: shortened(text) });
}

async function freeInstances(): Promise<void> {
  loaded = undefined;
  if (usedBytes < MAX_GARBAGE_BYTES) return;
  usedBytes = 0;
  const session = new Session();
  session.connect();
  await session.post("HeapProfiler.collectGarbage");
  session.disconnect();
}

async function run({ load, name, input, checksCode }: WasmCall): Promise<Uint8Array> {
  logs = 0;
  if (load) {
    await freeInstances();
    loaded = loadModule(load.module, load.config, log);
    // An instance whose start fails has an unknown size.
    loaded.catch(() => (usedBytes += MAX_GARBAGE_BYTES));
  }
  // A load error is reported by each call.
  const plugin = await (loaded as Promise<LoadedModule>);
  try {
    return plugin.call(name, input, checksCode);
  } finally {
    usedBytes += plugin.memoryBytes();
  }
}

parentPort?.on("message", (call: WasmCall) => {
  run(call).then(
    (output) => send({ output }),
    (error: unknown) => send({ error: shortened(messageOf(error)) }),
  );
});
