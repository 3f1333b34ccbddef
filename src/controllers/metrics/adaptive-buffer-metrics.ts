import { Gauge, type Registry } from "@prometheus-io/client";
import type { AdaptiveBufferStatus, FleetAutoscaler } from "#api/autoscaling/fleetautoscaler.ts";
import { autoscalerLabels } from "./autoscaler-samples.ts";

const GAUGES: readonly (readonly [string, string, (status: AdaptiveBufferStatus) => number | undefined])[] = [
  ["size", "The size of an adaptive buffer, in servers or slots", ({ size }) => size],
  ["demand_per_second", "The demand that an adaptive buffer is sized for", (status) => status.demandPerMinute / 60],
  ["start_seconds", "The server start time that an adaptive buffer is sized for", (status) => status.startSeconds],
  ["burstiness", "The mean size of a burst that an adaptive buffer is sized for", (status) => status.burstiness],
  ["stalled", "1 while an adaptive buffer is held because no server becomes Ready", ({ stalled }) => (stalled ? 1 : 0)],
];

/** Gauges of each adaptive buffer, read from its autoscaler's status at scrape time. */
export function adaptiveBufferMetrics(registry: Registry, autoscalers: () => readonly FleetAutoscaler[]): void {
  for (const [name, help, read] of GAUGES)
    new Gauge({
      name: `stadion_adaptive_buffer_${name}`,
      help,
      labelNames: ["name", "fleet_name", "namespace"],
      registers: [registry],
      collect() {
        this.reset();
        for (const autoscaler of autoscalers()) {
          const status = autoscaler.status?.adaptiveBuffer;
          const value = status && read(status);
          if (value !== undefined) this.set(autoscalerLabels(autoscaler), value);
        }
      },
    });
}
