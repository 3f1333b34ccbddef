/** The metrics that every program in a Kubernetes cluster serves. */
import { measuredTransport } from "#kube/transport/measured-transport.ts";
import type { Transport } from "#kube/transport/transport.ts";
import type { Clock } from "#runtime/clock.ts";
import type { HealthChecks } from "#runtime/health.ts";

/** Loaded on demand, because importing the metrics library takes about 100 ms. */
export async function programMetrics(health: HealthChecks, clock: Clock) {
  const [{ Registry }, prometheus, { processMetrics }] = await Promise.all([
    import("@prometheus-io/client"),
    import("#runtime/prometheus.ts"),
    import("#runtime/process-metrics.ts"),
  ]);
  const registry = new Registry();
  prometheus.healthMetrics(registry, health);
  const requests = prometheus.clientMetrics(registry);
  return {
    registry,
    queues: prometheus.workQueueMetrics(registry),
    caches: prometheus.cacheMetrics(registry),
    countDroppedEvent: prometheus.droppedEventsMetric(registry),
    loopDelay: { sample: processMetrics(registry), longest: prometheus.loopDelayMetric(registry) },
    over: (transport: Transport): Transport => measuredTransport(transport, requests, clock),
  };
}
