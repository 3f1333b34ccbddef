/** Words errors for the page. */

import { isForbidden, isRejected, StatusError, statusError } from "#api/meta/status.ts";
import { plainMessageOf } from "#kube/api-failure.ts";
import { TransportError } from "#kube/transport/transport.ts";
import { errorInfoIn } from "#operations/allocation-failure.ts";

export const explain: (error: unknown) => string = plainMessageOf;

/** Says whether a write that failed has changed nothing, or may have taken effect. */
export function explainFailedWrite(error: unknown): never {
  if (isForbidden(error))
    throw statusError(
      "Forbidden",
      `The cluster does not allow you to do this. Nothing was changed. (${error.message})`,
    );
  if (!mayHaveWorked(error)) throw error;
  throw statusError(
    "ServiceUnavailable",
    `The cluster did not confirm this, so the result is unknown. Check it before you try again. (${explain(error)})`,
  );
}

function mayHaveWorked(error: unknown): boolean {
  const reason = errorInfoIn(error)?.reason;
  if (error instanceof StatusError) return reason ? reason === "OUTCOME_UNKNOWN" : !isRejected(error);
  return error instanceof TransportError || (error instanceof DOMException && error.name === "TimeoutError");
}
