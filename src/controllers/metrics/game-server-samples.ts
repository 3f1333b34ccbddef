import { GROUP } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { Node } from "#api/core/node.ts";
import { fleetLabelsOf } from "./fleet-series.ts";

/** Each GameServer's connected players or available player capacity. */
export function playerSamples(
  servers: readonly GameServer[],
  which: "connected" | "free",
): readonly Sample<"fleet_name" | "name" | "namespace">[] {
  return servers.flatMap((server) => {
    const { players } = server.status ?? {};
    if (!players) return [];
    const { fleet_name, namespace } = fleetLabelsOf(server);
    const { count = 0n, capacity = 0n } = players;
    return {
      labels: { fleet_name, name: server.metadata.name ?? "", namespace },
      value: Number(which === "connected" ? count : capacity - count),
    };
  });
}

/** GameServers per node, excluding nodes that a taint reserves for Agones' own Pods. */
export function serversPerNode(nodes: readonly Node[], servers: readonly GameServer[]): ReadonlyMap<string, number> {
  const games = nodes.filter(({ spec }) => !spec?.taints?.some(({ key }) => key.startsWith(`${GROUP}/`)));
  const counts = new Map(games.map(({ metadata }) => [metadata.name ?? "", 0]));
  for (const { status } of servers) {
    const count = counts.get(status?.nodeName ?? "");
    if (count !== undefined) counts.set(status?.nodeName ?? "", count + 1);
  }
  return counts;
}

/** Nodes with and without GameServers. */
export function nodeSamples(perNode: ReadonlyMap<string, number>): readonly Sample<"empty">[] {
  const empty = [...perNode.values()].filter((count) => count === 0).length;
  return [
    { labels: { empty: "true" }, value: empty },
    { labels: { empty: "false" }, value: perNode.size - empty },
  ];
}

/** One value of a gauge, with all its labels. */
export interface Sample<L extends string = string> {
  readonly labels: Readonly<Record<L, string>>;
  readonly value: number;
}
