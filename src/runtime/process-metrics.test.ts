import { collectDefaultMetrics, Registry } from "@prometheus-io/client";
import { expect, test } from "vitest";
import { processMetrics } from "./process-metrics.ts";

test("has all of the library's default metrics, except the event loop's utilization", () => {
  const [own, usual] = [new Registry(), new Registry()];
  processMetrics(own);
  collectDefaultMetrics({ register: usual, eventLoopMonitoringPrecision: 60_000, eventLoopUtilizationTimeout: 60_000 });
  usual.removeSingleMetric("nodejs_eventloop_utilization_summary");
  usual.removeSingleMetric("nodejs_eventloop_utilization_histogram");
  const kinds = (registry: Registry) => new Map(registry.getMetricsAsArray().map(({ name, type }) => [name, type]));
  expect(kinds(own)).toEqual(kinds(usual));
});

test("reports the event loop delays since the previous scrape", async () => {
  const registry = new Registry();
  const sample = processMetrics(registry);
  const scrapeMs = async (): Promise<object> => {
    const lines = (await registry.metrics()).matchAll(/^nodejs_eventloop_lag_(\w+)_seconds (.*)/gm);
    return Object.fromEntries(lines.map(([, name, value]) => [name, Math.round(Number(value) * 1000)]));
  };
  expect(await scrapeMs()).toMatchObject({ min: 0, mean: 0, max: 0 });
  for (let ms = 0; ms <= 100; ms++) sample(ms / 1000);
  expect(await scrapeMs()).toEqual({ min: 0, max: 100, mean: 50, stddev: 29, p50: 50, p90: 90, p99: 99 });
  sample(0.007);
  expect(await scrapeMs()).toMatchObject({ min: 7, max: 7 });
});
