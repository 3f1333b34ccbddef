/** The Grafana dashboards that the chart ships. */
import type { JsonObject } from "#api/meta/json.ts";

interface Panel {
  readonly title: string;
  readonly unit: "short" | "s" | "ops" | "bytes" | "percentunit";
  /** PromQL by legend. */
  readonly queries: Readonly<Record<string, string>>;
}

export interface Dashboard {
  readonly uid: string;
  readonly title: string;
  /** Grafana variable queries by name. */
  readonly variables?: Readonly<Record<string, string>>;
  readonly panels: readonly Panel[];
}

const FLEET = 'namespace=~"$namespace",name=~"$fleet"';
const IN_FLEET = 'namespace=~"$namespace",fleet_name=~"$fleet"';
const ALLOCATIONS = "agones_gameserver_allocations_duration_seconds";
const CLIENT = "agones_k8s_client";

const panel = (title: string, unit: Panel["unit"], queries: Panel["queries"]): Panel => ({ title, unit, queries });
const rate = (series: string, by = ""): string => `sum by (${by}) (rate(${series}[$__rate_interval]))`;
const quantile = (q: number, histogram: string, by = "le"): string =>
  `histogram_quantile(${q}, ${rate(`${histogram}_bucket`, by)})`;
const mean = (histogram: string, filter = "", by = ""): string =>
  `${rate(`${histogram}_sum{${filter}}`, by)} / ${rate(`${histogram}_count{${filter}}`, by)}`;
const share = (gauge: string, part: string, whole: string): string =>
  `sum by (name) (${gauge}{${FLEET},type="${part}"}) / sum by (name) (${gauge}{${FLEET},type="${whole}"})`;
/** Both sides drop the instance, which changes with the leading controller. */
const requestedCores = (states: string): string =>
  `${rate(`stadion_fleet_server_seconds_total{${IN_FLEET},type=~"${states}"}`, "namespace, fleet_name")} * max by (namespace, fleet_name) (stadion_fleet_server_request_cores)`;
/** Limits a generic process metric to Stadion's Pods. */
const perPod = (query: string): Panel["queries"] => ({
  "{{agones_dev_role}}{{multicluster_agones_dev_role}} {{instance}}": `${query} and on (job, instance) stadion_event_loop_delay_seconds`,
});

