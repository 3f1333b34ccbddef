import { ExtismHost, PluginError, type PluginLogLevel } from "./extism-host.ts";
import { ModuleExit, WASI_MODULE, wasiImports } from "./wasi.ts";

/** A loaded module. It keeps its memory and its variables between calls. */
export interface LoadedModule {
  /** Throws `PluginError`, with `checksCode` also for a return code other than 0. Traps propagate. */
  call(name: string, input: Uint8Array, checksCode?: boolean): Uint8Array;
  /** The size of its own memory and the host's. */
  memoryBytes(): number;
}

/** A `WebAssembly.Module`. Threads share its code. */
export interface CompiledModule {
  readonly [Symbol.toStringTag]: "WebAssembly.Module";
}

/** The parts of the WebAssembly API in use, which Node's type definitions lack. */
interface WasmRuntime {
  readonly Memory: new (limits: { readonly initial: number }) => { readonly buffer: ArrayBuffer };
  readonly Module: { imports(module: CompiledModule): readonly { readonly module: string; readonly name: string }[] };
  compile(bytes: Uint8Array<ArrayBuffer>): Promise<CompiledModule>;
  instantiate(
    module: CompiledModule,
    imports: object,
  ): Promise<{ readonly exports: Readonly<Record<string, unknown>> }>;
}

const runtime = (globalThis as unknown as { readonly WebAssembly: WasmRuntime }).WebAssembly;

/** Compiles in the background. */
export const compileModule = (bytes: Uint8Array<ArrayBuffer>): Promise<CompiledModule> => runtime.compile(bytes);

/** What an export returns. As in Agones, a module that exits with 0 has succeeded. */
function codeOf(run: () => unknown): unknown {
  try {
    return run();
  } catch (error) {
    if (error instanceof ModuleExit && error.exitCode === 0) return 0;
    throw error;
  }
}

/** Loads an Extism plug-in. `WebAssembly` errors propagate. */
export async function loadModule(
  source: Uint8Array<ArrayBuffer> | CompiledModule,
  config: Readonly<Record<string, string>>,
  log: (level: PluginLogLevel, text: string) => void,
): Promise<LoadedModule> {
  const host = new ExtismHost(config, log);
  const module = source instanceof Uint8Array ? await compileModule(source) : source;
  let memory: unknown;
  const wasi = wasiImports(
    runtime.Module.imports(module).flatMap((each) => (each.module === WASI_MODULE ? each.name : [])),
    () => {
      if (memory instanceof runtime.Memory) return memory.buffer;
      throw new PluginError("the module exports no memory");
    },
  );
  const { exports } = await runtime.instantiate(module, { "extism:host/env": host.imports, [WASI_MODULE]: wasi });
  memory = exports.memory;
  const initialize = exports._initialize ?? exports.__wasm_call_ctors;
  if (typeof initialize === "function") initialize();
  // Haskell modules also need their runtime started, here without arguments.
  if (typeof exports.hs_init === "function") exports.hs_init(0, 0);
  return {
    memoryBytes: () => host.memoryBytes + (memory instanceof runtime.Memory ? memory.buffer.byteLength : 0),
    call: (name, input, checksCode) => {
      const run = exports[name];
      if (typeof run !== "function") throw new PluginError(`unknown function: ${name}`);
      return host.call(() => {
        const code = codeOf(() => run());
        if (checksCode && code) throw new PluginError(`the function returned the code ${code}`);
      }, input);
    },
  };
}
