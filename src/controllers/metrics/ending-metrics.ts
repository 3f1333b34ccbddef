import { Counter, type Registry } from "prom-client";
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import { END_REASONS, STOP_FAILURES } from "#api/endings/end-reason.ts";
import type { EndingTracker } from "#kube/caches/endings/tracker.ts";
import type { Lister } from "#kube/runtime/informer.ts";
import type { Clock } from "#runtime/clock.ts";

/** How long the series of a deleted fleet outlast its last server, so that the final counts are scraped. */
const KEEP_MS = 600_000;

export interface EndingMetricsSources {
  readonly endings?: Pick<EndingTracker, "onEnding">;
  readonly fleets: { readonly lister: Lister<Fleet> };
  readonly clock: Clock;
}

/** Counts ended servers by reason, and failed stops. */
export function endingMetrics(registry: Registry, { endings, fleets, clock }: EndingMetricsSources): void {
  /** By `namespace/fleet`. */
  const series = new Map<string, { changedAt: number; readonly labels: Map<string, Record<string, string>> }>();
  const prune = (): void => {
    for (const [fleet, { changedAt, labels }] of series) {
      if (fleet.endsWith("/") || fleets.lister.get(fleet) || clock.monotonic() - changedAt < KEEP_MS) continue;
      for (const each of labels.values()) counter.remove(each);
      const [namespace = "", fleet_name = ""] = fleet.split("/");
      for (const failure of Object.keys(STOP_FAILURES)) failedStops.remove({ fleet_name, namespace, failure });
      series.delete(fleet);
    }
  };
  const counter = new Counter({
    name: "stadion_gameserver_endings_total",
    help: "Game servers that have ended, by reason and by whether they were in a match",
    labelNames: ["fleet_name", "namespace", "reason", "outcome", "in_match"],
    registers: [registry],
    collect: prune,
  });
  const failedStops = new Counter({
    name: "stadion_gameserver_failed_stops_total",
    help: "Games that crashed while stopping, or were killed when their grace period ended",
    labelNames: ["fleet_name", "namespace", "failure"],
    registers: [registry],
  });
  endings?.onEnding(({ namespace, ending: { fleetName, reason, inMatch, stopFailure } }) => {
    const { outcome } = END_REASONS[reason];
    const labels = { fleet_name: fleetName ?? "none", namespace, reason, outcome, in_match: String(inMatch) };
    counter.inc(labels);
    if (stopFailure) failedStops.inc({ fleet_name: labels.fleet_name, namespace, failure: stopFailure });
    const fleet = `${namespace}/${fleetName ?? ""}`;
    // Nothing may be scraping.
    if (!series.has(fleet)) prune();
    const known = series.get(fleet) ?? { changedAt: 0, labels: new Map() };
    known.changedAt = clock.monotonic();
    known.labels.set(`${reason}/${inMatch}`, labels);
    series.set(fleet, known);
  });
}
