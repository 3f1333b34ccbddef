import { Counter, Gauge, Histogram, type Registry } from "@prometheus-io/client";
import type { HealthChecks } from "./health.ts";
import type { CacheMetrics, ClientMetrics, QueueState, WorkQueueMetrics } from "./metrics.ts";

/** Import this module lazily: its library takes about 100 ms to load. */

/** Histogram buckets for durations and counts. */
const SECONDS = [0.01, 0.025, 0.05, 0.075, 0.1, 0.25, 0.5, 0.75, 1, 2, 3];
const NUMBERS = [10, 50, 100, 150, 250, 300];

const CLIENT = "agones_k8s_client";
const VERBS = ["GET", "POST", "PUT", "PATCH", "DELETE"];
const ERROR_CODES = ["401", "403", "429", "500", "502", "503", "504", "<error>"];

export function workQueueMetrics(registry: Registry): WorkQueueMetrics {
  const registers = [registry];
  const labelNames = ["queue_name"] as const;
  const queues: QueueState[] = [];

  /** A gauge that sums queues of the same name at scrape time. */
  const gauge = (
    name: string,
    help: string,
    read: (queue: QueueState) => number,
    join: (a: number, b: number) => number,
  ) =>
    new Gauge({
      name: `${CLIENT}_workqueue_${name}`,
      help,
      labelNames,
      registers,
      collect() {
        const values = new Map<string, number>();
        for (const queue of queues) values.set(queue.name, join(values.get(queue.name) ?? 0, read(queue)));
        for (const [queue_name, value] of values) this.set({ queue_name }, value);
      },
    });
  const sum = (values: readonly number[]) => values.reduce((total, value) => total + value, 0);
  const add = (a: number, b: number) => a + b;
  gauge("depth", "Number of keys waiting in the work queue", (queue) => queue.depth(), add);
  gauge(
    "unfinished_work_seconds",
    "Total seconds spent so far on keys that are still being processed",
    (queue) => sum(queue.inProgress()),
    add,
  );
  gauge(
    "longest_running_processor",
    "Seconds spent so far on the longest-running key",
    (queue) => Math.max(0, ...queue.inProgress()),
    Math.max,
  );

  const counter = (name: string, help: string) =>
    new Counter({ name: `${CLIENT}_workqueue_${name}`, help, labelNames, registers });
  const histogram = (name: string, help: string) =>
    new Histogram({ name: `${CLIENT}_workqueue_${name}`, help, labelNames, registers, buckets: SECONDS });
  const added = counter("items_total", "Total keys added to the work queue");
  const retried = counter("retries_total", "Total keys requeued with a delay");
  const waited = histogram("latency_seconds", "Seconds that a key waits in the queue before processing");
  const worked = histogram("work_duration_seconds", "Seconds taken to process a key");

  return {
    opened: (queue) => {
      if (!queues.some(({ name }) => name === queue.name)) waited.zero({ queue_name: queue.name });
      queues.push(queue);
    },
    added: (queue_name) => added.inc({ queue_name }),
    retried: (queue_name) => retried.inc({ queue_name }),
    taken: (queue_name, seconds) => waited.observe({ queue_name }, seconds),
    done: (queue_name, seconds) => worked.observe({ queue_name }, seconds),
  };
}

export function clientMetrics(registry: Registry): ClientMetrics {
  const registers = [registry];
  const total = new Counter({
    name: `${CLIENT}_http_request_total`,
    help: "Requests to the API server by verb and status code",
    labelNames: ["verb", "status_code"],
    registers,
  });
  // Prometheus counts no increase for a series' first sample, so the alert would miss the first errors.
  for (const verb of VERBS) for (const status_code of ERROR_CODES) total.inc({ verb, status_code }, 0);
  const duration = new Histogram({
    name: `${CLIENT}_http_request_duration_seconds`,
    help: "API server request latency in seconds",
    labelNames: ["verb", "endpoint"],
    buckets: SECONDS,
    registers,
  });
  return {
    request: (verb, endpoint, status_code, took) => {
      total.inc({ verb, status_code });
      duration.observe({ verb, endpoint }, took);
    },
  };
}

export function cacheMetrics(registry: Registry): CacheMetrics {
  const registers = [registry];
  const counter = (name: string, help: string) => new Counter({ name: `${CLIENT}_cache_${name}`, help, registers });
  const histogram = (name: string, help: string, buckets: number[]) =>
    new Histogram({ name: `${CLIENT}_cache_${name}`, help, buckets, registers });
  const lists = counter("list_total", "Total list operations by informer caches");
  const watches = counter("watches_total", "Total completed watches");
  const shortWatches = counter("short_watches_total", "Total watches that closed immediately after opening");
  const listDuration = histogram("list_duration_seconds", "Duration of list operations in seconds", SECONDS);
  const watchDuration = histogram("watch_duration_seconds", "Duration of watches in seconds", SECONDS);
  const listItems = histogram("list_items", "Number of objects per list operation", NUMBERS);
  const watchEvents = histogram("watch_events", "Number of events per watch", NUMBERS);
  const version = new Gauge({
    name: `${CLIENT}_cache_last_resource_version`,
    help: "Latest resource version seen by an informer cache",
    registers,
  });
  return {
    listed: (items, took) => {
      lists.inc();
      listItems.observe(items);
      listDuration.observe(took);
    },
    watched: (events, took, short) => {
      watches.inc();
      if (short) shortWatches.inc();
      watchEvents.observe(events);
      watchDuration.observe(took);
    },
    reached: (reached) => version.set(reached),
  };
}

/** `agones_healthcheck_status`: 0 for a passing check and 1 for a failing one, evaluated at scrape time. */
export function healthMetrics(registry: Registry, checks: HealthChecks): void {
  new Gauge({
    name: "agones_healthcheck_status",
    help: "Health check status (0 is passing, 1 is failing)",
    labelNames: ["check"],
    registers: [registry],
    async collect() {
      for (const [check, failure] of await checks.readiness()) this.set({ check }, failure === undefined ? 0 : 1);
    },
  });
}

/** Counts the Kubernetes Events that were not written because of a limit. */
export function droppedEventsMetric(registry: Registry): (type: string, limit: string) => void {
  const counter = new Counter({
    name: "stadion_events_dropped_total",
    help: "Kubernetes Events that were not written, by the limit that they exceeded: budget, object or queue",
    labelNames: ["type", "limit"],
    registers: [registry],
  });
  return (type, limit) => counter.inc({ type, limit });
}

/** The gauge that a loop delay monitor feeds; in seconds. */
export function loopDelayMetric(registry: Registry): (seconds: number) => void {
  const gauge = new Gauge({
    name: "stadion_event_loop_delay_seconds",
    help: "Longest recent event loop delay in seconds",
    registers: [registry],
  });
  return (seconds) => gauge.set(seconds);
}

/** Lets the alert rules tell one host from Kubernetes, whatever labels the scrape job adds. */
export function localClusterMetric(registry: Registry): void {
  new Gauge({
    name: "stadion_local_cluster",
    help: "1 on a local cluster. Kubernetes has no such series",
    registers: [registry],
  }).set(1);
}
