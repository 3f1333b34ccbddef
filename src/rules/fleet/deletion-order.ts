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

  // A shrinking set sorts its servers in every pass, and many short lists sort faster than one long one.
  const byNode = Map.groupBy(servers, ({ status: { nodeName = "" } = {} }) =>
    countsByNode.has(nodeName) ? nodeName : "",
  );
  const nodes = [...byNode].map(([name, onNode]) => {
    const counts = name ? countsByNode.get(name) : undefined;
    return {
      name,
      onNode,
      rank: counts ? (counts.avoided ? 1 : 2) : 0,
      total: counts ? counts.ready + counts.allocated : 0,
    };
  });
  const withinNode = anyOf(notReadyFirst, byPriorityThen(byName));
  return nodes
    .sort((a, b) => a.rank - b.rank || a.total - b.total || order(a.name, b.name))
    .flatMap(({ onNode }) => onNode.sort(withinNode));
}

const notReadyFirst: Compare<GameServer> = (a, b) => Number(isBeforeReady(b)) - Number(isBeforeReady(a));
