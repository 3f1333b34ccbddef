import type { GameServer, GameServerState } from "#api/agones/gameserver/gameserver.ts";
import { isBeingDeleted, isGameServerPod } from "#api/agones/gameserver/predicates.ts";
import type { Pod } from "#api/core/pod.ts";
import { deepEqual } from "#api/meta/equality.ts";
import { controllerOf, objectKey } from "#api/meta/object.ts";
import { type Controller, createController } from "#kube/runtime/controller.ts";
import { gameServerLimiter } from "#kube/runtime/rate-limiter.ts";
import { BY_NODE } from "../informers.ts";
import { isUnschedulable } from "./decide-step.ts";
import { type GameServerOptions, GameServerReconciler } from "./reconciler.ts";

/**
 * Creates the controllers that drive the GameServer lifecycle. Three queues share one reconciler but have separate
 * workers, so that mass creation or deletion does not delay other servers.
 */
export function createGameServerControllers(options: GameServerOptions): readonly Controller[] {
  const { clock, log, metrics, workers, informers } = options;
  const servers = new GameServerReconciler(options);
  const queue = (name: string): Controller =>
    createController({
      name,
      logKey: "gsKey",
      reconcile: (key) => servers.reconcile(key),
      workers,
      limiter: gameServerLimiter(),
      clock,
      log,
      ...(metrics && { metrics }),
    });
  const main = queue("agones.dev.GameServerController");
  const creation = queue("agones.dev.GameServerControllerCreation");
  const deletion = queue("agones.dev.GameServerControllerDeletion");

  const enqueue = (server: GameServer): void => {
    const { state } = server.status ?? {};
    const isNew = state === "PortAllocation" || state === "Creating";
    const chosen = isBeingDeleted(server) ? deletion : isNew ? creation : main;
    chosen.enqueue(objectKey(server));
  };
  const enqueueOwner = (pod: Pod): void => {
    if (isGameServerPod(pod)) main.enqueue(`${pod.metadata.namespace}/${controllerOf(pod)?.name}`);
  };
  informers.gameServers.addHandler({
    add: enqueue,
    update: (server, old) => {
      const changed = server.status?.state !== old.status?.state || server.metadata.deletionTimestamp;
      if (changed || ASKS.has(server.status?.state)) enqueue(server);
    },
  });
  informers.pods.addHandler({
    add: enqueueOwner,
    update: (pod, old) => {
      if (isNews(pod, old)) enqueueOwner(pod);
    },
    delete: enqueueOwner,
  });
  informers.nodes.addHandler({
    update: (node, old) => {
      if (deepEqual(node.status?.addresses, old.status?.addresses)) return;
      for (const server of informers.gameServers.lister.byIndex(BY_NODE, node.metadata.name ?? ""))
        if (server.status?.state === "RequestReady") enqueue(server);
    },
  });
  return [main, creation, deletion];
}

/** States that need action. A server can leave and re-enter one between two informer events. */
const ASKS: ReadonlySet<GameServerState | undefined> = new Set([
  "PortAllocation",
  "Creating",
  "Starting",
  "RequestReady",
  "Shutdown",
]);

/** Pod changes that a server may be waiting for: placement, and the game container starting. */
const isNews = (pod: Pod, old: Pod): boolean =>
  pod.spec.nodeName !== old.spec.nodeName ||
  isUnschedulable(pod) !== isUnschedulable(old) ||
  !deepEqual(pod.status?.podIPs, old.status?.podIPs) ||
  !deepEqual(pod.status?.containerStatuses, old.status?.containerStatuses);
