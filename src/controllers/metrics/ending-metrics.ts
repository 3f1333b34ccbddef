import { Counter, type Registry } from "prom-client";
import { END_REASONS } from "#api/endings/end-reason.ts";
import type { EndingTracker } from "#kube/caches/endings/tracker.ts";
import { type FleetSeries, NO_FLEET } from "./fleet-series.ts";

export interface EndingMetricsSources {
  readonly endings?: Pick<EndingTracker, "onEnding">;
}

/** Counts ended servers by reason, and failed stops. */
export function endingMetrics(registry: Registry, { endings }: EndingMetricsSources, series: FleetSeries): void {
  const counter = new Counter({
    name: "stadion_gameserver_endings_total",
    help: "Game servers that have ended, by reason and by whether they were in a match",
    labelNames: ["fleet_name", "namespace", "reason", "outcome", "in_match"],
    registers: [registry],
  });
  const failedStops = new Counter({
    name: "stadion_gameserver_failed_stops_total",
    help: "Games that crashed while stopping, or were killed when their grace period ended",
    labelNames: ["fleet_name", "namespace", "failure"],
    registers: [registry],
  });
  endings?.onEnding(({ namespace, ending: { fleetName, reason, inMatch, stopFailure } }) => {
    const { outcome } = END_REASONS[reason];
    const fleet = { fleet_name: fleetName ?? NO_FLEET, namespace };
    series.of(counter, { ...fleet, reason, outcome, in_match: String(inMatch) }).inc();
    if (stopFailure) series.of(failedStops, { ...fleet, failure: stopFailure }).inc();
  });
}
