import { Counter, Gauge, Histogram, type Registry } from "@prometheus-io/client";
import { FLEET_LABEL } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import type { Informer } from "#kube/runtime/informer.ts";
import type { CallResult } from "#rules/allocation/recent-requests.ts";
import { isOverload } from "../failure.ts";
import type { Outcome } from "../outcome.ts";
import { type ClusterMetrics, createClusterMetrics } from "./cluster-metrics.ts";

export interface EngineMetrics {
  /** A request was allocated a server at this selection, counted from 1. */
  succeeded(selections: number): void;
  /** The number of waiting requests changed. */
  waiting(count: number): void;
  /** A server was taken from Ready, but its caller did not get the response. */
  abandoned(): void;
}

export interface AllocationMetrics extends EngineMetrics {
  readonly clusters: ClusterMetrics;
  /** Starts the series of each fleet's allocations at zero, when its first server appears. */
  follow(gameServers: Pick<Informer<GameServer>, "addHandler">): void;
  /** A request was refused as overloaded before it was read. */
  overloaded(): void;
  /** Times a whole request, including validation and remote calls. Call the result at its end. */
  started(spec: GameServerAllocationSpec): (outcome: Outcome) => void;
}

const NONE = "none";

export type CountCall = (result: CallResult) => void;

const RESULTS: CallResult[] = [
  "Served",
  "NoRoom",
  "PassedOn",
  "NoServer",
  "TooFar",
  "Overloaded",
  "Failed",
  "Rejected",
  "Retried",
];

/** Counts calls in the process that callers reach, even if the processor allocates. */
export function callMetric(registry: Registry): CountCall {
  const calls = new Counter({
    name: "stadion_allocation_calls_total",
    help: `Calls of matchmakers, counted once however many requests they took, by result: ${RESULTS.join(", ")}. Each Retried cancels an Overloaded of another replica`,
    labelNames: ["result"],
    registers: [registry],
  });
  for (const result of RESULTS) calls.inc({ result }, 0);
  return (result) => calls.inc({ result });
}

/** The labels of a request with default settings. Prometheus counts no increase for a series' first sample, so these start at zero. */
const defaultLabels = (fleet_name: string, status: string) => ({
  cluster_name: NONE,
  is_multicluster: "false",
  scheduling_strategy: "Packed",
  status,
  fleet_name,
});

export function createAllocationMetrics(registry: Registry): AllocationMetrics {
  const registers = [registry];
  const labelNames = ["cluster_name", "fleet_name", "is_multicluster", "scheduling_strategy", "status"] as const;
  const duration = new Histogram({
    name: "agones_gameserver_allocations_duration_seconds",
    help: "Duration of allocation requests, including waiting, retries and remote calls. Dry runs and confirmations are left out",
    labelNames,
    // Agones' dashboards name its buckets, which end at 3. The others cover `MAX_WAIT_SECONDS`, and the write after it.
    buckets: [0.01, 0.025, 0.05, 0.075, 0.1, 0.25, 0.5, 0.75, 1, 2, 3, 5, 10, 15, 20, 30, 45, 60],
    registers,
  });
  for (const status of ["UnAllocated", "Contention", "error", NONE]) duration.zero(defaultLabels(NONE, status));
  /** A fleet keeps its series while it has servers, and for good once it has had an allocation. */
  const fleets = new Map<string, { servers: number; isUsed: boolean }>();
  const fleetNamed = (name: string) =>
    fleets.getOrInsertComputed(name, () => {
      duration.zero(defaultLabels(name, "Allocated"));
      return { servers: 0, isUsed: false };
    });
  const countServer = ({ metadata }: GameServer, change: number): void => {
    const name = metadata.labels?.[FLEET_LABEL] || NONE;
    const fleet = fleetNamed(name);
    fleet.servers += change;
    if (fleet.servers > 0 || fleet.isUsed) return;
    fleets.delete(name);
    duration.remove(defaultLabels(name, "Allocated"));
  };
  const attempts = new Histogram({
    name: "agones_gameserver_allocations_retry_total",
    help: "Attempts that successful allocations needed",
    labelNames,
    buckets: [1, 2, 3, 4, 5],
    registers,
  }).labels("", "", "", "", "Success");
  const waiting = new Gauge({
    name: "stadion_allocations_waiting",
    help: "Allocation requests that are waiting for a game server",
    registers,
  });
  const replays = new Counter({
    name: "stadion_allocations_replayed_total",
    help: "Requests that returned the earlier result of their idempotency key",
    registers,
  });
  const overloaded = new Counter({
    name: "stadion_allocations_overloaded_total",
    help: "Requests that were refused because of overload",
    registers,
  });
  const abandoned = new Counter({
    name: "stadion_allocations_abandoned_total",
    help: "Game servers that were taken from Ready for a caller that did not get the response",
    registers,
  });
  return {
    clusters: createClusterMetrics(registry),
    follow: (gameServers) =>
      void gameServers.addHandler({
        add: (server) => countServer(server, 1),
        delete: (server) => countServer(server, -1),
      }),
    abandoned: () => abandoned.inc(),
    overloaded: () => overloaded.inc(),
    succeeded: (count) => attempts.observe(count),
    waiting: (count) => waiting.set(count),
    started: (spec) => {
      const scheduling = spec.scheduling || "Packed";
      const stop = duration.startTimer({
        cluster_name: NONE,
        is_multicluster: String(spec.multiClusterSetting?.enabled === true),
        // The request is not validated yet, and callers must not be able to create label values.
        scheduling_strategy: scheduling === "Packed" || scheduling === "Distributed" ? scheduling : NONE,
      });
      return (outcome) => {
        if (outcome.type === "allocated") {
          const { source, metadata, replayed } = outcome.response.status ?? {};
          const fleet_name = (source === "local" && metadata?.labels?.[FLEET_LABEL]) || NONE;
          fleetNamed(fleet_name).isUsed = true;
          stop({ status: "Allocated", fleet_name });
          if (replayed) replays.inc();
          return;
        }
        const { failure } = outcome;
        stop({ status: failure.state ?? (failure.code === "Invalid" ? NONE : "error"), fleet_name: NONE });
        if (isOverload(failure)) overloaded.inc();
      };
    },
  };
}
