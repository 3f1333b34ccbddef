/** How a request ends, in this process, through the processor and across clusters. */
import { type ErrorInfo, isRetryable, outcomeUnknown } from "#api/allocation/error-info.ts";
import type { GameServerAllocation } from "#api/allocation/gameserverallocation.ts";
import { StatusError } from "#api/meta/status.ts";
import type { Call } from "./call.ts";
import { type Failure, failureOf, RETRY_AFTER_SECONDS, Refusal } from "./failure.ts";

/** `refused`: the request certainly took no server. `unknown`: it may have taken one. */
export interface Failed {
  readonly type: "refused" | "unknown";
  readonly failure: Failure;
}

export type Outcome<Response = GameServerAllocation> =
  { readonly type: "allocated"; readonly response: Response } | Failed;

/** Allocates in `metadata.namespace`. Never rejects. */
export type Allocate = (request: GameServerAllocation, call: Call) => Promise<Outcome>;

/** Ends the request itself, or passes it to `next`. It may throw a `Refusal` or `StatusError` to refuse. */
export type Step = (request: GameServerAllocation, call: Call, next: Allocate) => Promise<Outcome>;

export const allocated = <Response>(response: Response): Outcome<Response> => ({ type: "allocated", response });
export const refused = (failure: Failure): Failed => ({ type: "refused", failure });
export const failed = (failure: Failure, isUnknown: boolean): Failed => ({
  type: isUnknown ? "unknown" : "refused",
  failure,
});

/** Any error that is not a deliberate refusal could have come after a write. */
export const outcomeOfError = (error: unknown): Failed =>
  failed(failureOf(error), !(error instanceof Refusal || error instanceof StatusError));

/** Gives a request the error for which it was cancelled. Only its outcome knows whether the cancellation came in time. */
export const cancelled = ({ type, failure: { clusters, pinnedCluster } }: Failed, reason: unknown): Failed => ({
  type,
  failure: { ...failureOf(reason), clusters, pinnedCluster },
});

/** What the caller is told. That a server may have been allocated matters more than why the caller did not get one. */
export function reportedInfo({ type, failure }: Failed): ErrorInfo {
  const info = type === "unknown" ? outcomeUnknown(failure.pinnedCluster) : failure.info;
  return failure.storeFailure ? { ...info, metadata: { ...info.metadata, message: failure.storeFailure } } : info;
}

/** The reverse, for what another process reported. Without a reason, `guess` stands. */
export function withReportedInfo(guess: Failed, info: ErrorInfo | undefined): Failed {
  if (!info) return guess;
  return info.reason === "OUTCOME_UNKNOWN" ? { ...guess, type: "unknown" } : refused({ ...guess.failure, info });
}

/** Undefined unless a repeat is safe and can succeed. */
export const retryAfterSeconds = (outcome: Failed): number | undefined =>
  isRetryable(reportedInfo(outcome))
    ? (outcome.failure.status?.details?.retryAfterSeconds ?? RETRY_AFTER_SECONDS)
    : undefined;

/** Runs the steps in order, and then `last`. Once a later step may have taken a server, no earlier one can refuse. */
export function chain(steps: readonly Step[], last: Allocate): Allocate {
  const link =
    (next: Allocate, step: Step): Allocate =>
    async (request, call) => {
      let isInDoubt = false;
      const watched: Allocate = async (request, call) => {
        const outcome = await next(request, call);
        const mayHaveTaken =
          outcome.type === "allocated" ? !outcome.response.status?.ended : outcome.type === "unknown";
        isInDoubt ||= mayHaveTaken && !call.dryRun;
        return outcome;
      };
      const outcome = await step(request, call, watched).catch(outcomeOfError);
      if (outcome.type === "allocated") return outcome;
      // Dry runs and confirmations never take a server.
      return failed(
        outcome.failure,
        (isInDoubt || outcome.type === "unknown") && !call.dryRun && !request.spec?.confirm,
      );
    };
  return steps.reduceRight(link, last);
}
