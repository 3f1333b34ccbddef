/**
 * One SDK server for all game servers of a machine: each has a gRPC and an HTTP port of its own, all share handlers,
 * routes, the watch and the client. The node agent runs it in place of the container `agones-gameserver-sidecar`.
 */

import { GRPC_PORT_ENV, HTTP_PORT_ENV } from "#api/agones/constants.ts";
import type { Pod } from "#api/core/pod.ts";
import type { ReportRun } from "#api/core/supervision.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { controllerOf } from "#api/meta/object.ts";
import { type PortRange, SDK_PORTS } from "#api/stadion/port-range.ts";
import type { Writer } from "#kube/client.ts";
import type { EventRecorder } from "#kube/runtime/event-recorder.ts";
import { MAX_CONNECTIONS } from "#net/grpc/listener.ts";
import type { AllowedHosts } from "#net/http/allowed-hosts.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Logger } from "#runtime/logger.ts";
import type { GameServerSource } from "./game-server-source.ts";
import { GameStreams, streamsIn } from "./game-streams.ts";
import { handleProbe, type ProbeResponse } from "./health-probe.ts";
import { levelLogger } from "./level-logger.ts";
import type { ListenerPair, OpenOptions, SdkListeners } from "./listeners.ts";
import { GameRuns } from "./runs/game-runs.ts";
import { wrapperRoute } from "./runs/runner-route.ts";
import { settingsOf } from "./settings.ts";
import { restoreChanges, type StoredChanges, storedAsJson } from "./writes/stored-changes.ts";

/** Describes the container that this server replaces. A subset of the node agent's `HandlerContainerContext`. */
export interface SdkServerContext {
  readonly pod: Pod;
  readonly environment: Readonly<Record<string, string>>;
  readonly args: readonly string[];
  /** Used at the first start if they are free. */
  readonly preferredPorts?: OpenOptions["preferred"];
  /** The state last passed to `save`. Absent on the Pod's first start. */
  readonly saved: JsonObject | undefined;
  /** The saved SDK state of every Pod on the node, running or not. */
  allSaved(): Iterable<JsonObject | undefined>;
  save(state: JsonObject): Promise<void>;
}

/** One running SDK server; a `HandlerContainer` of the node agent. */
export interface SdkServer {
  /** The variables that the game uses to connect. */
  readonly environment: Readonly<Record<string, string>>;
  probe(port: number, path: string): Promise<ProbeResponse>;
  readonly reportRun: ReportRun;
  /** Flushes pending changes for up to a second, journals the rest, and closes the ports. */
  stop(): Promise<void>;
}

export interface SdkServersOptions {
  readonly source: GameServerSource;
  readonly client: Pick<Writer, "patch">;
  readonly recorder: EventRecorder;
  readonly clock: Clock;
  readonly log: Logger;
  /** The address to bind. Default `127.0.0.1`, so that only local games can connect. */
  readonly host?: string;
  /** Names besides loopback that the HTTP ports accept as `Host` and `Origin`. */
  readonly allowedHosts?: AllowedHosts;
  /** Default `SDK_PORTS`. */
  readonly portRange?: PortRange;
  readonly random?: () => number;
}

/** Time allowed to flush pending changes at shutdown. */
const STOP_BUDGET_MS = 1000;
/** Time for a game to reopen its streams after a restart: two health periods of the default length. */
const STREAM_GRACE_MS = 10_000;

/** The ports used before a restart cannot be bound again, and the game cannot learn new ones. */
class SdkPortsLostError extends Error {
  override readonly name = "SdkPortsLostError";
  readonly code = "SdkPortsLost";
}

/**
 * `start` serves one game server. The first start picks two free, unassigned ports and persists them with `save`. A
 * restart binds the same ports or rejects with `SdkPortsLostError`. Invalid container settings also reject.
 */
