import { Gauge, type Registry } from "@prometheus-io/client";
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import type { RolloutStatus } from "#api/agones/fleet/fleet-rollout.ts";

type Reading = readonly [labels: Readonly<Record<string, string>>, value: number];

/** Gauges of each fleet's rollout, read from its status at scrape time. */
export function rolloutMetrics(registry: Registry, fleets: () => readonly Fleet[]): void {
  const gauge = (name: string, help: string, labels: readonly string[], read: (rollout: RolloutStatus) => Reading[]) =>
    new Gauge({
      name,
      help,
      labelNames: ["name", "namespace", ...labels],
      registers: [registry],
      collect() {
        this.reset();
        for (const { metadata, status } of fleets())
          for (const [own, value] of read(status?.rollout ?? {}))
            this.set({ name: metadata.name, namespace: metadata.namespace, ...own }, value);
      },
    });
  gauge(
    "stadion_fleet_rollout_phase",
    "1 for the phase and reason of a fleet's rollout",
    ["phase", "reason"],
    ({ phase, reason = "" }) => (phase ? [[{ phase, reason }, 1]] : []),
  );
  gauge(
    "stadion_fleet_canary_weight",
    "The percentage of a fleet's allocations that its canary receives",
    [],
    ({ canary }) => (canary ? [[{}, canary.weight ?? 0]] : []),
  );
  gauge(
    "stadion_fleet_canary_matches",
    "Matches that ended during a fleet's canary, by version (canary or stable) and outcome (completed or failed)",
    ["version", "outcome"],
    ({ canary }) =>
      canary
        ? [
            ...byOutcome("canary", canary.matches, canary.failures),
            ...byOutcome("stable", canary.stableMatches, canary.stableFailures),
          ]
        : [],
  );
}

const byOutcome = (version: string, matches = 0, failures = 0): Reading[] => [
  [{ version, outcome: "completed" }, matches - failures],
  [{ version, outcome: "failed" }, failures],
];
