/** The control plane of a cluster on one machine: API server, store, scheduler, garbage collector, controllers, allocation. */

import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { Registry } from "@prometheus-io/client";
import { AllocationEngine } from "#allocation/engine.ts";
import { pipelineToEngine } from "#allocation/pipeline.ts";
import { callMetric, createAllocationMetrics } from "#allocation/report/allocation-metrics.ts";
import { loadTracer } from "#allocation/report/load-tracer.ts";
import { mistakeMetric } from "#allocation/serve/request-options.ts";
import { TokenStore } from "#allocation/serve/token-store.ts";
import { parseFeatureGates } from "#api/agones/feature-gates.ts";
import { buildCustomResourceDefinitions } from "#api/definitions/crds.ts";
import { creationMetrics } from "#controllers/metrics/creation-metrics.ts";
import { stateMetrics } from "#controllers/metrics/state-metrics.ts";
import { portRanges } from "#controllers/ports/port-range.ts";
import { agonesAdmission } from "#extensions/admission.ts";
import { allocationGroup } from "#extensions/allocation-group.ts";
import { createClient } from "#kube/api-client.ts";
import { eventBudgetOf } from "#kube/runtime/event-budget.ts";
import { measuredTransport } from "#kube/transport/measured-transport.ts";
import { inProcessTransport } from "#kube/transport/transport-in-process.ts";
import { createAgentClient } from "#local-kube/node/agent-client.ts";
import { wireControllers } from "#manager/controllers.ts";
import { createMissing } from "#operations/apply.ts";
import { readManifests } from "#operations/manifests.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { ConfigError } from "#runtime/config.ts";
import type { Logger } from "#runtime/logger.ts";
import { defaultMetrics } from "#runtime/process-metrics.ts";
import { cacheMetrics, clientMetrics, droppedEventsMetric, workQueueMetrics } from "#runtime/prometheus.ts";
import { aborted, type Runnable, runGroups } from "#runtime/runnable.ts";
import { SocketTable } from "#runtime/socket-table.ts";
import { localWarningsAdmission } from "../manifest-support/admission.ts";
import { createServerWarnings } from "../manifest-support/server-events.ts";
import type { ControlPlaneMessage } from "../supervisor/control-plane-message.ts";
import { pendingUpgradeAdmission } from "../upgrade/admission.ts";
import { type ApiListeners, openListeners } from "./api-listeners.ts";
import { wireClusterServices } from "./cluster-services.ts";
import { type EmbeddedApi, openEmbeddedApi, openStore } from "./embedded-api.ts";
import { followLiveServers } from "./live-servers.ts";
import { metricsGroup } from "./metrics-group.ts";
import { type ServiceSettings, serviceListeners } from "./service-listeners.ts";
import { localServiceResolver } from "./service-resolver.ts";
import { snapshotCollector } from "./snapshot-collector.ts";
import { usageMetrics } from "./usage-metrics.ts";

export interface ControlPlaneOptions extends ServiceSettings {
  readonly apiPort: number;
  readonly numWorkers: number;
  readonly matchHistoryLimit?: number;
  readonly tracing?: boolean;
  readonly featureGates: string;
  /** A manifest file whose objects are created if they are missing. */
  readonly quickStart?: string;
  readonly version: string;
  readonly sidecarImage: string;
  readonly notify: (message: ControlPlaneMessage) => void;
  readonly log: Logger;
}