export const DASHBOARDS: readonly Dashboard[] = [
  {
    uid: "stadion-fleets",
    title: "Stadion / Fleets",
    variables: {
      namespace: "label_values(agones_fleets_replicas_count, namespace)",
      fleet: 'label_values(agones_fleets_replicas_count{namespace=~"$namespace"}, name)',
    },
    panels: [
      panel("Replicas", "short", { "{{type}}": `sum by (type) (agones_fleets_replicas_count{${FLEET}})` }),
      panel("Share allocated", "percentunit", {
        "{{name}}": share("agones_fleets_replicas_count", "allocated", "total"),
      }),
      panel("Game servers by state", "short", { "{{type}}": `sum by (type) (agones_gameservers_count{${IN_FLEET}})` }),
      panel("State changes", "ops", { "{{type}}": rate(`agones_gameservers_total{${IN_FLEET}}`, "type") }),
      panel("Mean time in state", "s", { "{{type}}": mean("agones_gameserver_state_duration", IN_FLEET, "type") }),
      panel("Rollout progress", "percentunit", {
        "{{name}}": share("agones_fleet_rollout_percent", "current_replicas", "desired_replicas"),
      }),
      panel("Autoscalers", "short", {
        "{{name}} desired": `agones_fleet_autoscalers_desired_replicas_count{${IN_FLEET}}`,
        "{{name}} {{type}}": `agones_fleet_autoscalers_buffer_limits{${IN_FLEET}}`,
      }),
      panel("Nodes", "short", {
        "with game servers": 'max(agones_nodes_count{empty="false"})',
        empty: 'max(agones_nodes_count{empty="true"})',
      }),
      panel("Core-hours requested per hour", "short", {
        "{{namespace}}/{{fleet_name}} in matches": requestedCores("Allocated"),
        "{{namespace}}/{{fleet_name}} idle": requestedCores("Scheduled|RequestReady|Ready|Reserved|Shutdown|Unhealthy"),
      }),
    ],
  },
  {
    uid: "stadion-allocation",
    title: "Stadion / Allocation",
    panels: [
      panel("Calls by result", "ops", { "{{result}}": rate("stadion_allocation_calls_total", "result") }),
      panel("Requests by result", "ops", { "{{status}}": rate(`${ALLOCATIONS}_count`, "status") }),
      panel("Latency", "s", {
        p50: quantile(0.5, ALLOCATIONS),
        p90: quantile(0.9, ALLOCATIONS),
        p99: quantile(0.99, ALLOCATIONS),
      }),
      panel("Allocations by fleet", "ops", {
        "{{fleet_name}}": rate(`${ALLOCATIONS}_count{status="Allocated"}`, "fleet_name"),
      }),
      panel("Ready game servers", "short", { "{{namespace}}/{{name}}": 'agones_fleets_replicas_count{type="ready"}' }),
      panel("Attempts per allocation", "short", { mean: mean("agones_gameserver_allocations_retry_total") }),
      panel("Requests waiting for a server", "short", { waiting: "sum(stadion_allocations_waiting)" }),
    ],
  },
  {
    uid: "stadion-health",
    title: "Stadion / Controller health",
    panels: [
      panel("Failing health checks", "short", { "{{check}}": "sum by (check) (agones_healthcheck_status)" }),
      panel("Uptime", "s", perPod("time() - process_start_time_seconds")),
      panel("Work queue depth", "short", { "{{queue_name}}": `sum by (queue_name) (${CLIENT}_workqueue_depth)` }),
      panel("Work queue wait, p99", "s", {
        "{{queue_name}}": quantile(0.99, `${CLIENT}_workqueue_latency_seconds`, "le, queue_name"),
      }),
      panel("Kubernetes API requests", "ops", {
        "{{status_code}}": rate(`${CLIENT}_http_request_total`, "status_code"),
      }),
      panel("Kubernetes API latency, p99", "s", {
        "{{verb}}": quantile(0.99, `${CLIENT}_http_request_duration_seconds`, "le, verb"),
      }),
      panel("CPU, share of one core", "percentunit", perPod("rate(process_cpu_seconds_total[$__rate_interval])")),
      panel("Longest event loop delay", "s", perPod("stadion_event_loop_delay_seconds")),
      panel("Resident memory", "bytes", perPod("process_resident_memory_bytes")),
      panel("JavaScript heap", "bytes", perPod("nodejs_heap_size_used_bytes")),
    ],
  },
];

/** Lays the panels out in two columns. */
export function grafanaModel({ uid, title, variables = {}, panels }: Dashboard): JsonObject {
  const datasource = { type: "prometheus", uid: "$datasource" };
  const multiSelect = { type: "query", datasource, refresh: 2, multi: true, includeAll: true, allValue: ".*" };
  return {
    uid,
    title,
    tags: ["stadion"],
    schemaVersion: 39,
    refresh: "30s",
    time: { from: "now-1h", to: "now" },
    templating: {
      list: [
        { name: "datasource", type: "datasource", query: "prometheus" },
        ...Object.entries(variables).map(([name, query]) => ({ name, query, ...multiSelect })),
      ],
    },
    panels: panels.map(({ title, unit, queries }, index) => ({
      id: index + 1,
      type: "timeseries",
      title,
      datasource,
      gridPos: { w: 12, h: 8, x: (index % 2) * 12, y: Math.floor(index / 2) * 8 },
      fieldConfig: { defaults: { unit, min: 0 }, overrides: [] },
      targets: Object.entries(queries).map(([legendFormat, expr], target) => ({
        refId: `Q${target}`,
        expr,
        legendFormat,
      })),
    })),
  };
}
