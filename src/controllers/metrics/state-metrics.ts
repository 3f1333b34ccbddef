import { Counter, Gauge, Histogram, type Registry } from "@prometheus-io/client";
import type { FeatureGates } from "#api/agones/feature-gates.ts";
import type { Fleet, GameServerSet } from "#api/agones/fleet/fleet.ts";
import { GAMESERVER_STATES, type GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { FleetAutoscaler } from "#api/autoscaling/fleetautoscaler.ts";
import type { Node } from "#api/core/node.ts";
import { storedEndReason } from "#api/endings/end-reason.ts";
import type { Informer } from "#kube/runtime/informer.ts";
import type { NodeTaints } from "#rules/gameserver/leaving-node.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Runnable } from "#runtime/runnable.ts";
import { decideRevision } from "../fleet/decide-revision.ts";
import { BY_OWNER } from "../informers.ts";
import { countObjects, Sums } from "../running-totals.ts";
import { adaptiveBufferMetrics } from "./adaptive-buffer-metrics.ts";
import { bufferLimitSamples, bufferSizeSamples, statusSamples } from "./autoscaler-samples.ts";
import { capacityMetrics } from "./capacity-metrics.ts";
import { type CostMetricsSources, costMetrics } from "./cost-metrics.ts";
import { drainMetrics } from "./drain-metrics.ts";
import { type EndingMetricsSources, endingMetrics } from "./ending-metrics.ts";
import { aggregateSamples, replicaSamples, rolloutSamples } from "./fleet-samples.ts";
import { type FleetLabels, FleetSeries, fleetLabelsOf, labelsOfKey, seriesKeyOf } from "./fleet-series.ts";
import { NodeOccupancy, playerSamples, type Sample, serversWithPlayers } from "./game-server-samples.ts";
import { type RefusalMetricsSources, refusalMetrics } from "./refusal-metrics.ts";
import { rolloutMetrics } from "./rollout-metrics.ts";
import { seatMetrics } from "./seat-metrics.ts";
import { StateDurations } from "./state-durations.ts";

/** Import this module lazily: its metrics library takes about 100 ms to load. */

export interface StateMetricsSources extends CostMetricsSources, EndingMetricsSources, RefusalMetricsSources {
  readonly gameServers: Informer<GameServer>;
  readonly gameServerSets: Informer<GameServerSet>;
  readonly fleets: Informer<Fleet>;
  readonly autoscalers: Informer<FleetAutoscaler>;
  readonly nodes: Informer<Node>;
  readonly taints?: NodeTaints;
  readonly gates: FeatureGates;
  readonly clock: Clock;
}

/** The sampling interval for the servers-per-node histogram. */
const NODE_SAMPLE_MS = 15_000;

/** Bounds in seconds: 1, 2, 4 … 16384. */
const STATE_SECONDS = Array.from({ length: 15 }, (_, power) => 2 ** power);
/** Fine enough to resolve single servers, with a separate bucket for empty nodes. */
const SERVERS_ON_NODE = [
  0.00001,
  ...[...Array.from({ length: 16 }, (_, at) => at + 1), 32, 40, 50, 60, 70, 80, 90, 100, 110, 120].map(
    (n) => n + 0.00001,
  ),
];

/**
 * Metrics for game servers, fleets, autoscalers and nodes, under Agones' names. Gauges are read at scrape time, from
 * the caches or from running totals of the servers. Counters are updated on events, by the leader only.
 * The returned Runnable samples the nodes.
 */
export function stateMetrics(registry: Registry, sources: StateMetricsSources): Runnable {
  const series = new FleetSeries(sources);
  const occupancy = new NodeOccupancy(sources);
  countServers(registry, sources, series);
  for (const { name, help, labelNames, read } of gauges(sources, occupancy)) {
    new Gauge({
      name: `agones_${name}`,
      help,
      labelNames,
      registers: [registry],
      collect() {
        this.reset();
        for (const { labels, value } of read()) this.set({ ...labels }, value);
      },
    });
  }
  rolloutMetrics(registry, () => sources.fleets.lister.list());
  adaptiveBufferMetrics(registry, () => sources.autoscalers.lister.list());
  drainMetrics(registry, sources);
  capacityMetrics(registry, sources);
  refusalMetrics(registry, sources);
  costMetrics(registry, sources, series);
  countTransitions(registry, sources, series);
  countAllocations(registry, sources, series);
  seatMetrics(registry, sources.gameServers, series);
  endingMetrics(registry, sources, series);
  return nodeSampler(registry, sources.clock, occupancy, series);
}

interface GaugeReading {
  readonly name: string;
  readonly help: string;
  readonly labelNames: readonly string[];
  readonly read: () => readonly Sample[];
}

function gauges(sources: StateMetricsSources, occupancy: NodeOccupancy): readonly GaugeReading[] {
  const fleets = () => sources.fleets.lister.list();
  const servers = serversWithPlayers(sources.gameServers);
  const autoscalers = () => sources.autoscalers.lister.list();
  const activeSetOf = (fleet: Fleet) => {
    const sets = sources.gameServerSets.lister.byIndex(BY_OWNER, fleet.metadata.uid ?? "");
    return decideRevision(fleet, sets, sources.clock.now()).current;
  };
  const ofServers = ["fleet_name", "name", "namespace"];
  const ofFleets = ["name", "namespace", "type"];
  const ofAutoscalers = ["name", "fleet_name", "namespace"];
  return [
    ...(sources.gates.PlayerTracking
      ? [
          {
            name: "gameserver_player_connected_total",
            help: "Number of players connected to a game server",
            labelNames: ofServers,
            read: () => playerSamples(servers(), "connected"),
          },
          {
            name: "gameserver_player_capacity_total",
            help: "Available player capacity of a game server",
            labelNames: ofServers,
            read: () => playerSamples(servers(), "free"),
          },
        ]
      : []),
    {
      name: "fleets_replicas_count",
      help: "Fleet replicas by type: total, allocated, ready, reserved or desired",
      labelNames: ofFleets,
      read: () => replicaSamples(fleets()),
    },
    {
      name: "fleet_rollout_percent",
      help: "Up-to-date and desired replicas of a fleet",
      labelNames: ofFleets,
      read: () => rolloutSamples(fleets(), activeSetOf),
    },
    ...(["counter", "list"] as const).map((kind) => ({
      name: `fleet_${kind}s`,
      help: `Aggregate ${kind} count and capacity of a fleet, for all and for allocated game servers`,
      labelNames: [...ofFleets, kind],
      read: () => aggregateSamples(fleets(), kind),
    })),
    {
      name: "fleet_autoscalers_current_replicas_count",
      help: "Current replicas observed by an autoscaler",
      labelNames: ofAutoscalers,
      read: () => statusSamples(autoscalers(), "currentReplicas"),
    },
    {
      name: "fleet_autoscalers_desired_replicas_count",
      help: "Desired replicas calculated by an autoscaler",
      labelNames: ofAutoscalers,
      read: () => statusSamples(autoscalers(), "desiredReplicas"),
    },
    {
      name: "fleet_autoscalers_able_to_scale",
      help: "Whether an autoscaler is able to scale its fleet",
      labelNames: ofAutoscalers,
      read: () => statusSamples(autoscalers(), "ableToScale"),
    },
    {
      name: "fleet_autoscalers_limited",
      help: "Whether an autoscaler's desired replicas are clamped to its minimum or maximum",
      labelNames: ofAutoscalers,
      read: () => statusSamples(autoscalers(), "scalingLimited"),
    },
    {
      name: "fleet_autoscalers_buffer_limits",
      help: "Minimum and maximum replicas of an autoscaler's buffer policy",
      labelNames: [...ofAutoscalers, "type"],
      read: () => bufferLimitSamples(autoscalers()),
    },
    {
      name: "fleet_autoscalers_buffer_size",
      help: "The size of an autoscaler's buffer, a count or a percentage",
      labelNames: [...ofAutoscalers, "type"],
      read: () => bufferSizeSamples(autoscalers()),
    },
    {
      name: "nodes_count",
      help: "Number of nodes, with and without game servers",
      labelNames: ["empty"],
      read: () => occupancy.samples(),
    },
  ];
}

const stateLabelsOf = (server: GameServer) => ({ type: server.status?.state ?? "", ...fleetLabelsOf(server) });

const allFleetLabels = (fleets: Informer<Fleet>): FleetLabels[] =>
  fleets.lister.list().map(({ metadata: { name = "", namespace = "" } }) => ({ fleet_name: name, namespace }));

/** A Fleet has a series for every state, so that an alert on 0 also matches after the controller has restarted. */
function countServers(registry: Registry, { gameServers, fleets }: StateMetricsSources, series: FleetSeries): void {
  const counts = new Sums();
  countObjects(gameServers, (server, sign) => counts.add(`${seriesKeyOf(server)}/${server.status?.state ?? ""}`, sign));
  new Gauge({
    name: "agones_gameservers_count",
    help: "Game servers by state",
    labelNames: ["type", "fleet_name", "namespace"],
    registers: [registry],
    collect() {
      // This metric is registered first, so the whole scrape agrees on which fleets have gone.
      series.prune();
      for (const fleet of allFleetLabels(fleets))
        for (const type of GAMESERVER_STATES) series.of(this, { type, ...fleet });
      series.zero(this);
      for (const key of counts.keys())
        series.of(this, { type: key.split("/")[2] ?? "", ...labelsOfKey(key) }).set(counts.of(key));
    },
  });
}

/** Counts transitions between states, and how long the state that ended had lasted. */
function countTransitions(registry: Registry, { gameServers, clock }: StateMetricsSources, series: FleetSeries): void {
  const labelNames = ["type", "fleet_name", "namespace"] as const;
  const transitions = new Counter({
    name: "agones_gameservers_total",
    help: "Game server state transitions, by new state",
    labelNames,
    registers: [registry],
  });
  series.startAtZero(
    transitions,
    GAMESERVER_STATES.map((type) => ({ type })),
  );
  const seconds = new Histogram({
    name: "agones_gameserver_state_duration",
    help: "Seconds that game servers spent in a state before leaving it",
    labelNames,
    buckets: STATE_SECONDS,
    registers: [registry],
  });
  const durations = new StateDurations();
  gameServers.addHandler({
    update: (server, old) => {
      if (server.status?.state === old.status?.state) return;
      series.of(transitions, stateLabelsOf(server)).inc();
      const lasted = durations.left(old, server, clock.now());
      if (lasted !== undefined) series.of(seconds, stateLabelsOf(old)).observe(lasted);
    },
    delete: (server) => durations.forget(server),
  });
}

/** Periodically samples the number of servers on each node. */
function nodeSampler(registry: Registry, clock: Clock, occupancy: NodeOccupancy, series: FleetSeries): Runnable {
  const perNode = new Histogram({
    name: "agones_gameservers_node_count",
    help: "Game servers per node, sampled every 15 seconds",
    buckets: SERVERS_ON_NODE,
    registers: [registry],
  });
  return {
    name: "state metrics",
    run: async (signal) => {
      while (!signal.aborted) {
        for (const count of occupancy.counts()) perNode.observe(count);
        // Nothing may be scraping.
        series.prune();
        await clock.sleep(NODE_SAMPLE_MS, signal).catch(() => {});
      }
    },
  };
}

/** Counts transitions into Allocated, and claim timeouts. */
function countAllocations(registry: Registry, { gameServers }: StateMetricsSources, series: FleetSeries): void {
  const counter = (name: string, help: string) =>
    new Counter({ name, help, labelNames: ["fleet_name", "namespace"], registers: [registry] });
  const allocations = counter("agones_gameservers_allocations_total", "Transitions of game servers into Allocated");
  const timeouts = counter(
    "stadion_claim_timeouts_total",
    "Game servers shut down because their match was not confirmed",
  );
  for (const each of [allocations, timeouts]) series.startAtZero(each);
  const observe = (server: GameServer, old?: GameServer): void => {
    const state = server.status?.state;
    if (!gameServers.synced || state === old?.status?.state) return;
    const labels = fleetLabelsOf(server);
    if (state === "Allocated") series.of(allocations, labels).inc();
    if (state === "Shutdown" && old && storedEndReason(server) === "ClaimTimeout") series.of(timeouts, labels).inc();
  };
  gameServers.addHandler({ add: observe, update: observe });
}
