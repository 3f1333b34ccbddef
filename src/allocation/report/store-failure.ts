/** Names a local cluster's failing store in the errors that it causes. A request that retries would only report overload. */
import type { Reason } from "#api/allocation/error-info.ts";
import { CANNOT_SAVE } from "#api/meta/store-failure.ts";
import type { Allocate } from "../outcome.ts";

export interface StoreFailureOptions {
  /** Why the store's last write failed, if it did. */
  readonly storeProblem?: () => string | undefined;
}

/** A fleet also runs out of servers, because it cannot create new ones. */
const SYMPTOMS: readonly Reason[] = ["UNAVAILABLE", "OVERLOADED", "CONTENTION", "NO_SERVER"];

export function namingStoreFailure(allocate: Allocate, { storeProblem }: StoreFailureOptions): Allocate {
  if (!storeProblem) return allocate;
  return async (request, call) => {
    const outcome = await allocate(request, call);
    if (outcome.type === "allocated" || !SYMPTOMS.includes(outcome.failure.info.reason)) return outcome;
    const problem = storeProblem();
    return problem ? { ...outcome, failure: { ...outcome.failure, storeFailure: CANNOT_SAVE + problem } } : outcome;
  };
}
