/** What is wrong with each node that is leaving or not ready. */
import { REPLACE_ANNOTATION } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { type Node, readyCondition } from "#api/core/node.ts";
import { hasEnded } from "#rules/endings/classify.ts";
import { drainWarning } from "#rules/gameserver/drain.ts";
import { MAINTENANCE_TAINT, nodeAvailability, nodeDeparture } from "#rules/gameserver/leaving-node.ts";

interface NodeNotice {
  readonly kind: "Leaving" | "Draining" | "Terminating" | "Not ready";
  readonly cause: string;
  readonly terminating: boolean;
  /** Milliseconds since the epoch. */
  readonly deadline?: number | undefined;
}

/** By the node's name. */
export function decideNodeNotices(nodes: readonly Node[], servers: readonly GameServer[]): Map<string, NodeNotice> {
  const notices = new Map<string, NodeNotice>();
  for (const node of nodes) {
    const notice = noticeOf(node);
    if (notice) notices.set(node.metadata.name ?? "", notice);
  }
  // The controller's marks cover taints that only it is configured with, and users who may not list nodes.
  for (const server of servers) {
    const name = server.status?.nodeName;
    const warning = drainWarning(server, "node");
    const isMarked = warning || server.metadata.annotations?.[REPLACE_ANNOTATION] === "NodeLeaving";
    if (!name || !isMarked || hasEnded(server)) continue;
    const known = notices.get(name) ?? { kind: "Leaving", cause: "reported by the controller", terminating: false };
    const stops = warning?.reason === "NodeTerminating" && known.kind !== "Draining";
    notices.set(name, {
      ...known,
      ...(stops && { kind: "Terminating", terminating: true }),
      deadline: known.deadline ?? warning?.deadline,
    });
  }
  return notices;
}

function noticeOf(node: Node): NodeNotice | undefined {
  const departure = nodeDeparture(node);
  if (departure) {
    const { terminating, cause, deadline } = departure;
    const kind = cause.endsWith(MAINTENANCE_TAINT) ? "Draining" : terminating ? "Terminating" : "Leaving";
    return { kind, cause, terminating, deadline };
  }
  if (nodeAvailability(node) === "Available") return undefined;
  const hasReported = readyCondition(node)?.status === "False";
  const cause = hasReported ? "its kubelet reports a problem" : "stopped reporting";
  return { kind: "Not ready", cause, terminating: false };
}
