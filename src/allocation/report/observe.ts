/** Counts each request by its outcome, for metrics and for `stadion status`. */
import { FLEET_LABEL } from "#api/agones/constants.ts";
import { type ErrorInfo, isTooFar } from "#api/allocation/error-info.ts";
import type { GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import { type RequestKind, targetOf } from "#rules/allocation/recent-requests.ts";
import { LOCAL_SOURCE } from "#rules/allocation/response.ts";
import type { Runnable } from "#runtime/runnable.ts";
import { type Call, hasLeft } from "../call.ts";
import { isOverload, SHUTTING_DOWN } from "../failure.ts";
import type { Outcome, Step } from "../outcome.ts";
import { TEST_NAMESPACE } from "../protocol/test-allocation.ts";
import type { AllocationMetrics } from "./allocation-metrics.ts";
import { type ReporterOptions, RequestReporter } from "./request-reporter.ts";

const MAX_NAME_LENGTH = 63;
const MAX_MESSAGE_LENGTH = 200;

export interface ObserverOptions extends ReporterOptions {
  readonly metrics?: AllocationMetrics | undefined;
  /** Its requests come from other processes, which report them. */
  readonly isProcessor?: boolean | undefined;
}

export class Observer {
  readonly runnables: readonly Runnable[];
  readonly #metrics: AllocationMetrics | undefined;
  readonly #reporter: RequestReporter | undefined;
  #latest: { readonly namespace: string; readonly spec: GameServerAllocationSpec } | undefined;

  constructor(options: ObserverOptions) {
    this.#metrics = options.metrics;
    this.#reporter = options.isProcessor ? undefined : new RequestReporter(options);
    this.runnables = this.#reporter ? [this.#reporter] : [];
  }

  readonly observe: Step = async (request, call, next) => {
    const { namespace = "" } = request.metadata;
    const spec = request.spec ?? {};
    // Alerts read the counts as matches that got or missed a server, which dry runs and confirmations are not.
    if (call.dryRun || spec.confirm) return next(request, call);
    const reporter = namespace === TEST_NAMESPACE ? undefined : this.#reporter;
    if (reporter) this.#latest = { namespace, spec };
    const measure = this.#metrics?.started(spec);
    const outcome = await next(request, call);
    measure?.(outcome);
    const kind = reporter && kindOf(spec, outcome, call);
    if (kind) reporter.count(namespace, kind);
    return outcome;
  };

  /** The request is taken to be like the last one that was read, which belongs to the same burst. */
  readonly refusedUnread = (): void => {
    this.#metrics?.overloaded();
    if (this.#latest) this.#reporter?.count(this.#latest.namespace, refused("Overloaded", this.#latest.spec));
  };
}

function kindOf(spec: GameServerAllocationSpec, outcome: Outcome, call: Call): RequestKind | undefined {
  if (outcome.type === "allocated") {
    const { replayed, metadata, source } = outcome.response.status ?? {};
    const fleet = metadata?.labels?.[FLEET_LABEL]?.slice(0, MAX_NAME_LENGTH);
    const multiCluster = spec.multiClusterSetting?.enabled;
    return replayed ? undefined : { outcome: source === LOCAL_SOURCE ? "Served" : "Forwarded", fleet, multiCluster };
  }
  const { failure } = outcome;
  // Its caller tries another replica.
  if (failure.message === SHUTTING_DOWN.message) return undefined;
  const message = failure.message.slice(0, MAX_MESSAGE_LENGTH);
  if (failure.code === "Invalid") return { outcome: "Failed", message };
  if (isOverload(failure)) return refused("Overloaded", spec);
  if (failure.state || failure.code === "ResourceExhausted") return withoutServer(failure.info, spec);
  if (hasLeft(call) && spec.waitSeconds) return refused("NoServer", spec);
  // Without a wait, a caller leaves only if the queue is too slow for it.
  if (hasLeft(call) && !spec.multiClusterSetting?.enabled) return refused("Overloaded", spec);
  return { ...refused("Failed", spec), message };
}

function withoutServer(info: ErrorInfo, spec: GameServerAllocationSpec): RequestKind {
  if (info.reason === "CONTENTION") return refused("Overloaded", spec);
  if (isTooFar(info)) return refused("TooFar", spec);
  // A world that takes no players, or a mistyped room code, is no sign of a shortage.
  if (info.reason.startsWith("WORLD_")) return refused("NoRoom", spec);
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
