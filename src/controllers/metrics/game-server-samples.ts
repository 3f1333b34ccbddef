import { GROUP } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { Node } from "#api/core/node.ts";
import type { Informer } from "#kube/runtime/informer.ts";
import { countObjects, countServersOnNodes, Sums } from "../running-totals.ts";
import { fleetLabelsOf } from "./fleet-series.ts";

/** Follows the GameServers that report players, and returns a function that lists them. */
export function serversWithPlayers(gameServers: Informer<GameServer>): () => readonly GameServer[] {
  const servers = new Set<GameServer>();
  countObjects(gameServers, (server, sign) => {
    if (sign < 0) servers.delete(server);
    else if (server.status?.players) servers.add(server);
  });
  return () => [...servers];
}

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

const hostsGames = ({ spec }: Node): boolean => !spec?.taints?.some(({ key }) => key.startsWith(`${GROUP}/`));

/** Counts GameServers per node, excluding nodes that a taint reserves for Agones' own Pods. */
export class NodeOccupancy {
  readonly #servers = new Sums<string | undefined>();
  #nodes = 0;

  constructor(sources: { readonly gameServers: Informer<GameServer>; readonly nodes: Informer<Node> }) {
    countObjects(sources.nodes, (node, sign) => {
      if (hostsGames(node)) this.#nodes += sign;
    });
    countServersOnNodes(sources, hostsGames, ({ status }, sign, isCounted) => {
      if (isCounted) this.#servers.add(status?.nodeName, sign);
    });
  }

  /** One number for each node. */
  counts(): readonly number[] {
    const occupied = this.#servers.keys().map((node) => this.#servers.of(node));
    return [...occupied, ...Array<number>(this.#nodes - this.#servers.size).fill(0)];
  }

  /** Nodes with and without GameServers. */
  samples(): readonly Sample<"empty">[] {
    return [
      { labels: { empty: "true" }, value: this.#nodes - this.#servers.size },
      { labels: { empty: "false" }, value: this.#servers.size },
    ];
  }
}

/** One value of a gauge, with all its labels. */
export interface Sample<L extends string = string> {
  readonly labels: Readonly<Record<L, string>>;
  readonly value: number;
}
