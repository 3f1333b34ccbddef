/**
 * The node agent runs the pods bound to its node as local processes. The processes outlive the agent, and the next
 * agent that uses the same state folder adopts them.
 */

import { existsSync } from "node:fs";
import { join } from "node:path";
import type { NodeAddress } from "#api/core/node.ts";
import type { Container, Pod, ResourceList } from "#api/core/pod.ts";
import { PODS } from "#api/core/resources.ts";
import { awaitsLaunch } from "#api/core/supervision.ts";
import type { NodeUsage } from "#api/core/usage.ts";
import { statusError } from "#api/meta/status.ts";
import { timeText } from "#api/meta/time.ts";
import type { Client } from "#kube/client.ts";
import { createEventRecorder } from "#kube/runtime/event-recorder.ts";
import { createInformer } from "#kube/runtime/shared-informer.ts";
import { type Clock, wallTimeOf } from "#runtime/clock.ts";
import type { Logger } from "#runtime/logger.ts";
import { aborted, type Runnable, runGroups } from "#runtime/runnable.ts";
import { Semaphore } from "#runtime/semaphore.ts";
import { type ContainerInfo, createAgentServer, type Keep } from "./agent-server.ts";
import type { Environment } from "./environment/container-environment.ts";
import type { NodeFacts } from "./environment/downward-api.ts";
import type { StartHandlerContainer } from "./handler-container.ts";
import { createHandlerRuntime } from "./handler-runtime.ts";
import type { ImageResolver } from "./image-resolver.ts";
import { EndedLogs } from "./logs/ended-logs.ts";
import { LogRotator } from "./logs/log-rotator.ts";
import { MatchLogs, type WatchMatches } from "./logs/match-logs.ts";
import { openMatchLog, openPodLog } from "./logs/pod-log.ts";
import { ServerFiles } from "./logs/server-files.ts";
import { createNodeRegistration, machineInfo, machineLabels } from "./node-registration.ts";
import { containersOf } from "./pod/decide-pod.ts";
import { killTimeOf } from "./pod/decide-restart.ts";
import { createPodEvents } from "./pod/pod-events.ts";
import { PodWorker, type PodWorkerOptions } from "./pod/pod-worker.ts";
import { PodWorkers } from "./pod/pod-workers.ts";
import { attemptProbe } from "./pod/probe-attempt.ts";
import { type HostProcess, logFileOf, type ProcessHost } from "./process/process-host.ts";
import { createProcessRuntime } from "./process/process-runtime.ts";
import { removeStopReport, shutDownPods } from "./shutdown.ts";
import { type DescribeServer, LogKeepingStore } from "./state/pod-store.ts";
import { openStateFolder, type StateFolder } from "./state/state-folder.ts";
import { sessionFor } from "./streams/sessions.ts";
import { UsageMonitor, type UsageOptions } from "./usage/usage-monitor.ts";

