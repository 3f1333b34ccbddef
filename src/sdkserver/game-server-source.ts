/** Supplies GameServers to sessions from one watch, shared by all servers on the machine. */

import { podSpecOf, portContainers } from "#api/agones/gameserver/containers.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { objectKey } from "#api/meta/object.ts";
import type { Informer } from "#kube/runtime/informer.ts";

/**
 * Called with each new version in order, and with `undefined` on deletion. When the cache has been listed again, it is also called
 * with the listed version, changed or not.
 */
export type GameServerListener = (gameServer: GameServer | undefined, isListed?: boolean) => void;

export interface GameServerSource {
  /** The newest version known; `undefined` when there is none, or before `synced`. */
  get(namespace: string, name: string): GameServer | undefined;
  /** Calls `listener` for every future version, but not the current one. Returns an unsubscribe function. */
  subscribe(namespace: string, name: string, listener: GameServerListener): () => void;
  /** Resolves once the cache has synced. */
  readonly synced: Promise<void>;
  /** Asks for an object that the cache may lack although it exists. Resolves once the API server has responded. */
  load?(): Promise<void>;
}

const NO_TEMPLATE: GameServer["spec"]["template"] = { spec: { containers: [] } };

/** The Pod template is often the largest part of a GameServer. The health rules need only its running containers' names and probes. */
function trimTemplate(spec: GameServer["spec"]): GameServer["spec"]["template"] {
  const containers = portContainers(podSpecOf(spec)).map(({ name, livenessProbe, startupProbe }) => ({
    name,
    livenessProbe,
    startupProbe,
  }));
  const matters = containers.length > 1 || containers.some((each) => each.livenessProbe || each.startupProbe);
  return matters ? { spec: { containers } } : NO_TEMPLATE;
}

/** An informer transform that saves memory by keeping only the fields that the SDK server and node need. */
export function trimGameServer(gameServer: GameServer): GameServer {
  const { health, container, ports, launch, reuse, counters, lists, players } = gameServer.spec;
  const forReset = reuse && { reuse, counters, lists, players };
  return {
    ...gameServer,
    spec: {
      health,
      container,
      ports,
      ...(launch && { launch, counters, lists }),
      ...forReset,
      template: trimTemplate(gameServer.spec),
    },
  };
}

/** Serves any number of sessions from one informer with one handler. */
export function informerSource(informer: Informer<GameServer>): GameServerSource {
  const listeners = new Map<string, readonly GameServerListener[]>();
  const notify = (about: GameServer, value: GameServer | undefined, isListed?: boolean): void => {
    for (const listener of listeners.get(objectKey(about)) ?? []) listener(value, isListed);
  };
  informer.addHandler({
    add: (gameServer) => notify(gameServer, gameServer),
    update: (gameServer) => notify(gameServer, gameServer),
    delete: (last) => notify(last, undefined),
    relisted: () => {
      for (const gameServer of informer.lister.list()) notify(gameServer, gameServer, true);
    },
  });
  return {
    synced: informer.ready(),
    get: (namespace, name) => informer.lister.get(`${namespace}/${name}`),
    subscribe: (namespace, name, listener) => {
      const key = `${namespace}/${name}`;
      listeners.set(key, [...(listeners.get(key) ?? []), listener]);
      return () => {
        const others = (listeners.get(key) ?? []).filter((other) => other !== listener);
        if (others.length) listeners.set(key, others);
        else listeners.delete(key);
      };
    },
  };
}
