/** Runs a request's Wasm plugin on one version of a server. */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { DEFAULT_WASM_CACHE_SIZE, MAX_PLUGIN_OUTPUT_BYTES, PLUGIN_TIMEOUT_MS } from "#api/allocation/limits.ts";
import { DEFAULT_WASM_FUNCTION, type WasmAction } from "#api/allocation/wasm.ts";
import { PluginError } from "#plugins/extism-host.ts";
import { MAX_DOWNLOADS, ModuleCache, TooManyDownloads } from "#plugins/module-cache.ts";
import type { ResolveService } from "#plugins/policy-server.ts";
import { ThreadPool } from "#plugins/thread-pool.ts";
import { type PluginRules, pluginInput, readPluginResult } from "#rules/allocation/plugin-exchange.ts";
import type { PluginChanges } from "#rules/match/plugin-changes.ts";
import type { Clock } from "#runtime/clock.ts";
import { TIMED_OUT } from "#runtime/deadline.ts";
import { messageOf } from "#runtime/describe-error.ts";
import { type Logger, silentLogger } from "#runtime/logger.ts";
import { aborted } from "#runtime/runnable.ts";
import { keyOf } from "../admit/job.ts";
import { overloaded, pluginFailed, Refusal, statusFailure } from "../failure.ts";
import type { Plugin, Ticket } from "../select/ticket.ts";

/** Resolves with the plugin's output. */
export type CallPlugin = (plugin: Plugin, input: string, signal: AbortSignal) => Promise<string>;

export interface WasmHostOptions {
  /** How many compiled modules are kept. */
  readonly wasmCacheSize?: number | undefined;
  readonly resolveService?: ResolveService | undefined;
  readonly clock: Clock;
  readonly log?: Logger;
}

/** The message must fit in gRPC's trailers. */
const MAX_MESSAGE_LENGTH = 500;

export const pluginOf = (action: WasmAction): Plugin => ({
  id: keyOf([action.from?.url?.url, action.from?.url?.service, action.hash, action.function]),
  action,
});

/** Each call gets a new instance, so that nothing passes from one caller to the next. */
export function wasmHost(options: WasmHostOptions): CallPlugin {
  const { wasmCacheSize = DEFAULT_WASM_CACHE_SIZE, resolveService, clock, log = silentLogger } = options;
  const modules = new ModuleCache(wasmCacheSize, clock, resolveService);
  const threads = new ThreadPool(clock, log);
  return async ({ id, action }, input, signal) => {
    const { from, hash, config, function: name = DEFAULT_WASM_FUNCTION } = action;
    const load = { module: await modules.get({ url: from?.url ?? {}, hash }), config: config ?? {} };
    const call = { load, name, input: new TextEncoder().encode(input), checksCode: true };
    const output = await threads.call(id, call, PLUGIN_TIMEOUT_MS, signal);
    if (output.byteLength > MAX_PLUGIN_OUTPUT_BYTES)
      throw new PluginError(`the function returned more than ${MAX_PLUGIN_OUTPUT_BYTES} bytes`);
    return new TextDecoder().decode(output);
  };
}

/** `server` has the request's other changes. Rejects with a `Refusal`, or with the reason of the call's signal. */
export async function runPlugin(
  { call, startBy }: Ticket,
  plugin: Plugin,
  server: GameServer,
  options: PluginRules & { readonly callPlugin: CallPlugin },
): Promise<PluginChanges> {
  try {
    const output = await startBy.run(call.signal, (signal) =>
      Promise.race([
        options.callPlugin(plugin, pluginInput(server), signal),
        aborted(signal).then(() => Promise.reject(signal.reason)),
      ]),
    );
    return readPluginResult(server, output, options);
  } catch (error) {
    call.signal.throwIfAborted();
    if (error === TIMED_OUT)
      throw new Refusal(statusFailure("Timeout", "the Wasm plugin did not finish within the request's time"));
    if (error instanceof TooManyDownloads)
      throw new Refusal(overloaded(`Wasm modules are being downloaded: the limit is ${MAX_DOWNLOADS}`));
    throw new Refusal(pluginFailed(messageOf(error).slice(0, MAX_MESSAGE_LENGTH).toWellFormed()));
  }
}
