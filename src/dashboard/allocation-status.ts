/** Whether players are getting matches, from the dashboard's copy of the cluster. */

import { decideAllocationStatus } from "#operations/allocation-status/decide-allocation-status.ts";
import { snapshotOf } from "#operations/allocation-status/snapshot.ts";
import type { AllocationStatus } from "#rules/allocation/allocation-status.ts";
import type { Answer } from "./protocol.ts";
import { paginate, shorten } from "./summaries.ts";
import type { ViewContext } from "./view-query.ts";

const MAX_CAUSES = 4;
const MAX_FLEETS = 8;

export function allocationStatusOf({ cache, query: { namespace }, isLocal, now }: ViewContext): AllocationStatus {
  const objects = {
    nodes: cache.nodes.in(""),
    fleets: cache.fleets.in(namespace),
    sets: cache.sets.in(namespace),
    autoscalers: cache.autoscalers.in(namespace),
    servers: cache.servers.in(namespace),
    policies: cache.policies.in(namespace),
    healthReports: cache.healthReports.in(namespace),
    demands: cache.demands.informer.synced ? cache.demands.in("") : undefined,
  };
  const snapshot = snapshotOf(objects, isLocal, now);
  const requests = snapshot.requests?.filter((each) => !namespace || each.namespace === namespace);
  return decideAllocationStatus({ ...snapshot, requests });
}

/** With `fleetKey`, only what concerns that fleet is listed. */
export function answerOf({ state, summary, causes, fleets }: AllocationStatus, fleetKey?: string): Answer {
  const rows = fleets
    .map((row) => ({ ...row, uid: `${row.namespace}/${row.name}` }))
    .filter((row) => row.cause || row.served + row.refused + row.waiting + row.noRoom > 0)
    .filter(({ uid }) => !fleetKey || uid === fleetKey);
  const shown = causes
    .filter((cause) => !fleetKey || cause.fleets.includes(fleetKey))
    .map(({ fleets, message, ...cause }) => ({
      ...cause,
      message: shorten(message),
      affectsFleets: fleets.length > 0,
    }));
  return { state, summary, causes: paginate(shown, 1, MAX_CAUSES), fleets: paginate(rows, 1, MAX_FLEETS) };
}
