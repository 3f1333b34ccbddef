/** The SDK sidecar of a Kubernetes Pod. It watches its own GameServer, and serves the SDK ports and kubelet probes. */

import type { Server } from "node:http";
import type { FeatureGates } from "#api/agones/feature-gates.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import type { Client } from "#kube/client.ts";
import { createEventRecorder } from "#kube/runtime/event-recorder.ts";
import type { Informer } from "#kube/runtime/informer.ts";
import { createInformer } from "#kube/runtime/shared-informer.ts";
import type { AllowedHosts } from "#net/http/allowed-hosts.ts";
import { listen } from "#net/http/listen.ts";
import { createTimedServer } from "#net/http/peer-timeouts.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Logger } from "#runtime/logger.ts";
import { aborted, type Runnable, runGroups } from "#runtime/runnable.ts";
import { holdsAny } from "#runtime/socket-owner.ts";
import { informerSource, trimGameServer } from "../game-server-source.ts";
import { handleProbe } from "../health-probe.ts";
import { type EarlySdkPorts, type ListenerPair, SdkListeners } from "../listeners.ts";
import { GameRuns, type RunsOptions } from "../runs/game-runs.ts";
import { runnerRoute } from "../runs/runner-route.ts";
import { detectStalledWatch } from "../stalled-watch.ts";
import { isAbandoned } from "./decide-end.ts";
import { SidecarEnd } from "./sidecar-end.ts";
import { openSidecarState } from "./sidecar-state-file.ts";

export interface SidecarOptions {
  readonly namespace: string;
  readonly name: string;
  readonly gates: FeatureGates;
  readonly maxListItems?: number | undefined;
  /** Minimum time between two writes. */
  readonly intervalMs: number;
  /** The address to listen on. Empty for all interfaces. */
  readonly host: string;
  /** Absent in a Pod, where no browser can reach the port. */
  readonly allowedHosts?: AllowedHosts;
  readonly grpcPort: number;
  readonly httpPort: number;
  /** The SDK ports that are open already. Their connections are served once the state file is loaded. */
  readonly early?: EarlySdkPorts | undefined;
  /** Bound on all interfaces, because the kubelet probes from outside the Pod. */
  readonly healthPort: number;
  /** Keeps serving after a signal until the game calls Shutdown. For Pods whose containers are all signaled together. */
  readonly outlivesSignal: boolean;
  /** The file for pending changes. Empty disables persistence. */
  readonly stateFile: string;
  readonly client: Client;
  readonly clock: Clock;
  readonly log: Logger;
  readonly random?: () => number;
}

/** The GameServer does not exist, or the sidecar was stopped before loading it. The Pod's restart policy applies. */
export class SidecarError extends Error {
  override readonly name = "SidecarError";
  readonly code: "NoGameServer" | "NeverConnected";

  constructor(code: SidecarError["code"], message: string) {
    super(message);
    this.code = code;
  }
}

/** Time allowed to flush pending changes at shutdown. */
const STOP_BUDGET_MS = 1000;
/** The connections that are shared by lists, patches and events. The watch has its own connection. */
export const SIDECAR_CONNECTIONS = 2;

/**
 * Serves until `terminating` aborts and the game is finished, or until `forced` aborts. Rejects with `SidecarError`, with
 * `PortInUseError` for an SDK port, or with the first component failure. Ends at once if the server was deleted during its start.
 */
export async function runSidecar(
  options: SidecarOptions,
  terminating: AbortSignal,
  forced: AbortSignal,
): Promise<void> {
  const { log } = options;
  const state = await openSidecarState(options.stateFile, log);
  let ports: OpenPorts | undefined;
  const { informer, recorder, end, runs } = wireSidecar({
    ...options,
    ...state,
    reconnect: async () => ports?.reopen(),
  });
  const serving = Promise.withResolvers<void>();
  // The kernel drops a signal for process 1 that comes before its handler, and the kubelet does not repeat it.
  const abandoned = new AbortController();
  const server: Runnable = {
    name: "SDK server",
    run: async (signal) => {
      runs.session.start();
      ports = await open(runs, options);
      serving.resolve();
      try {
        const loaded = await Promise.race([found(informer, options), aborted(signal)]);
        if (loaded && isAbandoned(loaded)) abandoned.abort();
        await aborted(signal);
        if (!informer.synced) throw new SidecarError("NeverConnected", "terminated before the API server responded");
        if (options.outlivesSignal) await end.reached(forced);
      } finally {
        await runs.stop(STOP_BUDGET_MS);
        await ports.close();
      }
    },
  };
  // Open the ports before connecting to the API server. Calls that arrive early wait for the GameServer to load.
  const watching: Runnable = {
    name: informer.name,
    run: async (signal) => {
      await Promise.race([serving.promise, aborted(signal)]);
      await informer.run(signal);
    },
  };
  await runGroups([[watching, recorder], [server]], AbortSignal.any([terminating, abandoned.signal]), log);
}

