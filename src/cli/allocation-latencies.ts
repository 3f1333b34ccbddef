/** The flags of `allocate` that send a request across clusters. */
import { InvalidArgumentError } from "commander";
import type { GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import type { PlayerLatency } from "#api/allocation/placement.ts";
import { inRegion } from "#operations/clusters.ts";
import { StadionError } from "#operations/errors.ts";

type Setting = GameServerAllocationSpec["multiClusterSetting"];

export interface ClusterFlags {
  readonly multiCluster?: boolean;
  readonly region?: string;
  readonly latency?: readonly PlayerLatency[];
  readonly maxLatency?: number;
}

/** Parses `PLAYER:REGION=MS`, separated by commas. A player's name may contain colons. */
export function addLatencies(text: string, earlier: readonly PlayerLatency[] = []): PlayerLatency[] {
  const added = text.split(",").map((each) => {
    const [, player, region, ms] = /^(.+):([^:=]+)=(-?\d+)$/.exec(each) ?? [];
    if (!ms) throw new InvalidArgumentError("It must be PLAYER:REGION=MILLISECONDS, such as ana:eu=18.");
    return { player, region, ms: Number(ms) };
  });
  return [...earlier, ...added];
}

/** The setting with the flags applied. Undefined if none was given. */
export function withClusterFlags(
  setting: Setting,
  { multiCluster, region, latency, maxLatency }: ClusterFlags,
): Setting {
  if (maxLatency !== undefined && !latency && !setting?.latencies)
    throw new StadionError("Usage", "--max-latency needs --latency");
  if (!multiCluster && !region && !latency && maxLatency === undefined) return undefined;
  return {
    ...(region ? inRegion(setting, region) : setting),
    enabled: true,
    ...(latency && { latencies: latency }),
    ...(maxLatency !== undefined && { maxLatencyMs: maxLatency }),
  };
}
