import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isBeingDeleted, isDeletable, isTerminal } from "#api/agones/gameserver/predicates.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import type { Node } from "#api/core/node.ts";
import { type KubeObject, objectKey } from "#api/meta/object.ts";
import type { Client } from "#kube/client.ts";
import { type Controller, createController } from "#kube/runtime/controller.ts";
import { defaultLimiter } from "#kube/runtime/rate-limiter.ts";
import { allowsMoves, type MoveReason } from "#rules/fleet/moving-servers.ts";
import { safeguardsOf } from "#rules/fleet/safeguards.ts";
import { cordonGraceMs, cordonGraceStart, withCordonGrace } from "#rules/gameserver/cordon-grace.ts";
import { isOnlyCordoned, type NodeTaints, nodeAvailability } from "#rules/gameserver/leaving-node.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Logger } from "#runtime/logger.ts";
import type { WorkQueueMetrics } from "#runtime/metrics.ts";
import { BY_NODE, type ControllerInformers } from "../informers.ts";
import { OwnWrites } from "../own-writes.ts";
import { isMovable, serversOf, topOwnerOf } from "../server-owners.ts";
import type { Consolidator } from "./consolidator.ts";
import { decideDrain } from "./decide-drain.ts";
import { decideLostStreams } from "./decide-lost-streams.ts";
import { LeavingNodes } from "./leaving-nodes.ts";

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

/** What a Fleet or set declares about drains, for comparison. */
const settingsOf = (owner: KubeObject): string =>
  [allowsMoves(owner), cordonGraceMs(owner), safeguardsOf(owner).refusesTerminatingNodes].join();

/**
 * Warns the servers in use on leaving nodes, and marks the idle ones for the set controller to replace. Undoes both when a node
 * returns. Also times the grace period of matches on cordoned nodes, and marks idle servers that have lost an SDK stream.
 */
export function createDrainController(options: DrainOptions): Controller {
  const { client, informers, consolidator, clock, log } = options;
  const { gameServers, nodes } = informers;
  const own = new OwnWrites(gameServers);
  const leaving = new LeavingNodes(options.taints, clock);

  const ownerOf = (server: GameServer): KubeObject | undefined => topOwnerOf(server, informers);
  const moveOf = (server: GameServer): MoveReason | undefined => {
    if (leaving.shouldMove(server)) return isMovable(server, informers) ? "NodeLeaving" : undefined;
    return consolidator?.isMoving(server) ? "Consolidation" : undefined;
  };
  const graceMsOf = (server: GameServer): number | undefined =>
    server.status?.state === "Allocated" && isOnlyCordoned(leaving.departureOf(server.status.nodeName ?? ""))
      ? cordonGraceMs(ownerOf(server))
      : undefined;
  /** Undefined unless the server's grace period is running, and has an end. */
  const graceLeftMs = (server: GameServer, now: number): number | undefined => {
    const leftMs = (cordonGraceStart(server) ?? now) + (graceMsOf(server) ?? Infinity) - now;
    return leftMs > 0 && leftMs < Infinity ? leftMs : undefined;
  };
  const decide = (server: GameServer, now: number): GameServer => {
    const name = server.status?.nodeName ?? "";
    const node = nodes.lister.get(name);
    // A deleted node has not returned, so its servers keep their annotations.
    if (!node) return server;
    const departure = leaving.departureOf(name);
    const isTerminating = !!departure && nodeAvailability(node, options.taints) === "Terminating";
    const staysOpen = isTerminating && !safeguardsOf(ownerOf(server)).refusesTerminatingNodes;
    const drained = decideDrain({ server, departure, move: moveOf(server), staysOpen });
    const wanted = decideLostStreams(drained, ownerOf);
    return isBeingDeleted(server) || isTerminal(server) ? wanted : withCordonGrace(wanted, graceMsOf(server), now);
  };

  const controller = createController({
    ...options,
    name: "stadion.dev.DrainController",
    logKey: "gsKey",
    limiter: defaultLimiter(clock),
    reconcile: async (key) => {
      const server = own.get(key);
      if (!server) return;
      const now = clock.now();
      const wanted = decide(server, now);
      if (wanted !== server) own.wrote(await client.update(GAMESERVERS, wanted));
      const requeueAfterMs = graceLeftMs(wanted, now);
      return requeueAfterMs ? { requeueAfterMs } : undefined;
    },
  });

  const consider = (cached: GameServer): void => {
    const server = own.newest(cached);
    const now = clock.now();
    if (decide(server, now) !== server || graceLeftMs(server, now)) controller.enqueue(objectKey(server));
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
    if (old && settingsOf(owner) === settingsOf(old)) return;
    for (const server of serversOf(owner, informers)) consider(server);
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
