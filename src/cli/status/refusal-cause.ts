/** Why `stadion allocate` got no server. */

import { type ErrorInfo, isTooFar, type Reason } from "#api/allocation/error-info.ts";
import type { GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import { CANNOT_SAVE } from "#api/meta/store-failure.ts";
import { describeStoreFailure } from "#diagnosis/allocations/decide-store-failure.ts";
import { causeOfRefused, ONLY_JOINS, withRefused } from "#diagnosis/allocations/refused-request.ts";
import { listObjects } from "#diagnosis/allocations/snapshot.ts";
import { runChecks } from "#diagnosis/checks.ts";
import { diagnoseCheckingUndos } from "#diagnosis/diagnose.ts";
import { sourceOf } from "#diagnosis/source.ts";
import type { Connection } from "#local/connection.ts";
import { reasonLines } from "#operations/allocation-failure.ts";
import type { Cause } from "#rules/allocation/allocation-status.ts";
import { type RequestKind, targetOf } from "#rules/allocation/recent-requests.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import type { Session } from "../session.ts";
import { causeLines } from "./print-allocations.ts";

interface Refusal {
  readonly namespace: string;
  readonly spec: GameServerAllocationSpec;
  /** Absent from older clusters. */
  readonly info: ErrorInfo | undefined;
}

/** The reasons whose cause is in the state of the cluster. */
const OUTCOMES: Partial<Record<Reason, RequestKind["outcome"]>> = {
  NO_SERVER: "NoServer",
  CONTENTION: "Overloaded",
  OVERLOADED: "Overloaded",
  UNAVAILABLE: "Failed",
};

/** Set if the cluster's store cannot write. That takes the place of any other cause. */
export function storeFailureLine(info: ErrorInfo | undefined): string | undefined {
  const message = info?.metadata?.message;
  return message?.startsWith(CANNOT_SAVE) ? describeStoreFailure(message) : undefined;
}

/** Empty if the user may only allocate, or if the cause is not known. */
export async function explainRefusal(session: Session, connection: Connection, refusal: Refusal): Promise<string[]> {
  const { spec, info } = refusal;
  const isMultiCluster = spec.multiClusterSetting?.enabled;
  const outcome = info && isTooFar(info) ? "TooFar" : OUTCOMES[info?.reason ?? "NO_SERVER"];
  if (!outcome || (outcome === "Failed" && !isMultiCluster)) return reasonLines(info);
  // Only the allocator knows what happened in other clusters.
  return [...(isMultiCluster ? reasonLines(info) : []), ...(await localCause(session, connection, refusal, outcome))];
}

async function localCause(
  session: Session,
  connection: Connection,
  { namespace, spec }: Refusal,
  outcome: RequestKind["outcome"],
): Promise<string[]> {
  const { fleet, selectors } = targetOf(spec);
  if (outcome === "NoServer" && selectors.length === 0) return [`Cause: ${ONLY_JOINS}`];
  const scope = { namespaces: [namespace], fleet: selectors.length === 1 ? fleet : undefined };
  const objects = await listObjects(connection.client, scope).catch(() => {});
  if (!objects) return [];
  const now = clock.now();
  const source = sourceOf(session, connection);
  const { allocations } = await diagnoseCheckingUndos(source, objects, await runChecks(source, objects), {
    now,
    requests: withRefused({ namespace, outcome, now }, spec),
  });
  const cause = causeOfRefused(allocations);
  // The error already says that.
  if (!cause || cause.reason === "RequestsFail") return [];
  const canWait = objects.autoscalers.some((each) => cause.fleets.includes(`${namespace}/${each.spec.fleetName}`));
  return [...causeLines("Cause", cause, session.commandPrefix), ...(canWait ? waitHint(cause, spec) : [])];
}

const waitHint = ({ reason }: Cause, { waitSeconds }: GameServerAllocationSpec): string[] =>
  reason === "EmptyBuffer" && !waitSeconds ? ["Add --wait 30s to wait for a server."] : [];
