/** Counts each request by its outcome, for `stadion status`. The process that took it from the caller does so, once. */
import { FLEET_LABEL } from "#api/agones/constants.ts";
import { type ErrorInfo, isTooFar } from "#api/allocation/error-info.ts";
import type { GameServerAllocation, GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import { type RequestKind, targetOf } from "#api/allocation/recent-requests.ts";
import { errorInfoOf, LOCAL_SOURCE } from "#api/allocation/response.ts";
import type { Runnable } from "#runtime/runnable.ts";
import { hasLeft, isOverload, SHUTTING_DOWN, toAllocationError } from "../allocation-error.ts";
import type { Allocate } from "../allocator.ts";
import { TEST_NAMESPACE } from "../protocol/test-allocation.ts";
import { type ReporterOptions, RequestReporter } from "./request-reporter.ts";

const MAX_NAME_LENGTH = 63;
const MAX_MESSAGE_LENGTH = 200;

interface Allocator {
  readonly allocate: Allocate;
  readonly onOverload?: (() => void) | undefined;
  readonly runnables: readonly Runnable[];
}

export function reportingRequests<T>(next: T & Allocator, options: ReporterOptions): T & Allocator {
  const reporter = new RequestReporter(options);
  let latest: { readonly namespace: string; readonly spec: GameServerAllocationSpec } | undefined;

  const allocate: Allocate = async (request, call) => {
    const { namespace = "" } = request.metadata;
    const spec = request.spec ?? {};
    if (call.dryRun || spec.confirm || namespace === TEST_NAMESPACE) return next.allocate(request, call);
    latest = { namespace, spec };
    let kind: RequestKind | undefined;
    try {
      const response = await next.allocate(request, call);
      kind = kindOfResponse(spec, response);
      return response;
    } catch (error) {
      kind = kindOfError(spec, error, call.signal);
      throw error;
    } finally {
      if (kind) reporter.count(namespace, kind);
    }
  };
  // A request that was refused unread is taken to be like the last one that was read, which belongs to the same burst.
  const onOverload = (): void => {
    next.onOverload?.();
    if (latest) reporter.count(latest.namespace, refused("Overloaded", latest.spec));
  };
  return { ...next, allocate, onOverload, runnables: [...next.runnables, reporter] };
}

function kindOfResponse(spec: GameServerAllocationSpec, { status }: GameServerAllocation): RequestKind | undefined {
  if (status?.state !== "Allocated") return withoutServer(errorInfoOf(status), spec);
  if (status.replayed) return undefined;
  const fleet = status.metadata?.labels?.[FLEET_LABEL]?.slice(0, MAX_NAME_LENGTH);
  const isLocal = status.source === LOCAL_SOURCE;
  return { outcome: isLocal ? "Served" : "Forwarded", fleet, multiCluster: spec.multiClusterSetting?.enabled };
}

function kindOfError(spec: GameServerAllocationSpec, cause: unknown, signal: AbortSignal): RequestKind | undefined {
  const error = toAllocationError(cause);
  // Its caller tries another replica.
  if (error.message === SHUTTING_DOWN.message) return undefined;
  const message = error.message.slice(0, MAX_MESSAGE_LENGTH);
  if (error.code === "Invalid") return { outcome: "Failed", message };
  if (isOverload(error)) return refused("Overloaded", spec);
  if (error.code === "ResourceExhausted") return withoutServer(error.info, spec);
  if (hasLeft(signal) && spec.waitSeconds) return refused("NoServer", spec);
  // Without a wait, a caller leaves only if the queue is too slow for it.
  if (hasLeft(signal) && !spec.multiClusterSetting?.enabled) return refused("Overloaded", spec);
  return { ...refused("Failed", spec), message };
}

function withoutServer(info: ErrorInfo, spec: GameServerAllocationSpec): RequestKind {
  if (info.reason === "CONTENTION") return refused("Overloaded", spec);
  if (isTooFar(info)) return refused("TooFar", spec);
  // A world that takes no players is no sign of a shortage.
  if (info.reason === "WORLD_FULL" || info.reason === "WORLD_UNAVAILABLE") return refused("NoRoom", spec);
  if (info.reason !== "UNKNOWN_REGION") return refused("NoServer", spec);
  return { ...refused("Failed", spec), message: (info.metadata?.message ?? info.reason).slice(0, MAX_MESSAGE_LENGTH) };
}

/** Only the selectors of a request that found no server are kept. They are known to be valid. */
function refused(outcome: RequestKind["outcome"], spec: GameServerAllocationSpec): RequestKind {
  const { fleet, selectors } = targetOf(spec);
  const kind = { fleet: fleet?.slice(0, MAX_NAME_LENGTH), multiCluster: spec.multiClusterSetting?.enabled };
  if (outcome !== "NoServer") return { ...kind, outcome };
  return selectors.length > 0 ? { ...kind, outcome, selectors } : { ...kind, outcome: "NoRoom" };
}
