/** Nodes that are going away. */
import { REPLACE_ANNOTATION } from "#api/agones/constants.ts";
import type { Node } from "#api/core/node.ts";
import { drainWarning } from "#rules/gameserver/drain.ts";
import { MAINTENANCE_TAINT, nodeAvailability, nodeDeparture } from "#rules/gameserver/leaving-node.ts";
import type { ClusterCache } from "./cluster-cache.ts";
import type { LeavingNode, NodeNotice, Page } from "./protocol.ts";
import { countPhases, paginate, refOf } from "./summaries.ts";

const MAX_LEAVING_NODES = 10;

/** What is wrong with each node that is leaving or not ready, by name. */
export function nodeNotices({ nodes, servers }: ClusterCache): ReadonlyMap<string, NodeNotice> {
  const notices = new Map<string, NodeNotice>();
  for (const node of nodes.lister.list()) {
    const notice = noticeOf(node);
    if (notice) notices.set(refOf(node).name, notice);
  }
  // The controller's marks cover taints that only it is configured with, and users who may not list nodes.
  for (const server of servers.lister.byIndex("draining", "")) {
    const name = server.status?.nodeName;
    const warning = drainWarning(server, "node");
    if (!name || !(warning || server.metadata.annotations?.[REPLACE_ANNOTATION] === "NodeLeaving")) continue;
    const known = notices.get(name) ?? { kind: "Leaving", cause: "reported by the controller" };
    const stops = warning?.reason === "NodeTerminating" && known.kind !== "Draining";
    notices.set(name, {
      ...known,
      ...(stops && { kind: "Terminating" }),
      deadline: known.deadline ?? warning?.deadline,
    });
  }
  return notices;
}

function noticeOf(node: Node): NodeNotice | undefined {
  const departure = nodeDeparture(node);
  if (departure) {
    const { terminating, cause, deadline } = departure;
    if (cause.endsWith(MAINTENANCE_TAINT)) return { kind: "Draining", cause: "takes no new matches", deadline };
    return { kind: terminating ? "Terminating" : "Leaving", cause, deadline };
  }
  if (nodeAvailability(node) === "Available") return undefined;
  return {
    kind: "Not ready",
    cause: node.status?.conditions?.some(({ type, status }) => type === "Ready" && status === "False")
      ? "its kubelet reports a problem"
      : "stopped reporting",
  };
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