export function createSdkServers(options: SdkServersOptions): {
  start(context: SdkServerContext): Promise<SdkServer>;
  /** Preloads the modules for the first `start`, which takes 50 ms or more. Call it while the agent is idle. */
  load(): Promise<void>;
  /**
   * Prepares to stop for an upgrade, so that no game with a stream can call `Allocate()` or `Reserve()` any more. Returns false, and
   * changes nothing, if one has just done so.
   */
  tryClose(): boolean;
} {
  const {
    host = "127.0.0.1",
    allowedHosts = new Set<string>(),
    portRange = SDK_PORTS,
    random = Math.random,
    clock,
    log,
  } = options;
  let listeners: Promise<SdkListeners> | undefined;
  const served = new Map<GameRuns, GameStreams>();
  const loadListeners = async (): Promise<SdkListeners> => {
    const { SdkListeners } = await import("./listeners.ts");
    return new SdkListeners({ host, portRange, clock, random });
  };

  return {
    load: async () => {
      listeners ??= loadListeners();
      await listeners;
    },
    tryClose: () => {
      const sessions = [...served].filter(([, { held }]) => held.length > 0).map(([{ session }]) => session);
      if (sessions.some((session) => session.isTakenDuringUpgrade)) return false;
      for (const session of sessions) session.refuseTaking();
      return true;
    },
    start: async (context) => {
      const { namespace, name, intervalMs, gates, logLevel } = settingsOf(context.environment, context.args);
      const gsKey = `${namespace}/${name}`;
      const ownLog = levelLogger(log.child({ gsKey }), logLevel);
      const kept = restoreChanges(context.saved, ownLog);
      let ports = portsIn(context.saved);
      const resumed = ports !== undefined;
      const streams: GameStreams = new GameStreams({
        saved: streamsIn(context.saved?.streams),
        graceMs: STREAM_GRACE_MS,
        session: () => runs.session,
        server: () => options.source.get(namespace, name),
        save: () => runs.session.saveJournal(),
        clock,
      });
      const keep = (content: StoredChanges) =>
        context.save({ ...ports, streams: streams.held, ...storedAsJson(content) });
      // Save before the first write, so that a later process never reuses this one's marks.
      if (resumed)
        await keep(kept).catch((error: unknown) => ownLog.error({ error }, "the SDK server cannot persist changes"));
      const runs = new GameRuns({
        namespace,
        name,
        uid: controllerOf(context.pod)?.uid,
        source: options.source,
        writer: options.client,
        recorder: options.recorder,
        clock,
        log: ownLog,
        intervalMs,
        resumed,
        kept,
        keep,
        random,
        reconnect: async () => {
          await pair.close();
          streams.reset();
          pair = await open();
        },
      });
      listeners ??= loadListeners();
      const loaded = await listeners;
      let isCrowded = false;
      const onConnectionLimit = (): void => {
        if (isCrowded) return;
        isCrowded = true;
        ownLog.warn({ limit: MAX_CONNECTIONS }, "too many SDK connections from the game: closing idle connections");
      };
      const reserved = resumed ? undefined : portsOfAll(context.allSaved());
      const open = (): Promise<ListenerPair> =>
        openListeners(
          loaded,
          ports,
          {
            session: runs.session,
            gates,
            log: ownLog,
            allowedHosts,
            onConnectionLimit,
            aroundGrpc: streams.follow,
            reserved,
            page: wrapperRoute(runs),
            preferred: context.preferredPorts,
          },
          gsKey,
        );
      let pair = await open();
      ports = { grpcPort: pair.grpcPort, httpPort: pair.httpPort };
      try {
        if (!resumed) await keep(kept);
      } catch (error) {
        await pair.close();
        throw error;
      }
      runs.session.start();
      streams.awaitReconnect();
      ownLog.debug(ports, "SDK server started");
      served.set(runs, streams);
      return serverOf(
        runs,
        streams,
        () => pair,
        () => served.delete(runs),
      );
    },
  };
}

async function openListeners(
  listeners: SdkListeners,
  ports: Pick<ListenerPair, "grpcPort" | "httpPort"> | undefined,
  options: OpenOptions,
  gsKey: string,
): Promise<ListenerPair> {
  try {
    return await listeners.open({ ...options, ports });
  } catch (error) {
    if (!ports) throw error;
    throw new SdkPortsLostError(
      `the SDK server of ${gsKey} is no longer reachable by its game: ${(error as Error).message}`,
      { cause: error },
    );
  }
}

function serverOf(runs: GameRuns, streams: GameStreams, pair: () => ListenerPair, onStop: () => void): SdkServer {
  return {
    environment: { [GRPC_PORT_ENV]: String(pair().grpcPort), [HTTP_PORT_ENV]: String(pair().httpPort) },
    probe: async (_port, path) => handleProbe(runs, path),
    reportRun: (report, signal) => runs.report(report, signal),
    stop: async () => {
      onStop();
      streams.stop();
      await runs.stop(STOP_BUDGET_MS);
      await pair().close();
    },
  };
}

function portsOfAll(states: Iterable<JsonObject | undefined>): ReadonlySet<number> {
  const all = new Set<number>();
  for (const state of states) {
    const ports = portsIn(state);
    if (ports) all.add(ports.grpcPort).add(ports.httpPort);
  }
  return all;
}

function portsIn(saved: JsonObject | undefined): { grpcPort: number; httpPort: number } | undefined {
  const { grpcPort, httpPort } = saved ?? {};
  return typeof grpcPort === "number" && typeof httpPort === "number" ? { grpcPort, httpPort } : undefined;
}