export interface NodeAgentOptions {
  readonly client: Client;
  readonly nodeName: string;
  /** The first InternalIP, or else ExternalIP, is reported as the pods' address. */
  readonly addresses: readonly NodeAddress[];
  /** `cpu`, `memory`, `pods`; see `machineCapacity`. */
  readonly capacity: ResourceList;
  /** Must not be shared with another node. */
  readonly stateFolder: string;
  readonly socketPath: string;
  readonly images: ImageResolver;
  /** Containers that run inside the agent process, by container name. */
  readonly handlers: ReadonlyMap<string, StartHandlerContainer>;
  readonly host: ProcessHost;
  readonly clock: Clock;
  readonly log: Logger;
  /** The Stadion version reported in the node's status. */
  readonly version: string;
  /** Identifies the build, so that a client can detect an outdated agent. */
  readonly build?: string;
  /** The agent's arguments, so that a client can detect changed settings. */
  readonly settings?: readonly string[];
  /** Variables for every process, such as PATH and HOME. Nothing else is inherited from the agent. */
  readonly baseEnvironment: Environment;
  /** Further variables for a container, such as `STADION_PORT_<NAME>` for ports that only the game server names. */
  readonly environmentFor?: (pod: Pod, container: Container) => Promise<Environment> | Environment;
  /** Looks up a pod's game server, whose ending decides how long the logs are kept. */
  readonly describeServer?: DescribeServer;
  readonly watchMatches?: WatchMatches;
  /** Without these options, memory and CPU are not measured. */
  readonly usage?: UsageOptions | undefined;
  /** Pods are not managed until this resolves, for example once caches have synced. Default: no wait. */
  readonly prepared?: () => Promise<unknown>;
  /** Called when a stop request arrives on the socket. Must abort the signal passed to `run`. */
  readonly onStop: () => void;
  /** Called before a stop for an upgrade. Returning false refuses that stop. */
  readonly tryClose?: () => boolean;
  /** What happens to pods if the signal aborts without a stop request. Default `servers`: they keep running. */
  readonly keep?: Keep;
  /** The size at which a container's log is rotated. Default 10 MiB. */
  readonly maxLogBytes?: number;
}

const MAX_CONCURRENT_WRITES = 32;
export const DEFAULT_LOG_BYTES = 10 * 1024 * 1024;

export interface NodeAgent extends Runnable {
  /** Resolves once pods are listed and previous state is recovered. Rejects if the agent fails to start. */
  ready(): Promise<void>;
}

/** `run` rejects with `AgentRunningError` if another agent is listening on the socket. */
export function createNodeAgent(options: NodeAgentOptions): NodeAgent {
  return new ProcessNodeAgent(options);
}

class ProcessNodeAgent implements NodeAgent {
  readonly name = "node agent";
  readonly #options: NodeAgentOptions;
  readonly #node: NodeFacts;
  readonly #ready = Promise.withResolvers<void>();
  #isReady = false;
  /** Whether the pod watch is open. */
  #hears = false;
  #keep: Keep;
  #isStoppingPods = false;

  constructor(options: NodeAgentOptions) {
    this.#options = options;
    this.#keep = options.keep ?? "servers";
    this.#node = factsOf(options);
    this.#ready.promise.catch(() => {});
  }

  ready(): Promise<void> {
    return this.#ready.promise;
  }

  async run(signal: AbortSignal): Promise<void> {
    const { stateFolder, clock, log } = this.#options;
    try {
      const folder = await openStateFolder(
        stateFolder,
        (file, error) => log.error({ file, error }, "Skipping corrupt pod state"),
        (error) => log.warn({ error }, "Leaving a mount point in the files of a deleted pod"),
      );
      const files = new ServerFiles(folder.path);
      const endedLogs = new EndedLogs({ path: join(folder.path, "ended"), folder, files, clock, log });
      const endedMatches = new EndedLogs({ path: join(folder.path, "matches"), folder, clock, log });
      try {
        await this.#runAll(folder, endedLogs, endedMatches, signal);
      } finally {
        await endedLogs.close();
        await endedMatches.close();
        await folder.close();
      }
    } catch (error) {
      this.#ready.reject(error);
      throw error;
    }
  }

