/** Builds the engine, the caches and the pipeline of a process that allocates on Kubernetes. */
import { ALLOCATION_WEIGHT_LABEL, CLOSED_LABEL } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS, GAMESERVERSETS } from "#api/agones/resources.ts";
import { FLEETAUTOSCALERS } from "#api/autoscaling/resources.ts";
import { NODES } from "#api/core/resources.ts";
import { shareEqualParts, trimNode } from "#kube/caches/cache-transforms.ts";
import { NodeCounts } from "#kube/caches/node-counts.ts";
import { createEventRecorder } from "#kube/runtime/event-recorder.ts";
import { createInformer } from "#kube/runtime/shared-informer.ts";
import type { NodeTaints } from "#rules/gameserver/leaving-node.ts";
import type { CacheMetrics } from "#runtime/metrics.ts";
import type { Runnable } from "#runtime/runnable.ts";
import { RestorePause } from "./admit/restore-pause.ts";
import { AllocationEngine, type EngineOptions } from "./engine.ts";
import { watchStoppedPods } from "./matches/this-cluster/game-exits.ts";
import { type Pipeline, type PipelineOptions, pipelineToEngine } from "./pipeline.ts";

/** How long a new replica waits for the sets' weights. Without them, it takes a rejected version for a normal one. */
export const WEIGHTS_WAIT_MS = 5000;

/** An allocator with an engine and caches of its own. */
export function wireAllocator(
  options: PipelineOptions &
    Pick<EngineOptions, "maxWrites" | "maxListItems" | "wasmCacheSize" | "callPlugin"> & {
      readonly cacheMetrics?: CacheMetrics;
      readonly taints?: NodeTaints;
      /** The namespace of the restore marker. Without it, restores are not detected. */
      readonly systemNamespace?: string;
    },
): Pipeline {
  const { client, gates, metrics, maxWrites, random, clock, log } = options;
  const cache = { clock, log, random, metrics: options.cacheMetrics };
  const { systemNamespace: namespace } = options;
  const restores = namespace ? new RestorePause({ client, namespace, clock, log }) : undefined;
  const gameServers = createInformer(client, GAMESERVERS, {
    ...cache,
    acceptList: restores?.acceptList,
    transform: shareEqualParts<GameServer>(),
  });
  const nodes = createInformer(client, NODES, { ...cache, transform: trimNode });
  const weightedSets = createInformer(client, GAMESERVERSETS, { ...cache, labelSelector: ALLOCATION_WEIGHT_LABEL });
  const closedSets = createInformer(client, GAMESERVERSETS, { ...cache, labelSelector: CLOSED_LABEL });
  const autoscalers = createInformer(client, FLEETAUTOSCALERS, cache);
  // The processor serves no call that reports a stop.
  const pods = options.isProcessor ? undefined : watchStoppedPods(client, cache);
  const nodeCounts = new NodeCounts(options.taints);
  nodeCounts.follow({ gameServers, nodes });
  const recorder = createEventRecorder(client, { component: "GameServerAllocation-Allocator", clock, log });
  const engine = new AllocationEngine({
    client,
    gameServers,
    weightedSets,
    closedSets,
    autoscalers,
    nodeCounts,
    maxWrites,
    maxListItems: options.maxListItems,
    wasmCacheSize: options.wasmCacheSize,
    callPlugin: options.callPlugin,
    random,
    gates,
    recorder,
    metrics,
    clock,
    log,
    replicated: true,
  });
  const { runnables, ...allocator } = pipelineToEngine(engine, { ...options, gameServers, pods }, restores);
  // Readiness does not depend on these, so that an account that may not list them can still allocate.
  const optional: Runnable[] = [
    ...[weightedSets, closedSets].map((sets) => ({
      name: sets.name,
      run: (signal: AbortSignal) => sets.run(signal),
      ready: () => Promise.race([sets.ready(), new Promise<void>((end) => clock.after(WEIGHTS_WAIT_MS, end))]),
    })),
    { name: autoscalers.name, run: (signal) => autoscalers.run(signal) },
    ...(pods ? [{ name: pods.name, run: (signal: AbortSignal) => pods.run(signal) }] : []),
  ];
  return { ...allocator, runnables: [gameServers, nodes, ...optional, recorder, ...runnables] };
}
