import { isBeforeReady, isDeletable, isInSet } from "#api/agones/gameserver/predicates.ts";
import { endedBy } from "#api/endings/end-reason.ts";
import { allowsMoves } from "#rules/fleet/moving-servers.ts";
import { isUnreachable } from "#rules/gameserver/leaving-node.ts";
import { isSettled, ownPod, type PodSnapshot, type PodVerdict, unhealthy } from "./decide-pod-health.ts";

/**
 * Marks a server Unhealthy if its node is unreachable or was deleted. No kubelet reports on such a Pod, so it would
 * otherwise appear to run until it is evicted, by default after five minutes, and then stay Terminating.
 *
 * An idle server of a set is given up at once, since the set replaces it. Any other may still have players, because the
 * node may only be cut off from the API server. It is kept until its Pod has been deleted and the grace period is over.
 * A fleet that has opted out of moves may have players on its Ready servers, so those are kept too while the Node exists.
 */
export function decideNodeLoss(snapshot: PodSnapshot): PodVerdict {
  const { gameServer, node, owner } = snapshot;
  if (node && !isUnreachable(node)) return undefined;
  const pod = ownPod(snapshot);
  const nodeName = pod?.spec.nodeName;
  if (isSettled(gameServer) || !nodeName) return undefined;
  // A new node can reach the cache after its first Pod. A server gets its node name only from a cached node.
  if (!node && gameServer.status?.nodeName !== nodeName) return undefined;
  const lost = endedBy(gameServer, "Unhealthy", "NodeLost");
  const verdict = unhealthy(lost, `Node ${nodeName} ${node ? "is unreachable" : "was deleted"}`);
  const isKept = node && owner && !allowsMoves(owner) && !isBeforeReady(gameServer);
  if (isDeletable(gameServer) && isInSet(gameServer) && !isKept) return verdict;
  // The deletion timestamp is the end of the grace period.
  const { deletionTimestamp } = pod.metadata;
  return deletionTimestamp ? { ...verdict, notBefore: Date.parse(deletionTimestamp) } : undefined;
}
