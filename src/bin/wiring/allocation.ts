/** Wiring shared by the programs that allocate: allocator, extensions and processor. */
import { randomUUID } from "node:crypto";
import type { Limit } from "#allocation/admit/request-limits.ts";
import { type Pipeline, type PipelineOptions, pipelineToProcessor } from "#allocation/pipeline.ts";
import { resolveAll } from "#allocation/processor/find-processor.ts";
import { ProcessorClient, type ProcessorClientOptions } from "#allocation/processor/processor-client.ts";
import { callMetric, createAllocationMetrics } from "#allocation/report/allocation-metrics.ts";
import { DEFAULT_REMOTE_TIMEOUTS } from "#allocation/route/decide-time.ts";
import { wireAllocator } from "#allocation/wire-allocator.ts";
import type { FeatureGates } from "#api/agones/feature-gates.ts";
import type { Clock } from "#runtime/clock.ts";
import type { HealthChecks } from "#runtime/health.ts";
import type { Logger } from "#runtime/logger.ts";
import { aborted, type Runnable } from "#runtime/runnable.ts";
import type { KubernetesSurface } from "./kubernetes-surface.ts";
import { nodeTaints, type TaintSettings } from "./settings-nodes.ts";

export interface AllocatorContext {
  readonly surface: Pick<KubernetesSurface, "client" | "metrics">;
  readonly gates: FeatureGates;
  readonly isProcessor?: boolean;
  readonly tracer?: PipelineOptions["tracer"];
  /** These replace the connections to other clusters and to the processors. */
  readonly endpointsOf?: PipelineOptions["endpointsOf"];
  readonly processors?: Pick<ProcessorClientOptions, "addresses" | "connect">;
  readonly clock: Clock;
  readonly log: Logger;
}

interface EngineSettings extends TaintSettings {
  readonly maxAllocationWrites: number;
  readonly maxWaitingAllocations?: Limit;
  readonly minRequestLimit?: number;
  readonly maxListItems: number;
  readonly wasmCacheSize: number;
  readonly reservedSecrets: string;
  readonly podNamespace: string;
  readonly remoteAllocationTimeout?: number;
  readonly totalRemoteAllocationTimeout?: number;
}

interface ProcessorSettings {
  readonly processorGrpcAddress: string;
  readonly processorGrpcPort: number;
  readonly processorMaxBatchSize: number;
}

const clusterSettings = (config: EngineSettings) => ({
  reservedSecrets: config.reservedSecrets.split(",").map((name) => name.trim()),
  systemNamespace: config.podNamespace,
  replicaName: process.env.POD_NAME || undefined,
});

export function inProcessAllocator(
  config: EngineSettings,
  { surface: { client, metrics }, ...context }: AllocatorContext,
): Pipeline {
  return wireAllocator({
    ...context,
    client,
    taints: nodeTaints(config),
    maxWrites: config.maxAllocationWrites,
    maxApiWaits: config.maxWaitingAllocations,
    minRequestLimit: config.minRequestLimit,
    maxListItems: config.maxListItems,
    wasmCacheSize: config.wasmCacheSize,
    ...clusterSettings(config),
    remoteTimeouts: {
      callMs: config.remoteAllocationTimeout ?? DEFAULT_REMOTE_TIMEOUTS.callMs,
      totalMs: config.totalRemoteAllocationTimeout ?? DEFAULT_REMOTE_TIMEOUTS.totalMs,
    },
    metrics: metrics && createAllocationMetrics(metrics.registry),
    countCall: metrics && !context.isProcessor ? callMetric(metrics.registry) : undefined,
    cacheMetrics: metrics?.caches,
  });
}

/** Uses the processor when its gate is on and it has an address. */
export function configuredAllocator(config: EngineSettings & ProcessorSettings, context: AllocatorContext): Pipeline {
  const { gates, clock, log } = context;
  if (!gates.ProcessorAllocator || !config.processorGrpcAddress) return inProcessAllocator(config, context);
  const processor = new ProcessorClient({
    addresses: () => resolveAll(config.processorGrpcAddress, config.processorGrpcPort),
    ...context.processors,
    clientId: process.env.POD_NAME || randomUUID(),
    maxBatchSize: config.processorMaxBatchSize,
    clock,
    log,
  });
  const { client, metrics } = context.surface;
  const countCall = metrics && callMetric(metrics.registry);
  const maxApiWaits = config.maxWaitingAllocations;
  return pipelineToProcessor(processor, {
    ...clusterSettings(config),
    client,
    gates,
    countCall,
    tracer: context.tracer,
    endpointsOf: context.endpointsOf,
    maxApiWaits,
    minRequestLimit: config.minRequestLimit,
    clock,
    log,
  });
}

export interface ServingLifecycle {
  /** Aborts at SIGINT or SIGTERM. */
  readonly draining: AbortSignal;
  /** Aborts `delayMs` later, when the Service no longer sends requests here. */
  readonly stopping: AbortSignal;
  /** Makes the program ready while it runs, so it belongs after the listeners. */
  serving(announce: () => void): Runnable;
}

/** Readiness fails from this call until `serving` runs, and again after a signal. Call it before any slow start-up step. */
export function servingLifecycle(health: HealthChecks, check: string, delayMs: number, clock: Clock): ServingLifecycle {
  const [draining, stopping] = [new AbortController(), new AbortController()];
  let isServing = false;
  health.addReadiness(check, () => {
    if (draining.signal.aborted) throw new Error("asked to shut down, failed readiness check");
  });
  health.addReadiness("caches", () => {
    if (!isServing) throw new Error("the GameServer cache has not synced yet");
  });
  for (const signal of ["SIGINT", "SIGTERM"] as const) {
    process.once(signal, () => {
      draining.abort();
      clock.after(delayMs, () => stopping.abort());
    });
  }
  return {
    draining: draining.signal,
    stopping: stopping.signal,
    serving: (announce) => ({
      name: "readiness",
      run: (signal) => {
        isServing = true;
        announce();
        return aborted(signal);
      },
    }),
  };
}
