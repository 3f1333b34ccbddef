/** Tells a full fleet that refuses players from one that nobody asks, such as a world. */
import { Gauge, type Registry } from "@prometheus-io/client";
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import type { AllocationDemand } from "#api/allocation/coordination.ts";
import { objectKey } from "#api/meta/object.ts";
import type { Informer } from "#kube/runtime/informer.ts";
import { countOf, resultOf } from "#rules/allocation/recent-requests.ts";
import type { Clock } from "#runtime/clock.ts";
import { Sums } from "../running-totals.ts";

/** Shorter than the wait of `StadionFleetExhausted`, so that the refusals during a world's restart do not raise it afterwards. */
const WINDOW_MS = 60_000;

export interface RefusalMetricsSources {
  readonly fleets: Informer<Fleet>;
  readonly demands: Informer<AllocationDemand>;
  readonly clock: Clock;
}

export function refusalMetrics(registry: Registry, { fleets, demands, clock }: RefusalMetricsSources): void {
  new Gauge({
    name: "stadion_fleet_refused_calls",
    help: "Calls for the fleet that found no server, in about the last minute",
    labelNames: ["name", "namespace"],
    registers: [registry],
    collect() {
      const refused = new Sums();
      for (const { metadata, spec } of demands.lister.list())
        for (const group of spec.recent ?? [])
          if (resultOf(group) === "NoServer")
            refused.add(
              `${group.namespace ?? metadata.namespace}/${group.fleet}`,
              countOf(group, clock.now(), WINDOW_MS),
            );
      this.reset();
      // Callers choose the names in a report, so only fleets that exist get a series.
      for (const fleet of fleets.lister.list()) {
        const { name = "", namespace = "" } = fleet.metadata;
        this.set({ name, namespace }, refused.of(objectKey(fleet)));
      }
    },
  });
}
