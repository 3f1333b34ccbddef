/** What to say about a local cluster whose store cannot write. */
import { CANNOT_SAVE } from "#api/meta/store-failure.ts";
import type { AllocationStatus, Cause } from "#rules/allocation/allocation-status.ts";
import type { Finding } from "./decide-fleet-cause.ts";
import type { Requests } from "./decide-requests.ts";

const ADVICE =
  "Free some space on the data folder's disk, or repair it. Running matches go on, and the cluster recovers without a restart.";

/** For commands and pages that show no status. */
export const describeStoreFailure = (failure: string): string => `${failure}. No match can start. ${ADVICE}`;

/** A failure that lasts overrides the headline, because the counts of calls are kept in that store. */
export function withStoreFailure(status: AllocationStatus, failure: string | undefined): AllocationStatus {
  if (failure === undefined) return status;
  const cause: Cause = {
    reason: "StoreFailing",
    message: `${failure.replace(CANNOT_SAVE, "")}. The states and counts shown may be out of date.`,
    advice: ADVICE,
    fleets: status.fleets.map(({ namespace, name }) => `${namespace}/${name}`),
    requests: 0,
    ongoing: true,
  };
  return {
    ...status,
    state: "Refusing",
    summary: "Players are not getting matches: the cluster cannot save changes to its data folder.",
    causes: [cause, ...status.causes.filter(({ reason }) => reason !== cause.reason)],
    fleets: status.fleets.map((row) => ({ ...row, cause: cause.reason })),
  };
}

/** For requests that met such a failure. They are reported only once it is over. */
export function pastStoreFailure({ message }: Requests): Finding | undefined {
  if (!message?.startsWith(CANNOT_SAVE)) return undefined;
  return {
    reason: "StoreFailing",
    subject: "",
    message: `Requests failed while the cluster could not save changes: ${message.slice(CANNOT_SAVE.length)}.`,
    advice: "It can save again. Keep some space free on the data folder's disk",
  };
}
