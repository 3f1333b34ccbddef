/** Whether players are getting matches, from the dashboard's copy of the cluster. */

import type { Fleet } from "#api/agones/fleet/fleet.ts";
import { type KubeObject, objectKey } from "#api/meta/object.ts";
import { decideAllocationStatus } from "#diagnosis/allocations/decide-allocation-status.ts";
import { matchesAny, type Requests } from "#diagnosis/allocations/decide-requests.ts";
import { withStoreFailure } from "#diagnosis/allocations/decide-store-failure.ts";
import { snapshotOf } from "#diagnosis/allocations/snapshot.ts";
import { type AllocationStatus, explainsState } from "#rules/allocation/allocation-status.ts";
import { forNewServer, newServer } from "#rules/allocation/new-server.ts";
import { fleetKey } from "#rules/fleet/children.ts";
import type { Answer } from "./protocol.ts";
import type { Source } from "./source.ts";
import { paginate, shorten } from "./summaries.ts";
import type { ViewContext } from "./view-query.ts";

const MAX_CAUSES = 4;
const MAX_FLEETS = 8;

/** With `fleet`, the status is that of a cluster in which it is the only one. */
export function allocationStatusOf(context: ViewContext, fleet?: Fleet): AllocationStatus {
  const { cache, query, isLocal, now } = context;
  const { namespace } = query;
  const own = <T extends KubeObject>(source: Source<T>): readonly T[] =>
    source.in(namespace).filter((each) => !fleet || fleetKey(each) === objectKey(fleet));
  const objects = {
    nodes: cache.nodes.in(""),
    fleets: fleet ? [fleet] : cache.fleets.in(namespace),
    autoscalers: cache.autoscalers.in(namespace),
    policies: cache.policies.in(namespace),
    healthReports: cache.healthReports.in(namespace),
    sets: own(cache.sets),
    servers: own(cache.servers),
    records: own(cache.records),
    demands: cache.demands.informer.synced ? cache.demands.in("") : undefined,
  };
  const snapshot = snapshotOf(objects, isLocal, now);
  const requests = snapshot.requests?.filter(
    (each) => (!namespace || each.namespace === namespace) && (!fleet || isFor(each, fleet)),
  );
  return withStoreFailure(decideAllocationStatus({ ...snapshot, requests }), context.storeFailure);
}

const isFor = ({ fleet: named, selectors = [] }: Requests, fleet: Fleet): boolean =>
  named === fleet.metadata.name || matchesAny(selectors.map(forNewServer), [newServer(fleet)]);

/** With `key`, only what concerns that fleet is listed. */
export function answerOf({ state, summary, causes, fleets }: AllocationStatus, key?: string): Answer {
  const rows = fleets
    .map((row) => ({ ...row, uid: `${row.namespace}/${row.name}` }))
    .filter((row) => row.cause || row.served + row.refused + row.waiting + row.noRoom > 0)
    .filter(({ uid }) => !key || uid === key);
  const shown = causes
    .filter((cause) => !key || cause.fleets.includes(key))
    .map(({ fleets, message, ...cause }) => ({
      ...cause,
      message: shorten(message),
      affectsFleets: explainsState(fleets, state),
    }));
  return { state, summary, causes: paginate(shown, 1, MAX_CAUSES), fleets: paginate(rows, 1, MAX_FLEETS) };
}
