/** What `stadion allocate` and `start()` tell of an allocation that gave no server. */
import type { ErrorInfo } from "#api/allocation/error-info.ts";
import { fromCauses } from "#api/allocation/error-info.ts";
import { StatusError } from "#api/meta/status.ts";
import type { AllocationFailure } from "./errors.ts";

export const errorInfoIn = (error: unknown): ErrorInfo | undefined =>
  error instanceof StatusError ? fromCauses(error.status) : undefined;

/** Rewords a refused request for people. The API's message begins with the object's kind and name, and a request has no name. */
export function withPlainMessage(error: unknown): unknown {
  if (!(error instanceof StatusError) || error.code !== "Invalid") return error;
  const message = error.message
    .replace(/^GameServerAllocation\S* "" is invalid: (?:\[(.*)\]$)?/s, "$1")
    .replace(/spec\.parameters\[(\w+)\]: Invalid value: (?=must)/g, "launch parameter $1 ");
  return new StatusError({ ...error.status, message });
}

export const failureOf = (info: ErrorInfo | undefined): AllocationFailure => ({
  reason: info?.reason,
  pinnedCluster: info?.reason === "OUTCOME_UNKNOWN" ? info.metadata?.cluster : undefined,
});

/** Empty if the reason is just that there is no server. */
export function reasonLines(info: ErrorInfo | undefined): string[] {
  const { message, cluster } = info?.metadata ?? {};
  if (info?.reason !== "OUTCOME_UNKNOWN") return message ? [`${info?.reason}: ${message}`] : [];
  return [
    ...(message ? [message] : []),
    cluster === undefined
      ? "OUTCOME_UNKNOWN: a server may have been allocated nevertheless"
      : `OUTCOME_UNKNOWN: the key may hold a server in cluster ${cluster}, and cannot move to another; use a new key to allocate elsewhere`,
  ];
}
