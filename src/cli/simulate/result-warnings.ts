/** Points out a result whose misses have a cause that the table does not show. */
import { DEFAULT_TARGET_MISS_PERCENT, type FleetAutoscalerSpec } from "#api/autoscaling/fleetautoscaler.ts";
import type { MissesAtLimit, Scenario, SimulationResult } from "#replay/model.ts";

/** Misses come in runs, so fewer than this many bursts of them may be chance. */
const MIN_MISSED_BURSTS = 20;
/** A limit counts as a cause if at least this share of the misses happened at it. */
const MIN_SHARE = 0.25;

/** Returns a sentence without its subject, the autoscaler. */
export function resultWarning(
  { policy, behavior }: FleetAutoscalerSpec,
  { missed, missPercent, peakServers }: SimulationResult,
  atLimit: MissesAtLimit,
  { burstiness, nodeStartSeconds }: Scenario,
): string | undefined {
  const maxReplicas = policy.type === "Buffer" ? policy.buffer?.maxReplicas : undefined;
  const adaptive = behavior?.adaptiveBuffer;
  const target = adaptive?.targetMissPercent ?? DEFAULT_TARGET_MISS_PERCENT;
  if (!adaptive || missPercent <= 2 * target || missed < MIN_MISSED_BURSTS * burstiness)
    return missed > 0 && peakServers === maxReplicas
      ? `reached its maxReplicas of ${maxReplicas}, which may explain misses`
      : undefined;
  const maximum = maxReplicas === undefined ? "its policy's maximum" : `its maxReplicas of ${maxReplicas}`;
  const causes = [
    atLimit.maximum >= MIN_SHARE * missed && `it reached ${maximum}`,
    atLimit.maxBufferSize >= MIN_SHARE * missed &&
      `it reached its adaptiveBuffer.maxBufferSize of ${adaptive.maxBufferSize}`,
    nodeStartSeconds > 0 &&
      atLimit.maximum <= (1 - MIN_SHARE) * missed &&
      "servers that need a new node start late (compare with --node-start 0)",
  ].filter(Boolean);
  const cause = causes.join("; ") || "demand rises faster than servers start (try a larger bufferSize)";
  const rate = Number(missPercent.toPrecision(2));
  return `missed ${rate}% of requests, more than twice its targetMissPercent of ${target}. Likely ${causes.length > 1 ? "causes" : "cause"}: ${cause}`;
}
