/** The fields of a multi-cluster allocation that say where the players are, and where the request went. */
import type { Static } from "typebox";
import * as Type from "typebox";
import { ArrayOf, Int32, OneOf } from "../agones/schema/schema.ts";
import {
  child,
  duplicate,
  type FieldError,
  forbidden,
  index,
  invalid,
  required,
  tooLong,
  tooMany,
} from "../meta/field.ts";
import { isLabelValue } from "../meta/names.ts";
import { MAX_LATENCIES, MAX_LATENCY_MS, MAX_PLAYER_BYTES } from "./limits.ts";

const PlayerLatency = Type.Object({
  player: Type.Optional(
    Type.String({ description: "Any name that tells the players of this request apart. Required." }),
  ),
  region: Type.Optional(
    Type.String({ description: "A value of the policies' label topology.kubernetes.io/region. Required." }),
  ),
  ms: Type.Optional(
    Int32({
      description: `The round-trip time in milliseconds. If it is absent, negative, or ${MAX_LATENCY_MS} or more, the player cannot reach the region.`,
    }),
  ),
});
export type PlayerLatency = Readonly<Static<typeof PlayerLatency>>;

export const LatencySetting = Type.Object({
  latencies: Type.Optional(
    ArrayOf(PlayerLatency, {
      description: `Up to ${MAX_LATENCIES} measurements. The regions that are nearest to the farthest player are tried first. Stadion only.`,
    }),
  ),
  maxLatencyMs: Type.Optional(
    Int32({
      description: "Leaves out regions in which any player's latency is higher; 0 means no limit. Stadion only.",
    }),
  ),
});
export type LatencySetting = Readonly<Static<typeof LatencySetting>>;

export const ClusterExplanation = Type.Object({
  cluster: Type.String({ description: "The policy's clusterName." }),
  region: Type.Optional(Type.String({ description: "The policy's region." })),
  latencyMs: Type.Optional(Int32({ description: "The highest latency that a player measured to the region." })),
  result: OneOf(
    ["Allocated", "NoServer", "Overloaded", "Failed", "Down", "NotTried", "TooFar", "NotMeasured", "ZeroWeight"],
    { description: "What happened in the cluster, or why it was not tried." },
  ),
  message: Type.Optional(Type.String({ description: "Human-readable details." })),
});
export type ClusterExplanation = Readonly<Static<typeof ClusterExplanation>>;

/** These are in the status of a response, and in the details of an error. */
export const Routing = Type.Object({
  clusters: Type.Optional(
    ArrayOf(ClusterExplanation, {
      description: "For a multi-cluster request with spec.explain, each cluster in order of preference. Stadion only.",
    }),
  ),
  pinnedCluster: Type.Optional(
    Type.String({
      description:
        "Set if no server was returned, but the idempotency key may hold one in this cluster and cannot move to another. Stadion only.",
    }),
  ),
});
export type Routing = Readonly<Static<typeof Routing>>;

/** One line that says what happened in a cluster. */
export function describeCluster({ cluster, region, latencyMs, result, message }: ClusterExplanation): string {
  const place = [region, latencyMs === undefined ? "" : `${latencyMs} ms`].filter(Boolean).join(", ");
  return `cluster ${cluster}${place && ` (${place})`}: ${result}${message ? `: ${message}` : ""}`;
}

const PATH = "spec.multiClusterSetting";

export function validateLatencies(
  setting: (LatencySetting & { readonly enabled?: boolean }) | undefined,
): readonly FieldError[] {
  const path = child(PATH, "latencies");
  const latencies = setting?.latencies ?? [];
  if (latencies.length > MAX_LATENCIES) return [tooMany(path, latencies.length, MAX_LATENCIES)];
  const errors = [...validateMs(setting?.maxLatencyMs ?? 0, child(PATH, "maxLatencyMs"))];
  if (latencies.length > 0 && !setting?.enabled) errors.push(forbidden(path, `${PATH}.enabled must be true`));
  const seen = new Set<string>();
  for (const [position, latency] of latencies.entries()) {
    const { player, region, ms } = latency ?? {};
    const at = index(path, position);
    errors.push(
      ...validatePlayer(player, child(at, "player")),
      ...validateRegion(region, child(at, "region")),
      ...(ms == null || Number.isInteger(ms) ? [] : [invalid(child(at, "ms"), ms, "must be a whole number")]),
    );
    const pair = `${region}/${player}`;
    if (player && region && seen.has(pair)) errors.push(duplicate(at, { player, region }));
    seen.add(pair);
  }
  return errors;
}

function validatePlayer(player: string | undefined, path: string): readonly FieldError[] {
  if (!player) return [required(path, "must name the player")];
  return Buffer.byteLength(player) > MAX_PLAYER_BYTES ? [tooLong(path, MAX_PLAYER_BYTES)] : [];
}

/** That of a label's value. */
export const MAX_REGION_LENGTH = 63;

function validateRegion(region: string | undefined, path: string): readonly FieldError[] {
  if (!region) return [required(path, "must name the region")];
  if (region.length > MAX_REGION_LENGTH) return [tooLong(path, MAX_REGION_LENGTH)];
  return isLabelValue(region).map((rule) => invalid(path, region, rule));
}

function validateMs(ms: number, path: string): readonly FieldError[] {
  const rule = `must be a whole number of milliseconds from 0 to ${MAX_LATENCY_MS}`;
  return Number.isInteger(ms) && ms >= 0 && ms <= MAX_LATENCY_MS ? [] : [invalid(path, ms, rule)];
}
