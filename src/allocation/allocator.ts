/** The allocation function that every entry point calls, and the steps it is composed of. */
import type { FeatureGates } from "#api/agones/feature-gates.ts";
import { convertSelectors, defaultAllocation } from "#api/allocation/defaults.ts";
import { type GameServerAllocation, GROUP } from "#api/allocation/gameserverallocation.ts";
import { allocationResponse } from "#api/allocation/response.ts";
import { validateAllocation } from "#api/allocation/validate.ts";
import { invalidObject } from "#api/meta/status.ts";
import type { Clock } from "#runtime/clock.ts";
import { nothingAllocated, SHUTTING_DOWN, toAllocationError } from "./allocation-error.ts";
import type { AllocationEngine } from "./write/engine.ts";

export interface CallOptions {
  /** Selects a server without allocating it. */
  readonly dryRun?: boolean;
  /** Aborts when the caller leaves. */
  readonly signal: AbortSignal;
  /** How much longer the caller waits, if that is known. */
  readonly timeoutMs?: number | undefined;
  /** The request occupies a seat of API Priority and Fairness until it ends. */
  readonly holdsSeat?: boolean;
  /** If no server matches, the caller counts as waiting, and so must not be reported as refused too. */
  readonly willReturn?: boolean;
  /** The namespaces that policies may send the request to. Absent if the caller has no limit. */
  readonly namespaces?: readonly string[] | undefined;
}

/** Allocates in `metadata.namespace` and returns the request with its status. Rejects with `AllocationError`. */
export type Allocate = (allocation: GameServerAllocation, options: CallOptions) => Promise<GameServerAllocation>;

/** Defaults and validates each request, so that `next` sees only valid ones that use `selectors`. */
export function validating(next: Allocate, gates: FeatureGates): Allocate {
  return async (allocation, options) => {
    try {
      const defaulted = defaultAllocation(allocation, gates);
      const errors = validateAllocation(defaulted, gates);
      if (errors.length > 0) throw invalidObject(GROUP, "GameServerAllocation", allocation.metadata.name ?? "", errors);
      return await next(convertSelectors(defaulted), options);
    } catch (error) {
      throw options.dryRun ? nothingAllocated(error) : toAllocationError(error);
    }
  };
}

/** Returns a function that gives the caller's remaining time, for passing a request on later. */
export function remainingTime({ timeoutMs }: CallOptions, clock: Clock): () => number | undefined {
  const start = clock.monotonic();
  return () => (timeoutMs === undefined ? undefined : Math.max(0, timeoutMs - (clock.monotonic() - start)));
}

export function fromEngine(engine: Pick<AllocationEngine, "allocate">, gates: FeatureGates): Allocate {
  return async (allocation, options) =>
    allocationResponse(
      allocation,
      await engine.allocate(allocation.metadata.namespace ?? "", allocation, options),
      gates,
    );
}

/** Fails waiting requests as unavailable once `stopping` aborts, so that their callers can try another replica. */
export function endWaitsOn(stopping: AbortSignal, next: Allocate): Allocate {
  const stopped = new AbortController();
  if (stopping.aborted) stopped.abort(SHUTTING_DOWN);
  else stopping.addEventListener("abort", () => stopped.abort(SHUTTING_DOWN), { once: true });
  return (allocation, options) =>
    next(
      allocation,
      allocation.spec?.waitSeconds
        ? { ...options, signal: AbortSignal.any([options.signal, stopped.signal]) }
        : options,
    );
}
