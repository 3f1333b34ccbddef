/** The clusters that allocation policies name, including the one that the dashboard shows. */
import { parseTime } from "#api/meta/time.ts";
import { clusterNameOf, endpointsOf } from "#api/multicluster/gameserverallocationpolicy.ts";
import { summarizeClusters } from "#operations/clusters.ts";
import type { ClusterCache } from "./cluster-cache.ts";
import type { ClusterRow, Page } from "./protocol.ts";
import { paginate, shorten } from "./summaries.ts";
import type { ViewContext } from "./view-query.ts";

export const MAX_CLUSTERS = 20;

/** Those that requests skip come first. */
export function clusterRows({ cache, query: { namespace }, now }: ViewContext): Page<ClusterRow> {
  const rows = summarizeClusters(cache.policies.in(namespace), cache.healthReports.in(namespace), now).map(
    ({ namespace, name, cluster, region, priority, endpoints, state, roundTripMs, ...more }): ClusterRow => ({
      ...{ namespace, name, uid: `${namespace}/${name}`, region, priority, state, roundTripMs },
      cluster: shorten(cluster),
      isOwn: endpoints.length === 0,
      lastError: more.lastError && shorten(more.lastError),
      lastErrorTime: parseTime(more.lastErrorTime),
    }),
  );
  const isSkipped = ({ state }: ClusterRow): number => Number(state === "Down" || state === "Misconfigured");
  return paginate(
    rows.sort((a, b) => isSkipped(b) - isSkipped(a)),
    1,
    MAX_CLUSTERS,
  );
}

/** The name in the policies without endpoints. Undefined if there are none, or if they disagree. */
export function ownClusterName(cache: ClusterCache): string | undefined {
  const own = cache.policies.in("").filter((policy) => endpointsOf(policy).length === 0);
  const [name, other] = new Set(own.map(clusterNameOf));
  return name && other === undefined ? shorten(name) : undefined;
}
