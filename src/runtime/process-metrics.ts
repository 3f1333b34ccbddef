import { createHistogram } from "node:perf_hooks";
import { collectDefaultMetrics, Gauge, type Registry } from "@prometheus-io/client";
import { MAX_TIMER_MS } from "./clock.ts";

/** Registers the usual `process_*` and `nodejs_*` metrics. The library samples the event loop delay at this interval. */
export function defaultMetrics(registry: Registry, delayIntervalMs: number): void {
  // Sampling the event loop's utilization would wake an idle process ten times a second, and cannot be turned off.
  collectDefaultMetrics({
    register: registry,
    eventLoopMonitoringPrecision: delayIntervalMs,
    eventLoopUtilizationTimeout: MAX_TIMER_MS,
  });
  for (const kind of ["summary", "histogram"]) registry.removeSingleMetric(`nodejs_eventloop_utilization_${kind}`);
}

/**
 * Registers the default metrics. The returned function takes samples of the event loop delay in seconds,
 * and a scrape reports the statistics of those since the previous scrape.
 */
export function processMetrics(registry: Registry): (seconds: number) => void {
  // The library's own event loop monitor cannot be turned off, and it reports its interval as delay.
  defaultMetrics(registry, MAX_TIMER_MS);
  const microseconds = createHistogram();
  const statistics = {
    min: () => microseconds.min,
    max: () => microseconds.max,
    mean: () => microseconds.mean,
    stddev: () => microseconds.stddev,
    p50: () => microseconds.percentile(50),
    p90: () => microseconds.percentile(90),
    p99: () => microseconds.percentile(99),
  };
  let isScraped = false;
  for (const [statistic, read] of Object.entries(statistics)) {
    const name = `nodejs_eventloop_lag_${statistic}_seconds`;
    registry.removeSingleMetric(name);
    new Gauge({
      name,
      help: `Event loop delay since the previous scrape (${statistic})`,
      registers: [registry],
      collect() {
        isScraped = true;
        this.set(microseconds.count > 0 ? read() / 1e6 : 0);
      },
    });
  }
  return (seconds) => {
    if (isScraped) microseconds.reset();
    isScraped = false;
    microseconds.record(Math.max(1, Math.round(seconds * 1e6)));
  };
}
