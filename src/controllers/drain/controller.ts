import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isDeletable } from "#api/agones/gameserver/predicates.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import type { Node } from "#api/core/node.ts";
import { type KubeObject, objectKey } from "#api/meta/object.ts";
import type { Client } from "#kube/client.ts";
import { type Controller, createController } from "#kube/runtime/controller.ts";
import { defaultLimiter } from "#kube/runtime/rate-limiter.ts";
import { allowsMoves, type MoveReason } from "#rules/fleet/moving-servers.ts";
import type { NodeTaints } from "#rules/gameserver/leaving-node.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Logger } from "#runtime/logger.ts";
import type { WorkQueueMetrics } from "#runtime/metrics.ts";
import { BY_NODE, BY_OWNER, type ControllerInformers } from "../informers.ts";
import { OwnWrites } from "../own-writes.ts";
import type { Consolidator } from "./consolidator.ts";
import { decideDrain } from "./decide-drain.ts";
import { LeavingNodes } from "./leaving-nodes.ts";
import { isMovable } from "./movable.ts";

export interface DrainOptions {
  readonly client: Pick<Client, "update">;
  readonly informers: ControllerInformers;
  readonly taints?: NodeTaints | undefined;
  readonly consolidator?: Pick<Consolidator, "isMoving" | "subscribe"> | undefined;
  readonly clock: Clock;
  readonly log: Logger;
  readonly metrics?: WorkQueueMetrics;
  readonly workers: number;
}

/**
 * Warns the servers in use on leaving nodes, and marks the idle ones for the set controller to replace. Undoes both when a node
 * returns. Makes no request while no node is leaving.
 */
export function createDrainController(options: DrainOptions): Controller {
  const { client, informers, consolidator, clock, log } = options;
  const { gameServers, nodes } = informers;
  const own = new OwnWrites(gameServers);
  const leaving = new LeavingNodes(options.taints, clock);

  const moveOf = (server: GameServer): MoveReason | undefined => {
    if (leaving.shouldMove(server)) return isMovable(server, informers) ? "NodeLeaving" : undefined;
    return consolidator?.isMoving(server) ? "Consolidation" : undefined;
  };
  const decide = (server: GameServer): GameServer => {
    const node = server.status?.nodeName ?? "";
    // A deleted node has not returned, so its servers keep their annotations.
    if (!nodes.lister.get(node)) return server;
    return decideDrain({ server, departure: leaving.departureOf(node), move: moveOf(server) });
  };

  const controller = createController({
    ...options,
    name: "stadion.dev.DrainController",
    logKey: "gsKey",
    limiter: defaultLimiter(clock),
    reconcile: async (key) => {
      const server = own.get(key);
      const wanted = server && decide(server);
      if (wanted && wanted !== server) own.wrote(await client.update(GAMESERVERS, wanted));
    },
  });

  const consider = (cached: GameServer): void => {
    const server = own.newest(cached);
    if (decide(server) !== server) controller.enqueue(objectKey(server));
  };
  const considerNode = (name: string): void => {
    const servers = gameServers.lister.byIndex(BY_NODE, name);
    // Warnings come first, because a notice can be as short as a few seconds.
    for (const server of servers.toSorted((a, b) => Number(isDeletable(a)) - Number(isDeletable(b)))) consider(server);
  };
  const observeNode = (node: Node, old?: Node): void => {
    const { name = "" } = node.metadata;
    const before = leaving.departureOf(name)?.cause;
    if (!leaving.observe(node) && old) return;
    const cause = leaving.departureOf(name)?.cause;
    if (cause !== before) log.info({ node: name, cause }, cause ? "node is leaving" : "node is no longer leaving");
    considerNode(name);
  };
  const observeOwner = (owner: KubeObject, old?: KubeObject): void => {
    if (leaving.isEmpty || (old && allowsMoves(owner) === allowsMoves(old))) return;
    const setsOfFleet = informers.gameServerSets.lister.byIndex(BY_OWNER, owner.metadata.uid ?? "");
    for (const { metadata } of [owner, ...setsOfFleet])
      for (const server of gameServers.lister.byIndex(BY_OWNER, metadata.uid ?? "")) consider(server);
  };

  nodes.addHandler({ add: observeNode, update: observeNode, delete: (node) => void leaving.forget(node) });
  gameServers.addHandler({
    add: (server) => {
      if (gameServers.synced) leaving.serverCreated(server);
      consider(server);
    },
    update: consider,
    delete: (server) => leaving.serverDeleted(server),
  });
  for (const owners of [informers.fleets, informers.gameServerSets])
    owners.addHandler({ add: observeOwner, update: observeOwner });
  consolidator?.subscribe(considerNode);
  return controller;
}
