import { Histogram, type Registry } from "@prometheus-io/client";
import type { CreationMetrics } from "#runtime/metrics.ts";

/** Import this module lazily: its metrics library takes about 100 ms to load. */

/** Bounds in seconds. */
const SECONDS = [0.01, 0.025, 0.05, 0.075, 0.1, 0.25, 0.5, 0.75, 1, 2, 3];

/** `agones_gameserver_creation_duration`, with Agones' labels. `name` is the batch size. */
export function creationMetrics(registry: Registry): CreationMetrics {
  const seconds = new Histogram({
    name: "agones_gameserver_creation_duration",
    help: "Seconds taken by a GameServerSet to create a batch of game servers; the name label is the batch size",
    labelNames: ["name", "type", "fleet_name", "namespace"],
    buckets: SECONDS,
    registers: [registry],
  });
  return {
    batch: (size, failed, took) =>
      seconds.observe({ name: String(size), type: failed ? "error" : "none", fleet_name: "none", namespace: "" }, took),
  };
}
