/** Calls the allocation path as a listener does, and turns failures into errors that a test can match. */
import { arrivingNow, type Call, type Caller, newCall } from "#allocation/call.ts";
import type { AllocationEngine } from "#allocation/engine.ts";
import type { Failure } from "#allocation/failure.ts";
import { type Allocate, type Failed, reportedInfo, retryAfterSeconds } from "#allocation/outcome.ts";
import { unallocatedStatus } from "#allocation/protocol/rpc-failure.ts";
import type { ErrorInfo } from "#api/allocation/error-info.ts";
import type { GameServerAllocation, SelectorExplanation } from "#api/allocation/gameserverallocation.ts";
import type { AllocationResult } from "#rules/allocation/response.ts";
import type { Clock } from "#runtime/clock.ts";

export interface CallOptions extends Caller {
  readonly signal?: AbortSignal;
  readonly timeoutMs?: number | undefined;
  readonly dryRun?: boolean;
  readonly willReturn?: boolean;
}

export function callFor(request: GameServerAllocation, clock: Clock, options: CallOptions = {}): Call {
  const { signal = new AbortController().signal, timeoutMs, dryRun, willReturn, ...caller } = options;
  return { ...newCall(request, { timing: arrivingNow(clock, timeoutMs), signal, dryRun, caller }, clock), willReturn };
}

/** A failed outcome, as an error. */
export class CallError extends Error {
  readonly outcome: Failed;
  readonly code: Failure["code"];
  readonly info: ErrorInfo;
  readonly status: Failure["status"];
  readonly routing: Pick<Failure, "clusters" | "pinnedCluster">;
  readonly outcomeUnknown: boolean;
  readonly reported: ErrorInfo;
  readonly retryAfterSeconds: number | undefined;

  constructor(outcome: Failed) {
    const { code, message, info, status, cause, clusters, pinnedCluster } = outcome.failure;
    super(message, { cause });
    this.outcome = outcome;
    this.code = code;
    this.info = info;
    this.status = status;
    this.routing = { ...(clusters && { clusters }), ...(pinnedCluster !== undefined && { pinnedCluster }) };
    this.outcomeUnknown = outcome.type === "unknown";
    this.reported = reportedInfo(outcome);
    this.retryAfterSeconds = retryAfterSeconds(outcome);
  }
}

export type Send = (request: GameServerAllocation, options?: CallOptions) => Promise<GameServerAllocation>;

/** As on the aggregated API, "no server" in this cluster is a response. Other failures reject with `CallError`. */
export const sender =
  (allocate: Allocate, clock: Clock): Send =>
  async (request, options) => {
    const outcome = await allocate(request, callFor(request, clock, options));
    if (outcome.type === "allocated") return outcome.response;
    if (!outcome.failure.state) throw new CallError(outcome);
    return { ...request, status: { ...unallocatedStatus(outcome), errorInfo: reportedInfo(outcome) } };
  };

export type EngineResult = AllocationResult & { readonly explanation?: readonly SelectorExplanation[] };

export interface TestEngine {
  readonly engine: AllocationEngine;
  /** Rejects with `CallError`, unless the failure is that there is no server. */
  allocate(namespace: string, request: GameServerAllocation, options?: CallOptions): Promise<EngineResult>;
}

export const testEngine = (engine: AllocationEngine, clock: Clock): TestEngine => ({
  engine,
  allocate: async (namespace, request, options) => {
    const outcome = await engine.take({ ...request, metadata: { namespace } }, callFor(request, clock, options));
    if (outcome.type === "allocated") return outcome.response;
    const { state, info, explanation } = outcome.failure;
    if (!state) throw new CallError(outcome);
    const isImplied = !info.metadata && (info.reason === "NO_SERVER" || info.reason === "CONTENTION");
    return { state, ...(!isImplied && { errorInfo: info }), ...(explanation && { explanation }) };
  },
});
