/** The order in which a request tries clusters. */
import { hash } from "node:crypto";
import { MAX_LATENCY_MS } from "#api/allocation/limits.ts";
import type { ClusterExplanation, LatencySetting, PlayerLatency } from "#api/allocation/placement.ts";
import { byName } from "#api/meta/object-order.ts";
import {
  clusterNameOf,
  type GameServerAllocationPolicy as Policy,
  REGION_LABEL,
  regionOf,
} from "#api/multicluster/gameserverallocationpolicy.ts";

/** Regions this close to the best count as equal. */
const BAND_MS = 20;

export interface Choice {
  readonly policy: Policy;
  /** The result is NotTried, or the reason to leave the cluster out. */
  readonly explanation: ClusterExplanation;
}

interface Region {
  readonly name: string;
  readonly worstPlayer: string;
  readonly worstMs: number;
  /** The number of players who did not measure it. */
  readonly missing: number;
  /** The number of players whose ping failed. */
  readonly failed: number;
}

/** Returns a number from 0 up to 1 for a cluster's name. */
type Draw = (cluster: string) => number;

/** Draws the same order for a key in every cluster. Each has its own pins, so concurrent requests would otherwise part. */
export const drawFor =
  (key: string): Draw =>
  (cluster) =>
    hash("sha256", `${key}\n${cluster}`, "buffer").readUInt32BE() / 2 ** 32;

/** One choice for each cluster name: those to try in order of preference, and then those that are left out. */
export function decideClusters(
  policies: readonly Policy[],
  { latencies, maxLatencyMs }: LatencySetting,
  random: Draw,
): Choice[] {
  const regions = measuredRegions(latencies ?? []);
  // A key is pinned to a cluster's name, so every replica must take the same policy for it, whatever the latencies.
  const sorted = policies.toSorted((a, b) => priorityOf(a) - priorityOf(b) || byName(a, b));
  const drawn = [...Map.groupBy(byWeight(sorted, random), clusterNameOf).values()].map(([first]) => first as Policy);
  const hasCommonRegion = drawn.some((policy) => regions.get(regionOf(policy))?.failed === 0);
  const whyLeftOut = (policy: Policy): Pick<ClusterExplanation, "result" | "message"> | undefined => {
    if (regions.size === 0) return undefined;
    const region = regions.get(regionOf(policy));
    if (!regionOf(policy)) return { result: "NotMeasured", message: `the policy has no label ${REGION_LABEL}` };
    if (!region) return { result: "NotMeasured", message: "no player measured the region" };
    if (region.failed > 0 && (maxLatencyMs || hasCommonRegion))
      return { result: "TooFar", message: `player ${region.worstPlayer} cannot reach the region` };
    if (!maxLatencyMs || region.worstMs <= maxLatencyMs) return undefined;
    return { result: "TooFar", message: `player ${region.worstPlayer} exceeds maxLatencyMs ${maxLatencyMs}` };
  };

  const chosen = new Map<string, Choice>();
  const add = (policy: Policy, outcome: Pick<ClusterExplanation, "result" | "message">): void => {
    const [cluster, region] = [clusterNameOf(policy), regionOf(policy)];
    const latencyMs = regions.get(region)?.worstMs;
    const place = { ...(region && { region }), ...(latencyMs !== undefined && { latencyMs }) };
    if (!chosen.has(cluster)) chosen.set(cluster, { policy, explanation: { cluster, ...place, ...outcome } });
  };
  const eligible = drawn.filter((policy) => !whyLeftOut(policy));
  const offered = new Set(eligible.map(regionOf));
  const bands = bandsOf([...regions.values()].filter(({ name }) => offered.has(name)));
  const groups =
    regions.size === 0 ? [eligible] : bands.map((band) => eligible.filter((each) => band.has(regionOf(each))));
  for (const policy of groups.flat()) {
    const missing = regions.get(regionOf(policy))?.missing;
    const message = missing ? `${missing} of the players did not measure the region` : undefined;
    add(policy, { result: "NotTried", ...(message && { message }) });
  }
  for (const policy of [...drawn, ...sorted]) add(policy, whyLeftOut(policy) ?? { result: "ZeroWeight" });
  return [...chosen.values()];
}

