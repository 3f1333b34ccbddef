/**
 * Serves a game whose GameServer is not in the node's cache yet. That cache selects by `status.nodeName`, which the
 * controller writes, so it lags during a failover or a large scale-up.
 */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { statusError } from "#api/meta/status.ts";
import type { Client, Writer } from "#kube/client.ts";
import { createInformer } from "#kube/runtime/shared-informer.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Logger } from "#runtime/logger.ts";
import { type GameServerSource, trimGameServer } from "../game-server-source.ts";

export interface EarlySourceOptions {
  readonly namespace: string;
  readonly name: string;
  /** The node's cache. */
  readonly source: GameServerSource;
  readonly client: Client;
  readonly clock: Clock;
  readonly log: Logger;
}

/** A controller that keeps up writes the node name within this time, and the game then costs no extra request. */
const CONTROLLER_LAG_MS = 500;

/**
 * The source for one session. When a read has to wait, it watches the GameServer by name until the node's cache has it.
 */
export function earlySource({ namespace, name, source, client, clock, log }: EarlySourceOptions): GameServerSource {
  const unneeded = new AbortController();
  let notify = (_: GameServer | undefined): void => {};
  let loading: Promise<void> | undefined;

  const watchByName = async (): Promise<void> => {
    await clock.sleep(CONTROLLER_LAG_MS, unneeded.signal);
    const options = { namespace, fieldSelector: `metadata.name=${name}`, transform: trimGameServer, clock, log };
    const informer = createInformer(client, GAMESERVERS, options);
    informer.addHandler({ add: notify, update: (server) => notify(server), delete: () => notify(undefined) });
    await Promise.race([informer.ready(), informer.run(unneeded.signal)]);
  };

  return {
    synced: source.synced,
    get: source.get,
    load: () => {
      loading ??= watchByName().catch((error: unknown) => {
        if (!unneeded.signal.aborted) log.error({ error }, "Cannot watch the GameServer by name");
      });
      return loading;
    },
    subscribe: (_namespace, _name, listener) => {
      notify = listener;
      const unsubscribe = source.subscribe(namespace, name, (server, isListed) => {
        unneeded.abort();
        listener(server, isListed);
      });
      return () => {
        unneeded.abort();
        unsubscribe();
      };
    },
  };
}

/**
 * Holds back patches until the GameServer is in the node's cache, because admission rejects them before it names this
 * node. They fail as conflicts, which a session journals and retries at the next version.
 */
export function onceScheduled(writer: Pick<Writer, "patch">, source: GameServerSource): Pick<Writer, "patch"> {
  return {
    patch: async (type, namespace = "", name, patch) => {
      if (!source.get(namespace, name)) throw statusError("Conflict", "the GameServer does not name this node yet");
      return writer.patch(type, namespace, name, patch);
    },
  };
}
