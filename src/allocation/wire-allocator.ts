/** Builds the allocation function of a process that runs the engine itself. */
import { ALLOCATION_WEIGHT_LABEL } from "#api/agones/constants.ts";
import type { FeatureGates } from "#api/agones/feature-gates.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { NodeTaints } from "#api/agones/leaving-node.ts";
import { GAMESERVERS, GAMESERVERSETS } from "#api/agones/resources.ts";
import { FLEETAUTOSCALERS } from "#api/autoscaling/resources.ts";
import { NODES } from "#api/core/resources.ts";
import { shareEqualParts, trimNode } from "#kube/caches/cache-transforms.ts";
import { NodeCounts } from "#kube/caches/node-counts.ts";
import type { Client } from "#kube/client.ts";
import { createEventRecorder } from "#kube/runtime/event-recorder.ts";
import { createInformer } from "#kube/runtime/shared-informer.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Logger } from "#runtime/logger.ts";
import type { CacheMetrics } from "#runtime/metrics.ts";
import type { Runnable } from "#runtime/runnable.ts";
import { limitRequests, type RequestLimitOptions } from "./admit/request-limits.ts";
import { type Allocate, fromEngine, validating } from "./allocator.ts";
import type { AllocationMetrics } from "./report/allocation-metrics.ts";
import { reportingRequests } from "./report/reporting-requests.ts";
import type { ApiCheck } from "./route/api-check.ts";
import type { ClusterOptions } from "./route/cluster-monitor.ts";
import { multiCluster } from "./route/multi-cluster.ts";
import { UnknownNames, type UnknownNamesOptions } from "./select/unknown-names.ts";
import { AllocationEngine, type EngineOptions } from "./write/engine.ts";

export interface AllocatorOptions
  extends RequestLimitOptions,
    ClusterOptions,
    Pick<UnknownNamesOptions, "gameServers"> {
  readonly client: Client;
  readonly gates: FeatureGates;
  readonly metrics?: AllocationMetrics;
  /** Its requests come from other processes, which report them. */
  readonly isProcessor?: boolean | undefined;
  readonly clock: Clock;
  readonly log: Logger;
}

export interface WiredAllocator {
  readonly allocate: Allocate;
  /** Counts a request that was refused as overloaded before it reached `allocate`. */
  readonly onOverload?: (() => void) | undefined;
  /** Tells the probes of other clusters whether this one can allocate. */
  readonly checkApi: ApiCheck;
  /** These must be ready before the first request, and run until the last has finished. */
  readonly runnables: readonly Runnable[];
}

/** Adds validation, limits, multi-cluster allocation, metrics and reports to an engine. */
export function allocatorOver(engine: AllocationEngine, options: AllocatorOptions): WiredAllocator {
  const { gates, metrics } = options;
  const names = new UnknownNames(options);
  const clusters = multiCluster(names.naming(fromEngine(engine, gates)), options);
  const allocate = validating(limitRequests(clusters.allocate, options), gates);
  const allocator: WiredAllocator = {
    // Alerts read this metric as matches that got or missed a server, which dry runs and confirmations are not.
    allocate: (request, call) =>
      metrics && !call?.dryRun && !request.spec?.confirm
        ? metrics.measure(request, () => allocate(request, call))
        : allocate(request, call),
    onOverload: metrics?.overloaded,
    checkApi: clusters.checkApi,
    runnables: [...names.runnables, clusters.monitor],
  };
  return options.isProcessor ? allocator : reportingRequests(allocator, options);
}

/** How long a new replica waits for the sets' weights. Without them, it takes a rejected version for a normal one. */
export const WEIGHTS_WAIT_MS = 5000;

/** An allocator with an engine and caches of its own. */
export function wireAllocator(
  options: AllocatorOptions &
    Pick<EngineOptions, "maxWrites" | "maxListItems"> & {
      readonly cacheMetrics?: CacheMetrics;
      readonly taints?: NodeTaints;
    },
): WiredAllocator {
  const { client, gates, metrics, maxWrites, random, clock, log } = options;
  const cache = { clock, log, random, metrics: options.cacheMetrics };
  const gameServers = createInformer(client, GAMESERVERS, { ...cache, transform: shareEqualParts<GameServer>() });
  const nodes = createInformer(client, NODES, { ...cache, transform: trimNode });
  const weightedSets = createInformer(client, GAMESERVERSETS, { ...cache, labelSelector: ALLOCATION_WEIGHT_LABEL });
  const autoscalers = createInformer(client, FLEETAUTOSCALERS, cache);
  const nodeCounts = new NodeCounts(options.taints);
  nodeCounts.follow({ gameServers, nodes });
  const recorder = createEventRecorder(client, { component: "GameServerAllocation-Allocator", clock, log });
  const engine = new AllocationEngine({
    client,
    gameServers,
    weightedSets,
    autoscalers,
    nodeCounts,
    maxWrites,
    maxListItems: options.maxListItems,
    random,
    gates,
    recorder,
    metrics,
    clock,
    log,
    replicated: true,
  });
  const { runnables, ...allocator } = allocatorOver(engine, { ...options, gameServers });
  // Readiness does not depend on these, so that an account that may not list them can still allocate.
  const optional: Runnable[] = [
    {
      name: weightedSets.name,
      run: (signal) => weightedSets.run(signal),
      ready: () => Promise.race([weightedSets.ready(), new Promise<void>((end) => clock.after(WEIGHTS_WAIT_MS, end))]),
    },
    { name: autoscalers.name, run: (signal) => autoscalers.run(signal) },
  ];
  return { ...allocator, runnables: [gameServers, nodes, ...optional, recorder, ...runnables] };
}
