/** Diagnoses one request that gets no server, for `stadion allocate` and the dashboard's dry run. */
import type { GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import type { AllocationStatus, Cause } from "#rules/allocation/allocation-status.ts";
import { targetOf } from "#rules/allocation/recent-requests.ts";
import type { Requests } from "./decide-requests.ts";

export const ONLY_JOINS = "The request only joins a running match, and none that it selects takes players.";

/** The `requests` option of `diagnose`. Other requests are evidence, but their causes must not come first. */
export function withRefused(
  { namespace, outcome, now }: Pick<Requests, "namespace" | "outcome"> & { readonly now: number },
  spec: GameServerAllocationSpec,
): (others: readonly Requests[] | undefined) => Requests[] {
  const { fleet, selectors } = targetOf(spec);
  const kind = { namespace, fleet, selectors, outcome, multiCluster: spec.multiClusterSetting?.enabled };
  const request = { ...kind, count: 1, latest: 1, isWaiting: false, lastAt: now };
  return (others = []) => [request, ...others.map((each) => ({ ...each, count: 0, latest: 0 }))];
}

/** The request's cause in a diagnosis that was made with `withRefused`. */
export const causeOfRefused = ({ causes }: AllocationStatus): Cause | undefined =>
  causes.find(({ requests }) => requests > 0);
