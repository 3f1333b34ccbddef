/** Nodes that are going away. */
import { decideNodeNotices } from "#diagnosis/problems/decide-node-notices.ts";
import type { ClusterCache } from "./cluster-cache.ts";
import type { LeavingNode, NodeNotice, Page } from "./protocol.ts";
import { countPhases, paginate } from "./summaries.ts";

const MAX_LEAVING_NODES = 10;

export function nodeNotices({ nodes, servers }: ClusterCache): ReadonlyMap<string, NodeNotice> {
  const notices = decideNodeNotices(nodes.lister.list(), servers.lister.byIndex("draining", ""));
  for (const [name, notice] of notices)
    if (notice.kind === "Draining") notices.set(name, { ...notice, cause: "takes no new matches" });
  return notices;
}

/** Those with the most matches come first. In one namespace, only nodes that have its servers are listed. */
export function leavingNodes(cache: ClusterCache, namespace: string): Page<LeavingNode> {
  const nodes = [...nodeNotices(cache)].flatMap(([name, notice]) => {
    const servers = cache.servers.lister
      .byIndex("node", name)
      .filter(({ metadata }) => !namespace || metadata.namespace === namespace);
    return namespace && servers.length === 0 ? [] : [{ uid: name, name, notice, counts: countPhases(servers) }];
  });
  nodes.sort(
    (a, b) => b.counts.Allocated - a.counts.Allocated || a.name.localeCompare(b.name, "en", { numeric: true }),
  );
  return paginate(nodes, 1, MAX_LEAVING_NODES);
}
