import { Counter, Gauge, type Registry } from "@prometheus-io/client";
import { GAMESERVERSET_LABEL, REPLACE_ANNOTATION } from "#api/agones/constants.ts";
import type { GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isBeingDeleted, isDeletable } from "#api/agones/gameserver/predicates.ts";
import type { Node } from "#api/core/node.ts";
import type { Informer } from "#kube/runtime/informer.ts";
import { isMoveReason } from "#rules/fleet/moving-servers.ts";
import { eligibilityOf } from "#rules/gameserver/eligibility.ts";
import { type NodeTaints, nodeAvailability, nodeDeparture } from "#rules/gameserver/leaving-node.ts";
import { countObjects, countServersOnNodes, Sums } from "../running-totals.ts";

interface DrainSources {
  readonly gameServers: Informer<GameServer>;
  readonly gameServerSets: Informer<GameServerSet>;
  readonly nodes: Informer<Node>;
  readonly taints?: NodeTaints;
}

/** Metrics of nodes that are going away. No series has a node's name, so their number is fixed. */
export function drainMetrics(registry: Registry, { gameServers, gameServerSets, nodes, taints }: DrainSources): void {
  /** Returns the sums that the gauge reports, by the value of its label. */
  const gauge = (name: string, help: string, label: string, values: readonly string[]) => {
    const sums = new Sums<string | undefined>();
    new Gauge({
      name,
      help,
      labelNames: [label],
      registers: [registry],
      collect() {
        for (const value of values) this.set({ [label]: value }, sums.of(value));
      },
    });
    return sums;
  };
  const stateOf = (node: Node): string | undefined => {
    const departure = nodeDeparture(node, taints);
    if (departure) return departure.terminating ? "terminating" : "leaving";
    return nodeAvailability(node, taints) === "Unavailable" ? "unreachable" : undefined;
  };

  const outOfService = gauge(
    "stadion_nodes_out_of_service",
    "Nodes that are leaving, terminating or unreachable",
    "state",
    ["leaving", "terminating", "unreachable"],
  );
  const draining = gauge(
    "stadion_draining_gameservers",
    "Game servers on leaving, terminating and unreachable nodes: in_use, moving (idle, and waiting for a replacement) or staying",
    "type",
    ["in_use", "moving", "staying"],
  );
  const moving = gauge(
    "stadion_moving_gameservers",
    "Idle game servers that are waiting for a replacement on another node, by reason: NodeLeaving or Consolidation",
    "reason",
    ["NodeLeaving", "Consolidation"],
  );
  countObjects(nodes, (node, sign) => outOfService.add(stateOf(node), sign));
  countServersOnNodes({ gameServers, nodes }, stateOf, (server, sign, nodeState) => {
    if (isBeingDeleted(server)) return;
    const reason = server.metadata.annotations?.[REPLACE_ANNOTATION];
    if (isDeletable(server) && isMoveReason(reason)) moving.add(reason, sign);
    if (!nodeState) return;
    if (isDeletable(server)) draining.add(reason ? "moving" : "staying", sign);
    else draining.add("in_use", sign);
  });

  const lastResorts = new Counter({
    name: "stadion_last_resort_allocations_total",
    help: "Transitions of game servers into Allocated on a leaving or NotReady node, or of a rejected version",
    registers: [registry],
  });
  gameServers.addHandler({
    update: (server, old) => {
      const { metadata, status } = server;
      if (status?.state !== "Allocated" || old.status?.state === "Allocated") return;
      const node = nodes.lister.get(status.nodeName ?? "");
      const set = gameServerSets.lister.get(`${metadata.namespace}/${metadata.labels?.[GAMESERVERSET_LABEL]}`);
      if (eligibilityOf(server, node ? nodeAvailability(node, taints) : "Available", set).rank !== "Normal")
        lastResorts.inc();
    },
  });
}