  async #runAll(
    folder: StateFolder,
    endedLogs: EndedLogs,
    endedMatches: EndedLogs,
    signal: AbortSignal,
  ): Promise<void> {
    const { client, clock, log, socketPath, onStop, version, build } = this.#options;
    const { settings = [], maxLogBytes = DEFAULT_LOG_BYTES } = this.#options;
    const recovered = new Map<string, HostProcess>();
    const recorder = createEventRecorder(client, { component: "kubelet", clock, log });
    const matchLogs = new MatchLogs({ folder, kept: endedMatches, clock, log });
    const store = new LogKeepingStore(folder, endedLogs, this.#options.describeServer, matchLogs);
    const events = createPodEvents(recorder);
    const workers: PodWorkers = this.#workers(folder, store, recovered, events, (id) => monitor?.usageOf(id));
    const { usage } = this.#options;
    const monitor = usage && new UsageMonitor({ ...usage, workers: () => workers.list(), events, clock, log });
    const containers = () => describeContainers(workers, folder, clock);
    const files = () => containers().flatMap(({ state, logFile }) => (state === "running" ? [logFile] : []));
    const keeper = new LogRotator({ files, maxBytes: maxLogBytes, clock, log });
    const logSources = { workers, folder, endedLogs, matchLogs, keeper, clock, recovered: () => this.#isReady };
    const startedAt = timeText(clock.now());
    const server = createAgentServer({
      socketPath,
      containers,
      endedPods: () => endedLogs.list(),
      matches: () => matchLogs.list(),
      usage: () => lastSample(monitor),
      identity: () => ({
        node: this.#node.nodeName,
        pid: process.pid,
        version,
        ...(build !== undefined && { build }),
        settings,
        startedAt,
        ready: this.#isReady && this.#hears,
        ...(this.#isStoppingPods && { stopping: true }),
      }),
      openLog: (query, gone) => (query.matchUid ? openMatchLog : openPodLog)(query, logSources, gone),
      sessionFor: (query) => sessionFor(query, logSources, log),
      tryClose: this.#options.tryClose,
      stop: (keep, now) => {
        if (!this.#isStoppingPods) this.#keep = keep;
        if (now) workers.endGracePeriods();
        onStop();
      },
      clock,
    });
    const pods: Runnable = {
      name: "pods",
      run: (own) => this.#runPods(workers, folder, store, matchLogs, recovered, own),
    };
    await runGroups(
      [[server], [recorder, keeper, endedLogs, endedMatches, this.#registration()], monitor ? [pods, monitor] : [pods]],
      signal,
      log,
    );
  }

  #workers(
    folder: StateFolder,
    store: LogKeepingStore,
    recovered: Map<string, HostProcess>,
    events: ReturnType<typeof createPodEvents>,
    usageOf: PodWorkerOptions["usageOf"],
  ): PodWorkers {
    const { client, clock, log, host, images, baseEnvironment, environmentFor } = this.#options;
    const shared = { reader: client, node: this.#node, folder, events, clock };
    const runtime = createProcessRuntime({
      ...shared,
      host,
      images,
      baseEnvironment,
      environmentFor,
      recovered,
      handlers: this.#options.handlers,
    });
    const handlers = new Map(
      [...this.#options.handlers].map(([name, start]) => [name, createHandlerRuntime({ ...shared, start })]),
    );
    const each: PodWorkerOptions = {
      writer: client,
      turns: new Semaphore(MAX_CONCURRENT_WRITES),
      store,
      addresses: this.#node,
      runtime,
      handlers,
      attempt: attemptProbe,
      usageOf,
      events,
      clock,
      log,
    };
    return new PodWorkers((pod, gone) => new PodWorker(pod, each, gone));
  }

  #registration(): Runnable {
    const { client, clock, log, nodeName, addresses, capacity, host, version } = this.#options;
    const lacking = Object.entries(host.capabilities()).flatMap(([name, has]) => (has ? [] : [name]));
    return createNodeRegistration({
      client,
      clock,
      log,
      node: {
        name: nodeName,
        addresses,
        capacity,
        labels: machineLabels(nodeName),
        annotations: { "stadion.dev/not-enforced": lacking.join(",") },
        nodeInfo: machineInfo(version),
      },
    });
  }

  async #runPods(
    workers: PodWorkers,
    folder: StateFolder,
    store: LogKeepingStore,
    matchLogs: MatchLogs,
    recovered: Map<string, HostProcess>,
    signal: AbortSignal,
  ): Promise<void> {
    const { client, clock, log, host, images, prepared } = this.#options;
    const informer = createInformer(this.#observed(client), PODS, {
      fieldSelector: `spec.nodeName=${this.#node.nodeName}`,
      clock,
      log,
    });
    const watching = informer.run(signal);
    await removeStopReport(folder.path).catch((error: unknown) =>
      log.warn({ error }, "Failed to remove the stop report"),
    );
    await Promise.race([prepared?.(), aborted(signal)]);
    for (const [runFile, process] of await host.recover(folder.path)) recovered.set(runFile, process);
    await store.refresh().catch((error: unknown) => log.warn({ error }, "Failed to save pod state"));
    const unwatch = this.#options.watchMatches?.((version) => matchLogs.observeServer(version));
    if (!signal.aborted) workers.follow(informer);
    const forget = images.onChange?.(() => workers.retryImages());
    const synced = informer.ready().then(async () => {
      if (signal.aborted) return;
      const { removed } = await workers.endLeftovers(store, () => recovered.values(), clock);
      this.#isReady = true;
      this.#ready.resolve();
      await removed;
    });
    synced.catch((error: unknown) => log.error({ error }, "Failed to clean up files of deleted pods"));
    await watching;
    forget?.();
    this.#isStoppingPods = this.#keep === "none";
    if (this.#isStoppingPods)
      await shutDownPods(workers, folder.path, clock).catch((error: unknown) =>
        log.warn({ error }, "Failed to write the stop report"),
      );
    await workers.detach();
    await host.finishSweeps?.();
    unwatch?.();
    if (this.#isStoppingPods) await folder.removeSharedFolders();
  }

  /** Wraps the client to track whether a watch is open. */
  #observed(client: Client): Pick<Client, "list" | "watch"> {
    const noted = async function* <T>(batches: AsyncIterable<T>, ended: () => void): AsyncGenerator<T> {
      try {
        yield* batches;
      } finally {
        ended();
      }
    };
    return {
      list: (type, options) => client.list(type, options),
      watch: async (type, options) => {
        const batches = await client.watch(type, options);
        this.#hears = true;
        return noted(batches, () => {
          this.#hears = false;
        });
      },
    };
  }
}

function lastSample(monitor: UsageMonitor | undefined): NodeUsage {
  if (monitor?.last) return monitor.last;
  const why = monitor ? "the node agent has no sample yet" : "the local cluster measures memory and CPU only on Linux";
  throw statusError("ServiceUnavailable", why);
}

function factsOf({ nodeName, addresses, capacity }: NodeAgentOptions): NodeFacts {
  const ofType = (type: string) => addresses.flatMap((each) => (each.type === type ? [each.address] : []));
  const internal = ofType("InternalIP");
  const podIPs = internal.length > 0 ? internal : ofType("ExternalIP").slice(0, 1);
  const [hostIP = ""] = podIPs;
  return { nodeName, hostIP, podIPs, allocatable: capacity };
}

function describeContainers(workers: PodWorkers, folder: StateFolder, clock: Clock): readonly ContainerInfo[] {
  return workers.list().flatMap((worker) => {
    const { namespace = "", name: pod = "", uid = "" } = worker.pod.metadata;
    return containersOf(worker.pod).flatMap(({ name: container }) => {
      const view = worker.views.get(container);
      if (!view || worker.isHandler(container)) return [];
      const { state, restartCount } = view;
      const logFile = logFileOf(folder.runFile(uid, container, restartCount));
      const pid = worker.pidOf(container);
      const idle = (state.kind !== "ended" && awaitsLaunch(worker.pod, container) && !existsSync(logFile)) || undefined;
      const takenPorts = worker.takenPortsOf(container);
      const killTime = killTimeOf(state);
      const killAt = killTime === undefined ? undefined : wallTimeOf(killTime, clock);
      const details = { pid, idle, logFile, killAt, ...(takenPorts.length > 0 && { takenPorts }) };
      return [{ namespace, pod, container, state: state.kind, restartCount, ...details }];
    });
  });
}
