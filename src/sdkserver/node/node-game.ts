/** One game on the node: its session, its state on disk, and the start of its health checks. */
import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import type { FeatureGates } from "#api/agones/feature-gates.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { Pod } from "#api/core/pod.ts";
import type { Client } from "#kube/client.ts";
import { healthRulesOf } from "#rules/gameserver/health-rules.ts";
import { launchesOnAllocation } from "#rules/gameserver/launch.ts";
import { GameStreams } from "../game-streams.ts";
import { GameRuns } from "../runs/game-runs.ts";
import { runnerRoute } from "../runs/runner-route.ts";
import { sdkMethods } from "../sdk-handlers.ts";
import type { SessionOptions } from "../session-options.ts";
import { openSidecarState } from "../sidecar/sidecar-state-file.ts";
import { limitCalls } from "./call-limits.ts";
import { earlySource } from "./early-source.ts";
import type { Endpoints, EndpointsFactory } from "./endpoints.ts";
import type { NodeMetrics } from "./node-metrics.ts";
import { gameContainer, runningForwarder } from "./node-pods.ts";
import { StreamFiles } from "./stream-files.ts";

export interface NodeGameOptions
  extends Pick<
    SessionOptions,
    "namespace" | "name" | "uid" | "source" | "writer" | "recorder" | "clock" | "log" | "intervalMs"
  > {
  readonly folder: string;
  readonly client: Client;
  readonly metrics?: NodeMetrics | undefined;
  readonly gates: FeatureGates;
  readonly maxListItems?: number | undefined;
  readonly callsPerSecond: number;
  readonly createEndpoints: EndpointsFactory;
}

export interface NodeGame extends Endpoints {
  /** Starts the health checks once the game's container runs. A sidecar leaves this to the kubelet's first probe. */
  observe(pod: Pod, gameServer: GameServer): void;
  writeDelayMs(): number;
}

/** Time for pending writes at shutdown. The rest stays on disk. */
const STOP_BUDGET_MS = 1000;
/** Time for games to reconnect after a restart. On Linux, a connection attempt to the old Pod can hang for over two minutes. */
const RECONNECT_GRACE_MS = 180_000;
/** Time for a game to reopen its gRPC streams. It is shorter, because an idle server cannot be allocated meanwhile. */
const STREAM_GRACE_MS = 20_000;

/** True if the server has no process until it is allocated. */
const awaitsLaunch = (server: GameServer | undefined): boolean =>
  server?.status?.state === "Ready" &&
  launchesOnAllocation(server.spec) &&
  !healthRulesOf(server.spec).hasOtherContainers;

/** Disk errors are logged and do not reject: calls then succeed only once they are written to the API. */
export async function openNodeGame(options: NodeGameOptions): Promise<NodeGame> {
  const { folder, gates, maxListItems, callsPerSecond, clock, log } = options;
  const logDiskError = (error: unknown): void => log.error({ error, folder }, "Cannot write the game's state");
  await mkdir(folder, { recursive: true, mode: 0o700 }).catch(logDiskError);
  const state = await openSidecarState(join(folder, "changes.json"), log);
  const reconnect = async (): Promise<void> => {
    cancelGrace?.();
    streams.reset();
    const last = endpoints;
    endpoints = openEndpoints();
    await last.close();
  };
  const runs = new GameRuns({ ...options, ...state, source: earlySource(options), random: Math.random, reconnect });
  runs.session.start();

  const server = (): GameServer | undefined => options.source.get(options.namespace, options.name);
  const files = new StreamFiles(folder, logDiskError);
  const streams: GameStreams = new GameStreams({
    // A file can be left from an earlier run.
    saved: awaitsLaunch(server()) ? [] : files.read(),
    graceMs: STREAM_GRACE_MS,
    session: () => runs.session,
    server,
    save: () => files.write(streams.held),
    clock,
  });
  streams.awaitReconnect();

  // A resumed session suspends health checks until the next ping, since some gRPC clients never reopen their stream.
  // A game that has not used such a stream reconnects for its next ping, so its checks resume after a grace period.
  // Another container may have lost its stream at the end of an earlier run.
  const mayUseStream = (spec = server()?.spec): boolean =>
    streams.held.includes("health") || (!!spec?.reuse && healthRulesOf(spec).hasOtherContainers);
  let cancelGrace: (() => void) | undefined;
  const startGrace = (): void => {
    cancelGrace = clock.after(RECONNECT_GRACE_MS, () => mayUseStream() || runs.session.ping());
  };
  if (state.resumed) startGrace();

  // To the game, a restart of the forwarder is a restart of the SDK server. A broken stream is no proof of one: the game may have died.
  let forwarder: number | "down" | undefined;
  const observeForwarder = (pod: Pod): void => {
    const last = forwarder;
    forwarder = runningForwarder(pod) ?? (last === undefined ? undefined : "down");
    if (last === undefined || last === forwarder) return;
    cancelGrace?.();
    runs.session.awaitReconnect();
    if (gameContainer(pod)?.state?.running) streams.awaitReconnect();
    if (forwarder !== "down") startGrace();
  };

  const openEndpoints = (): Endpoints => {
    const { session } = runs;
    const http = limitCalls(sdkMethods(session, gates, log, maxListItems), callsPerSecond, clock, options.metrics);
    return options.createEndpoints({ grpc: streams.follow(http), http }, runnerRoute(runs), {
      number: runs.run,
      onHealthReopened: () => session.expectPings(),
    });
  };
  let endpoints = openEndpoints();

  let cancelHealthStart: (() => void) | undefined;
  return {
    serve: (protocol, socket) => endpoints.serve(protocol, socket),
    writeDelayMs: () => runs.session.writeDelayMs,
    observe: (pod, { spec }) => {
      observeForwarder(pod);
      const container = gameContainer(pod);
      if (cancelHealthStart || !container?.state?.running || container.started === false) return;
      const { needsPings, delayMs } = healthRulesOf(spec);
      if (!needsPings) return;
      const elapsedMs = state.resumed ? clock.now() - Date.parse(container.state.running.startedAt ?? "") || 0 : 0;
      cancelHealthStart = clock.after(Math.min(Math.max(0, delayMs - elapsedMs), delayMs), () => runs.probe());
    },
    close: async () => {
      cancelGrace?.();
      cancelHealthStart?.();
      streams.announceRestart();
      streams.stop();
      await runs.stop(STOP_BUDGET_MS);
      await Promise.all([endpoints.close(), files.flush()]);
    },
  };
}
