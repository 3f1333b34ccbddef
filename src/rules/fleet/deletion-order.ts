/** The scale-down order, shared by the code that plans a scale-down and the code that performs it. */

import type { Priority, SchedulingStrategy } from "#api/agones/common.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isBeforeReady } from "#api/agones/gameserver/predicates.ts";
import { anyOf, byAge, byName, type Compare, order } from "#api/meta/object-order.ts";
import { hasPlayers, waitsForPlayers } from "../gameserver/player-wait.ts";
import { comparePriorities } from "../gameserver/priorities.ts";

/** Ready and Allocated servers of a node. */
export interface NodeServerCounts {
  readonly ready: number;
  readonly allocated: number;
  /** The node is leaving or NotReady. */
  readonly avoided?: boolean;
}

/**
 * Returns the servers in deletion order, as a new array. Does not decide which may be deleted.
 *
 * Servers with counted players come last, and among them first those that are already waiting.
 *
 * Packed empties one node at a time: servers without a known node come first, then leaving and NotReady nodes, then nodes by
 * fewest Ready and Allocated servers, then by node name. Within each group, servers that are not Ready yet come first, then
 * priorities and names decide. Distributed starts with servers that are waiting for a node and those on leaving and NotReady
 * nodes. It then puts servers that are not Ready yet first, and sorts by priorities, oldest first, and name.
 *
 * @param strategy defaults to `Packed`
 * @param priorities empty if counters and lists are disabled
 * @param countsByNode by node name; a missing node is unknown
 */
export function deletionOrder(
  strategy: SchedulingStrategy | undefined,
  priorities: readonly Priority[],
  servers: readonly GameServer[],
  countsByNode: ReadonlyMap<string, NodeServerCounts>,
): GameServer[] {
  const sorted = schedulingOrder(strategy, priorities, servers, countsByNode);
  const rank = (server: GameServer): number => (hasPlayers(server) ? (waitsForPlayers(server) ? 1 : 2) : 0);
  return sorted.some(hasPlayers) ? sorted.sort((a, b) => rank(a) - rank(b)) : sorted;
}

function schedulingOrder(
  strategy: SchedulingStrategy | undefined,
  priorities: readonly Priority[],
  servers: readonly GameServer[],
  countsByNode: ReadonlyMap<string, NodeServerCounts>,
): GameServer[] {
  const byPriorityThen = (last: Compare<GameServer>): Compare<GameServer> =>
    anyOf((a, b) => comparePriorities(priorities, a, b), last);
  if (strategy === "Distributed") {
    const isAvoided = ({ status }: GameServer): boolean => !!countsByNode.get(status?.nodeName ?? "")?.avoided;
    const sorted = servers.toSorted(anyOf(notReadyFirst, byPriorityThen(anyOf(byAge, byName))));
    if (!servers.some(isAvoided)) return sorted;
    // An unscheduled server may never find a node, so it must not outlast one that can still serve.
    const rank = (server: GameServer): number => (isAvoided(server) ? 1 : server.status?.nodeName ? 2 : 0);
    return sorted.sort((a, b) => rank(a) - rank(b));
  }

  const nodes = new Map<string, Node>();
  const nodeOf = ({ status }: GameServer): Node => {
    const name = status?.nodeName ?? "";
    let node = nodes.get(name);
    if (!node) {
      const counts = name ? countsByNode.get(name) : undefined;
      node = counts ? { name, rank: counts.avoided ? 1 : 2, total: counts.ready + counts.allocated } : UNKNOWN_NODE;
      nodes.set(name, node);
    }
    return node;
  };
  const byNode: Compare<GameServer> = (a, b) => {
    const [first, second] = [nodeOf(a), nodeOf(b)];
    return first.rank - second.rank || first.total - second.total || order(first.name, second.name);
  };
  return servers.toSorted(anyOf(byNode, anyOf(notReadyFirst, byPriorityThen(byName))));
}

/** A node's sort key. */
interface Node {
  readonly name: string;
  readonly rank: number;
  readonly total: number;
}

const UNKNOWN_NODE: Node = { name: "", rank: 0, total: 0 };

const notReadyFirst: Compare<GameServer> = (a, b) => Number(isBeforeReady(b)) - Number(isBeforeReady(a));