const hasFailed = ({ ms }: PlayerLatency): boolean => ms == null || ms < 0 || ms >= MAX_LATENCY_MS;

function measuredRegions(given: readonly PlayerLatency[]): Map<string, Region> {
  // A player whose pings all failed says nothing about the regions. Their network may block only the pings.
  const players = new Set(given.filter((each) => !hasFailed(each)).map(({ player }) => player));
  const latencies = given
    .filter(({ player }) => players.has(player))
    .map((each) => (hasFailed(each) ? { ...each, ms: MAX_LATENCY_MS } : each));
  const regions = new Map<string, Region>();
  for (const [name, measured] of Map.groupBy(latencies, ({ region = "" }) => region)) {
    const { player = "", ms = 0 } = measured.reduce((worst, each) => ((each.ms ?? 0) > (worst.ms ?? 0) ? each : worst));
    regions.set(name, {
      name,
      worstPlayer: player,
      worstMs: ms,
      missing: players.size - measured.length,
      failed: measured.filter(hasFailed).length,
    });
  }
  return regions;
}

/** Groups of regions that count as equal, the best first. A player may be unable to reach a region that they did not measure. */
function bandsOf(regions: readonly Region[]): Set<string>[] {
  const bands: { readonly best: Region; readonly names: Set<string> }[] = [];
  for (const region of regions.toSorted(
    (a, b) => a.failed - b.failed || a.missing - b.missing || a.worstMs - b.worstMs,
  )) {
    const band = bands.at(-1);
    if (
      band?.best.failed === region.failed &&
      band.best.missing === region.missing &&
      region.worstMs <= band.best.worstMs + BAND_MS
    )
      band.names.add(region.name);
    else bands.push({ best: region, names: new Set([region.name]) });
  }
  return bands.map(({ names }) => names);
}

const priorityOf = ({ spec }: Policy): number => spec?.priority ?? 0;

/**
 * Takes policies in order of priority, and orders each priority by a weighted draw. A cluster's weight is the integer average of its
 * policies at that priority, and a weight of 0 is never drawn.
 */
function byWeight(sorted: readonly Policy[], random: Draw): Policy[] {
  return [...Map.groupBy(sorted, priorityOf).values()].flatMap((samePriority) => {
    const draws = [...Map.groupBy(samePriority, clusterNameOf)].flatMap(([cluster, group]) => {
      const weight = group.reduce((sum, { spec }) => sum + (spec?.weight ?? 0n), 0n) / BigInt(group.length);
      // Sorting by exponential variates is a weighted draw without replacement.
      return weight === 0n
        ? []
        : [{ rank: -Math.log(1 - random(cluster)) / Number(weight), policy: group[0] as Policy }];
    });
    return draws.sort((a, b) => a.rank - b.rank).map(({ policy }) => policy);
  });
}

/**
 * Whether a cluster takes requests. `reserve` comes after those that are available: it is slow, has failed a single probe, or has
 * not worked for long enough since its outage.
 */
export type Standing = "available" | "reserve" | "down";

export interface Progress {
  /** Some cluster has responded that it has no server or is overloaded. */
  readonly hasResponse: boolean;
  /** The request still has time to wait for a server. */
  readonly canWait: boolean;
  /** A working cluster was left out by `maxLatencyMs`. */
  readonly canRaiseLimit?: boolean;
}

/**
 * The clusters that are still worth trying, in order. One that is down is worth it only as the last choice: when no other
 * cluster has responded, or when it is the last of the request's clusters and the request cannot wait elsewhere.
 * A caller that could raise its latency limit is better served by a prompt "no server".
 */
export function decideCandidates<T>(
  untried: readonly T[],
  standingOf: (cluster: T) => Standing,
  last: T | undefined,
  { hasResponse, canWait, canRaiseLimit }: Progress,
): T[] {
  const { available = [], reserve = [], down = [] } = Object.groupBy(untried, standingOf);
  const lastChoices = canRaiseLimit ? [] : down.filter((each) => !hasResponse || (each === last && !canWait));
  return [...available, ...reserve, ...lastChoices];
}