/** Runs until `stop` aborts. */
export async function runControlPlane(config: ControlPlaneOptions, stop: AbortSignal): Promise<void> {
  const { dataDir, apiPort, quickStart, version, notify, log } = config;
  const gates = parseFeatureGates(config.featureGates);
  const tracer = config.tracing ? await loadTracer("stadion", log) : undefined;
  mkdirSync(dataDir, { recursive: true, mode: 0o700 });
  // Open both early: the store starts in its own thread, and the node agent is already trying to connect.
  const store = openStore(dataDir, { clock, log });
  store.catch(() => {});
  const listeners = openListeners({ dataDir, apiPort, clock, log });

  const user = { username: "system:stadion", groups: ["system:masters"] };
  const transport = inProcessTransport((request) => api.handler(request), user);
  const registry = new Registry();
  // The default precision would wake an idle cluster a hundred times a second.
  defaultMetrics(registry, 1000);
  const client = createClient(measuredTransport(transport, clientMetrics(registry), clock));
  eventBudgetOf(client, clock).onDropped = droppedEventsMetric(registry);
  const sockets = new SocketTable(clock);
  const controllers = wireControllers({
    client,
    gates,
    ranges: portRanges({ min: config.minPort, max: config.maxPort }),
    // Named in error messages: the flag of `stadion start`.
    portSetting: "--game-ports",
    listeners: () => sockets.recent(),
    keepsFiles: true,
    // The supervisor passes `--node-address` under this name.
    addressSetting: config.allocatorName,
    resolveService: localServiceResolver(client),
    workers: config.numWorkers,
    historyLimit: config.matchHistoryLimit,
    metrics: {
      queues: workQueueMetrics(registry),
      caches: cacheMetrics(registry),
      creations: creationMetrics(registry),
    },
    pod: { version, sidecar: { image: config.sidecarImage, requestsRateLimit: "500ms" } },
    clock,
    log,
  });
  const services = wireClusterServices({ client, clock, log });
  const { gameServers, pods } = controllers.informers;
  const warnings = createServerWarnings({
    informers: controllers.informers,
    recorder: controllers.recorderFor("local-cluster"),
    clock,
  });
  const agent = createAgentClient(join(dataDir, "agent.sock"));
  const living = followLiveServers({ agent, gameServers, pods, clock });
  const state = stateMetrics(registry, {
    ...controllers.informers,
    autoscalers: controllers.autoscalers,
    demands: controllers.demands,
    endings: controllers.endings,
    gates,
    clock,
  });
  usageMetrics(registry, { agent, gameServers });
  const metrics = createAllocationMetrics(registry);
  const engine = new AllocationEngine({
    metrics,
    client,
    gameServers,
    weightedSets: controllers.informers.gameServerSets,
    closedSets: controllers.informers.gameServerSets,
    autoscalers: controllers.autoscalers,
    living,
    nodeCounts: controllers.nodeCounts,
    gates,
    recorder: controllers.recorderFor("GameServerAllocation-Allocator"),
    resolveService: localServiceResolver(client),
    clock,
    log,
  });
  const countCall = callMetric(registry);
  const allocator = pipelineToEngine(engine, {
    client,
    gameServers,
    pods,
    gates,
    metrics,
    countCall,
    replicaName: "local",
    tracer,
    storeProblem: () => api.storeProblem(),
    clock,
    log,
  });
  const { allocate, matches, onOverload, onRejected, checkApi, runnables } = allocator;
  const tokenStore = config.allocatorTokens ? new TokenStore(client, { clock, log }) : undefined;
  const countMistakes = mistakeMetric(registry);
  const endpoints = serviceListeners({
    ...config,
    countMistakes,
    tokenStore,
    allocate,
    matches,
    onOverload,
    onRejected,
    client,
    checkApi,
    gates,
    registry,
    clock,
  });
  const api: EmbeddedApi = await openEmbeddedApi({
    dataDir,
    store,
    listeners,
    admission: [
      agonesAdmission({ gates, version, client, clock }),
      localWarningsAdmission(controllers.informers.nodes.lister, client),
      pendingUpgradeAdmission(dataDir),
    ],
    groups: [
      allocationGroup({ allocate, matches, gates, stopping: stop, countMistakes, clock }),
      metricsGroup({ agent, client, clock }),
    ],
    definitions: buildCustomResourceDefinitions({ gates }),
    version,
    clock,
    log,
  });

  const report: Runnable = {
    name: "start report",
    run: async (signal) => {
      notify({ type: "ready", address: await listeners.address });
      if (quickStart)
        await readManifests(quickStart)
          .then((manifests) => createMissing(transport, manifests))
          .catch((error: unknown) => log.error({ error }, "cannot create the quick-start fleet"));
      void living.reported().then(() => notify({ type: "started" }));
      await aborted(signal);
    },
  };
  try {
    await bound(listeners, apiPort);
    await runGroups(
      [
        [api.server],
        tokenStore ? [...runnables, tokenStore] : runnables,
        [endpoints],
        [report],
        ...merged(services, [
          ...controllers.groups,
          [living, state, warnings, snapshotCollector(dataDir, client, clock, log)],
        ]),
      ],
      stop,
      log,
    );
  } finally {
    await api.close();
  }
}

/** Merges two start orders group by group. */
function merged(
  first: readonly (readonly Runnable[])[],
  second: readonly (readonly Runnable[])[],
): readonly (readonly Runnable[])[] {
  return Array.from({ length: Math.max(first.length, second.length) }, (_, at) => [
    ...(first[at] ?? []),
    ...(second[at] ?? []),
  ]);
}

async function bound(listeners: ApiListeners, apiPort: number): Promise<void> {
  try {
    await listeners.bound;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "EADDRINUSE") throw error;
    throw new ConfigError([
      `port ${apiPort} of 127.0.0.1 is in use: choose another with --api-port, or 0 to let the system choose`,
    ]);
  }
}
