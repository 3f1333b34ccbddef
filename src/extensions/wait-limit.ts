/** Finds out how many allocations may wait on the aggregated API, for a chart that was rendered without knowing the cluster. */
import { isJsonObject } from "#api/meta/json.ts";
import type { Transport } from "#kube/transport/transport.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Logger } from "#runtime/logger.ts";
import { aborted, type Runnable } from "#runtime/runnable.ts";

const RETRY_MS = 5000;

export interface WaitLimitSettings {
  readonly maxWaitingAllocations: number;
  readonly maxWaitingOutsideGke: number;
}

interface Context {
  readonly transport: Pick<Transport, "exchange">;
  readonly clock: Clock;
  readonly log: Logger;
}

/** Starts at `maxWaitingAllocations`, and never goes below it. Makes no request unless the other setting is higher. */
export function followWaitLimit(
  { maxWaitingAllocations, maxWaitingOutsideGke }: WaitLimitSettings,
  { transport, clock, log }: Context,
): Runnable & { readonly current: () => number } {
  let limit = maxWaitingAllocations;
  return {
    name: "wait limit",
    current: () => limit,
    run: async (signal) => {
      while (!signal.aborted && limit < maxWaitingOutsideGke) {
        try {
          const version = await transport.exchange({ method: "GET", path: "/version", signal });
          if (isJsonObject(version) && String(version.gitVersion).includes("-gke.")) break;
          limit = maxWaitingOutsideGke;
          log.info({ limit }, "adjusted the limit on waiting allocations to the cluster");
        } catch (error) {
          if (!signal.aborted) log.warn({ error }, "cannot determine the limit on waiting allocations; retrying");
          await clock.sleep(RETRY_MS, signal).catch(() => {});
        }
      }
      await aborted(signal);
    },
  };
}
