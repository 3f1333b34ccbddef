/** Finds out how many allocations may wait on the aggregated API, for a chart that was rendered without knowing the cluster. */
import { TEST_NAMESPACE } from "#allocation/protocol/test-allocation.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { GROUP } from "#api/allocation/gameserverallocation.ts";
import { isJsonObject } from "#api/meta/json.ts";
import { StatusError } from "#api/meta/status.ts";
import { pathOf } from "#kube/resource.ts";
import type { Transport, TransportRequest } from "#kube/transport/transport.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Logger } from "#runtime/logger.ts";
import { aborted, type Runnable } from "#runtime/runnable.ts";

const RETRY_MS = 5000;
const RECHECK_MS = 60_000;

/** No FlowSchema for resources matches this request, so it gets the level of an ordinary service account. */
const VERSION: TransportRequest = { method: "GET", path: "/version" };
const OWN_REQUEST: TransportRequest = { method: "GET", path: pathOf(GAMESERVERS, TEST_NAMESPACE, "none") };
const ALLOCATION: TransportRequest = {
  method: "POST",
  path: `/apis/${GROUP}/v1/namespaces/${TEST_NAMESPACE}/gameserverallocations`,
  query: { dryRun: "All" },
  body: {},
};

export interface WaitLimitSettings {
  readonly maxWaitingAllocations: number;
  readonly maxWaitingOutsideGke: number;
  readonly maxWaitingWithPriorityLevel: number;
}

interface Context {
  readonly transport: Pick<Transport, "exchange">;
  readonly clock: Clock;
  readonly log: Logger;
}

/** Starts at `maxWaitingAllocations`, and never goes below it. Makes no request unless another setting is higher. */
export function followWaitLimit(
  settings: WaitLimitSettings,
  { transport, clock, log }: Context,
): Runnable & { readonly current: () => number } {
  const least = settings.maxWaitingAllocations;
  const outsideGke = Math.max(least, settings.maxWaitingOutsideGke);
  const withLevel = Math.max(outsideGke, settings.maxWaitingWithPriorityLevel);
  let limit = least;

  const detect = async (signal: AbortSignal): Promise<number> => {
    if (withLevel === least) return least;
    const version = await transport.exchange({ ...VERSION, signal });
    if (isJsonObject(version) && String(version.gitVersion).includes("-gke.")) return least;
    if (withLevel === outsideGke) return outsideGke;
    const [level, ...others] = await Promise.all(
      [ALLOCATION, VERSION, OWN_REQUEST].map((request) => levelOf(transport, { ...request, signal })),
    );
    return level === undefined || others.includes(level) ? outsideGke : withLevel;
  };

  return {
    name: "wait limit",
    current: () => limit,
    run: async (signal) => {
      while (!signal.aborted) {
        try {
          const found = await detect(signal);
          if (found !== limit) log.info({ limit: found }, "adjusted the limit on waiting allocations to the cluster");
          limit = found;
          // A priority level can be pruned at any time. A chart that adds one also restarts this program.
          await (limit > outsideGke ? clock.sleep(RECHECK_MS, signal) : aborted(signal));
        } catch (error) {
          if (!signal.aborted) log.warn({ error }, "cannot determine the limit on waiting allocations; retrying");
          await clock.sleep(RETRY_MS, signal).catch(() => {});
        }
      }
    },
  };
}

/**
 * The UID of the request's priority level, which the API server also reports for a request that it refuses. Reading the FlowSchemas
 * instead would need a permission that not every installer may grant.
 */
async function levelOf(transport: Context["transport"], request: TransportRequest): Promise<string | undefined> {
  let level: string | undefined;
  const onHeaders: TransportRequest["onHeaders"] = (headers) => {
    level = headers["x-kubernetes-pf-prioritylevel-uid"]?.toString();
  };
  await transport.exchange({ ...request, onHeaders }).catch((error: unknown) => {
    const isExpected = error instanceof StatusError && [403, 404].includes(error.status.code);
    if (level === undefined && !isExpected) throw error;
  });
  return level;
}
