import { Counter, Gauge, type Registry } from "@prometheus-io/client";
import { END_REASONS, isFailedMatch, STOP_FAILURES } from "#api/endings/end-reason.ts";
import type { EndingTracker } from "#end-tracking/tracker.ts";
import type { Clock } from "#runtime/clock.ts";
import { type FleetSeries, NO_FLEET } from "./fleet-series.ts";

export interface EndingMetricsSources {
  readonly endings?: Pick<EndingTracker, "onEnding">;
  readonly clock: Clock;
}

/** Counts ended servers by reason, and failed stops. It also notes when a match last failed. */
export function endingMetrics(registry: Registry, { endings, clock }: EndingMetricsSources, series: FleetSeries): void {
  const counter = new Counter({
    name: "stadion_gameserver_endings_total",
    help: "Game servers that have ended, by reason and by whether they were in a match",
    labelNames: ["fleet_name", "namespace", "reason", "outcome", "in_match"],
    registers: [registry],
  });
  const failedStops = new Counter({
    name: "stadion_gameserver_failed_stops_total",
    help: "Games that crashed or were killed while stopping",
    labelNames: ["fleet_name", "namespace", "failure"],
    registers: [registry],
  });
  series.startAtZero(
    counter,
    Object.entries(END_REASONS).flatMap(([reason, { group }]) =>
      ["true", "false"].map((in_match) => ({ reason, outcome: group, in_match })),
    ),
  );
  series.startAtZero(
    failedStops,
    Object.keys(STOP_FAILURES).map((failure) => ({ failure })),
  );
  // An alert on the counter would miss a failure before the controller's first scrape.
  const lastFailure = new Gauge({
    name: "stadion_last_failed_match_timestamp_seconds",
    help: "When the controller last saw a match of the fleet fail",
    labelNames: ["fleet_name", "namespace"],
    registers: [registry],
  });
  endings?.onEnding(({ namespace, ending }) => {
    const { fleetName, reason, inMatch, stopFailure } = ending;
    const outcome = END_REASONS[reason].group;
    const fleet = { fleet_name: fleetName ?? NO_FLEET, namespace };
    series.of(counter, { ...fleet, reason, outcome, in_match: String(inMatch) }).inc();
    if (isFailedMatch(ending)) series.of(lastFailure, fleet).set(clock.now() / 1000);
    if (stopFailure) series.of(failedStops, { ...fleet, failure: stopFailure }).inc();
  });
}