type WiringOptions = Pick<SidecarOptions, "namespace" | "name" | "intervalMs" | "client" | "clock" | "log" | "random"> &
  Pick<RunsOptions, "resumed" | "kept" | "keep" | "reconnect">;

interface WiredSidecar {
  readonly informer: Informer<GameServer>;
  readonly recorder: Runnable;
  readonly end: SidecarEnd;
  readonly runs: GameRuns;
}

/** Everything of a sidecar but its ports and its state file. */
export function wireSidecar(options: WiringOptions): WiredSidecar {
  const { client, namespace, name, clock, log } = options;
  const watch = { namespace, fieldSelector: `metadata.name=${name}`, transform: trimGameServer, clock, log };
  const informer = createInformer(client, GAMESERVERS, watch);
  const recorder = createEventRecorder(client, { component: "gameserver-sidecar", clock, log });
  const source = informerSource(informer);
  const end = new SidecarEnd({ ...options, source });
  const runs = new GameRuns({
    ...options,
    random: options.random ?? Math.random,
    source,
    writer: detectStalledWatch(client, informer, clock),
    recorder,
    onAsked: (asked) => end.ask(asked),
  });
  return { informer, recorder, end, runs };
}

/** Resolves once the GameServer is loaded. Rejects if it does not exist. */
async function found(informer: Informer<GameServer>, { namespace, name, log }: SidecarOptions): Promise<GameServer> {
  await informer.ready();
  const gameServer = informer.lister.get(`${namespace}/${name}`);
  if (!gameServer) throw new SidecarError("NoGameServer", `GameServer ${namespace}/${name} not found`);
  log.info({}, "GameServer loaded");
  return gameServer;
}

interface OpenPorts {
  /** Serves the current run's session on new SDK listeners. */
  reopen(): Promise<void>;
  close(): Promise<void>;
}

async function open(runs: GameRuns, options: SidecarOptions): Promise<OpenPorts> {
  const { host, allowedHosts, grpcPort, httpPort, healthPort, gates, clock, log, random = Math.random } = options;
  const listeners = new SdkListeners({ host, portRange: { first: 0, last: 0 }, clock, random });
  const { maxListItems } = options;
  const page = runnerRoute(runs, (inode) => holdsAny(process.pid, [inode]));
  const openAt = (ports: Pick<ListenerPair, "grpcPort" | "httpPort">, early?: EarlySdkPorts): Promise<ListenerPair> =>
    listeners.open({ session: runs.session, gates, maxListItems, log, allowedHosts, ports, early, page });
  let pair = await openAt({ grpcPort, httpPort }, options.early);
  const health = createTimedServer(clock, (request, response) => {
    const { status, body } = handleProbe(runs, (request.url ?? "").replace(/\?.*/s, ""));
    response.writeHead(status, { "content-type": "text/plain; charset=utf-8" }).end(body);
  });
  // The kubelet never probes a system-assigned port, so such a port is not exposed on all interfaces.
  const place = { port: healthPort, ...(healthPort === 0 && host && { host }) };
  // Without this port the kubelet eventually restarts the sidecar. Keep serving the game until then.
  await listen(health, place).catch((error: unknown) =>
    log.error({ error, healthPort }, "failed to bind the health port"),
  );
  log.info({ grpcPort: pair.grpcPort, httpPort: pair.httpPort, healthPort: portOf(health) }, "SDK server is listening");
  return {
    reopen: async () => {
      await pair.close();
      pair = await openAt(pair);
    },
    close: async () => {
      health.close();
      health.closeAllConnections();
      await pair.close();
    },
  };
}

function portOf(server: Server): number | undefined {
  const address = server.address();
  return typeof address === "object" ? address?.port : undefined;
}
