import { FLEET_LABEL, GROUP } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { Node } from "#api/core/node.ts";

/** The label value for a GameServer without a Fleet. */
const NO_FLEET = "none";

/** The Fleet that a GameServer is counted under. */
export const metricFleetOf = ({ metadata: { labels } }: GameServer): string => labels?.[FLEET_LABEL] || NO_FLEET;

type CountSample = Sample<"type" | "fleet_name" | "namespace">;

/**
 * Counts GameServers by state, Fleet and namespace. An empty state is reported as 0 while its Fleet has servers. After
 * the last server is deleted, the Fleet's series are reported as 0 once more and then dropped.
 */
export class GameServerCounts {
  #known: ReadonlyMap<string, CountSample["labels"]> = new Map();

  read(servers: readonly GameServer[]): readonly CountSample[] {
    const counts = new Map<string, { readonly labels: CountSample["labels"]; value: number }>();
    const peopled = new Set<string>();
    for (const server of servers) {
      const { namespace = "" } = server.metadata;
      const labels = { type: server.status?.state ?? "", fleet_name: metricFleetOf(server), namespace };
      peopled.add(fleetKey(labels));
      const counted = counts.get(seriesKey(labels)) ?? { labels, value: 0 };
      counted.value++;
      counts.set(seriesKey(labels), counted);
    }
    const emptied = [...this.#known.values()].filter((labels) => !counts.has(seriesKey(labels)));
    const remembered = [
      ...[...counts.values()].map(({ labels }) => labels),
      ...emptied.filter((labels) => peopled.has(fleetKey(labels))),
    ];
    this.#known = new Map(remembered.map((labels) => [seriesKey(labels), labels]));
    return [...counts.values(), ...emptied.map((labels) => ({ labels, value: 0 }))];
  }
}

const fleetKey = ({ namespace, fleet_name }: CountSample["labels"]): string => `${namespace}/${fleet_name}`;
const seriesKey = (labels: CountSample["labels"]): string => `${fleetKey(labels)}/${labels.type}`;

/** Each GameServer's connected players or available player capacity. */
export function playerSamples(
  servers: readonly GameServer[],
  which: "connected" | "free",
): readonly Sample<"fleet_name" | "name" | "namespace">[] {
  return servers.flatMap((server) => {
    const { players } = server.status ?? {};
    if (!players) return [];
    const { name = "", namespace = "" } = server.metadata;
    const { count = 0n, capacity = 0n } = players;
    return {
      labels: { fleet_name: metricFleetOf(server), name, namespace },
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
