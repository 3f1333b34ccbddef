/** Words errors for the page. */
import { statusError } from "#api/meta/status.ts";
import { describeApiFailure } from "#kube/api-failure.ts";
import { TransportError } from "#kube/transport/transport.ts";
import { messageOf } from "#runtime/describe-error.ts";

/** The system's error for a stopped local cluster would only name a missing socket file. */
export const explain = (error: unknown): string =>
  (error instanceof TransportError && describeApiFailure(error)) || messageOf(error);

export function explainLostWrite(error: unknown): never {
  if (!(error instanceof TransportError)) throw error;
  throw statusError(
    "ServiceUnavailable",
    `The cluster did not respond (${explain(error)}). Check whether the change took effect before you retry.`,
  );
}
