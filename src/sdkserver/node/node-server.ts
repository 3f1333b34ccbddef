/** One SDK server for all game Pods on a Kubernetes node that have no sidecar. */
import { mkdir } from "node:fs/promises";
import { type AddressInfo, createServer, type Server } from "node:net";
import { join } from "node:path";
import type { FeatureGates } from "#api/agones/feature-gates.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { PODS } from "#api/core/resources.ts";
import type { Client } from "#kube/client.ts";
import { createEventRecorder } from "#kube/runtime/event-recorder.ts";
import { createInformer } from "#kube/runtime/shared-informer.ts";
import { listen, listenOnSocket } from "#net/http/listen.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Logger } from "#runtime/logger.ts";
import { aborted, type Runnable, runGroups } from "#runtime/runnable.ts";
import { informerSource, trimGameServer } from "../game-server-source.ts";
import { detectStalledWatch } from "../stalled-watch.ts";
import type { GameLimits } from "./call-limits.ts";
import { ConnectionRouter } from "./connection-router.ts";
import { onceScheduled } from "./early-source.ts";
import { endpointsFactory, type Protocol } from "./endpoints.ts";
import { NodeGames } from "./node-games.ts";
import type { NodeMetrics } from "./node-metrics.ts";
import { addressKeys, BY_ADDRESS, trimNodePod } from "./node-pods.ts";
import { outlastGames } from "./outlast-games.ts";

export type Ports = Readonly<Record<Protocol, number>>;

export interface NodeServerOptions extends GameLimits {
  readonly nodeName: string;
  /** Of the Pod that this server runs in. Without it, the server stops at once in a node shutdown. */
  readonly podUid?: string;
  /** A folder on the node that outlives this Pod. */
  readonly stateDir: string;
  /** Default: all interfaces. */
  readonly host?: string;
  readonly ports: Ports;
  readonly gates: FeatureGates;
  readonly maxListItems?: number | undefined;
  /** Minimum time between two writes to one GameServer. */
  readonly intervalMs: number;
  readonly client: Client;
  readonly metrics?: NodeMetrics | undefined;
  readonly clock: Clock;
  readonly log: Logger;
  readonly onListening: (ports: Ports) => void;
}

const LOCK_RETRY_MS = 500;
const SOCKET_OPTIONS = { pauseOnConnect: true, noDelay: true, keepAlive: true, keepAliveInitialDelay: 30_000 };

/** Serves until `signal` aborts. The ports open only when the node's Pods are known: clients can safely retry a refused connection. */
export async function runNodeServer(options: NodeServerOptions, signal: AbortSignal): Promise<void> {
  const { nodeName, stateDir, host, ports, client, clock, log } = options;
  // All Pods, not only games: any of them can take over a game's address.
  const pods = createInformer(client, PODS, {
    fieldSelector: `spec.nodeName=${nodeName}`,
    transform: trimNodePod,
    clock,
    log,
  });
  pods.addIndex(BY_ADDRESS, addressKeys);
  const gameServers = createInformer(client, GAMESERVERS, {
    fieldSelector: `status.nodeName=${nodeName}`,
    transform: trimGameServer,
    clock,
    log,
  });
  const recorder = createEventRecorder(client, { component: "node-sdk-server", clock, log });
  const folder = join(stateDir, "games");
  const shared = { ...options, pods, createEndpoints: endpointsFactory(clock, options.maxConnections) };
  const source = informerSource(gameServers);
  const writer = onceScheduled(detectStalledWatch(client, gameServers, clock), source);
  const games = new NodeGames({ ...shared, folder, gameServers, source, writer, recorder });
  options.metrics?.followGames(() => games.writeDelays());
  const router = new ConnectionRouter({ ...shared, games });

  const listeners: Server[] = [];
  const open = async (protocol: Protocol): Promise<number> => {
    const listener = createServer(SOCKET_OPTIONS, (socket) => router.accept(protocol, socket));
    listeners.push(listener);
    await listen(listener, { host, port: ports[protocol] });
    return (listener.address() as AddressInfo).port;
  };
  const server: Runnable = {
    name: "node SDK server",
    run: async (stop) => {
      try {
        await games.start();
        options.onListening({ grpc: await open("grpc"), http: await open("http") });
        await aborted(stop);
        if (signal.aborted) await outlastGames(pods, options.podUid);
      } finally {
        for (const listener of listeners) listener.close();
        await router.close();
        await games.close();
      }
    },
  };
  await mkdir(folder, { recursive: true, mode: 0o700 });
  await runGroups([[recorder], [stateLock(options)], [pods, gameServers], [server]], signal, log);
}

/** Keeps a new instance away from the state while the old one, after a forced deletion, is still writing it. */
function stateLock({ stateDir, clock, log }: NodeServerOptions): Runnable {
  const locked = Promise.withResolvers<void>();
  return {
    name: "state lock",
    ready: () => locked.promise,
    run: async (signal) => {
      const lock = createServer((socket) => socket.destroy());
      while (!lock.listening) {
        await listenOnSocket(lock, join(stateDir, "lock.sock")).catch((error: NodeJS.ErrnoException) => {
          if (error.code !== "EADDRINUSE") throw error;
          log.info({ stateDir }, "Waiting for the previous instance to stop");
          return clock.sleep(LOCK_RETRY_MS, signal);
        });
      }
      locked.resolve();
      await aborted(signal);
      lock.close();
    },
  };
}
