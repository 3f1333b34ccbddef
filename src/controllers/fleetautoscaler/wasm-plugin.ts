import type { WasmPolicy } from "#api/autoscaling/policy.ts";
import { stringifyJson } from "#api/meta/json.ts";
import { downloadModule } from "#plugins/download-module.ts";
import { PolicyServer, type ResolveService } from "#plugins/policy-server.ts";
import { WasmThread } from "#plugins/wasm-thread.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Logger } from "#runtime/logger.ts";
import type { Reviewer } from "./evaluate.ts";
import { readResponse } from "./webhook.ts";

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
  let thread: WasmThread | undefined;

  return {
    review: async (review, signal) => {
      module ??= await downloadModule(server, policy, signal);
      const isNew = !thread || thread.hasEnded;
      if (!thread || isNew) thread = new WasmThread(clock, log);
      const call = {
        ...(isNew && { load: { module, config: policy.config ?? {} } }),
        name: policy.function || "scale",
        input: new TextEncoder().encode(stringifyJson(review)),
      };
      return readResponse(await thread.call(call, CALL_TIMEOUT_MS, signal));
    },
    close: () => {
      server.close();
      thread?.end();
    },
  };
}
