/** Adjusts the size that a policy gives: for waiting requests, for resting at zero, and for scale-down stabilization. */
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import { DEFAULT_SYNC_SECONDS } from "#api/autoscaling/defaults.ts";
import type { FleetAutoscaler } from "#api/autoscaling/fleetautoscaler.ts";
import type { LinkPolicy } from "./decide-policy.ts";
import type { BufferBounds, Size } from "./decide-size.ts";
import type { Evaluation } from "./decide-status.ts";

/** The sync interval while requests are waiting, and the shortest one while an adaptive buffer drains. */
export const FAST_SYNC_MS = 1000;

export const syncIntervalMs = ({ spec }: FleetAutoscaler): number =>
  (spec.sync?.fixedInterval?.seconds || DEFAULT_SYNC_SECONDS) * 1000;

/**
 * For fleets that scale to zero or reuse their servers. Without a window, a server that starts slowly would be removed as soon as the
 * request that needed it gives up, and a reusing one as soon as its match ends.
 */
const DEFAULT_WINDOW_SECONDS = 300;

const windowSecondsOf = ({ spec: { behavior } }: FleetAutoscaler, { spec }: Fleet): number =>
  behavior?.scaleDown?.stabilizationWindowSeconds ??
  (behavior?.scaleToZero || spec.template.spec.reuse ? DEFAULT_WINDOW_SECONDS : 0);

/** A size that was wanted, and the monotonic time when it was last wanted. */
export interface Recommendation {
  readonly replicas: number;
  readonly at: number;
}

interface Stabilized {
  readonly size: Size;
  readonly history: readonly Recommendation[];
}

export interface FleetUsage {
  /** With the capacities that its servers report. */
  readonly fleet: Fleet;
  /** Allocated and Reserved servers. */
  readonly inUse: () => number;
  /** Servers that waiting requests need. */
  readonly waiting: number;
}

/** The policy that gives the size, inside any chain and schedule. By default, the one that was applied last. */
export function effectivePolicy(
  { spec: { policy }, status }: FleetAutoscaler,
  chainId = /^Chain:(.*):\w+$/s.exec(status?.lastAppliedPolicy ?? "")?.[1],
): LinkPolicy | undefined {
  const link = policy.type === "Chain" ? policy.chain?.find((entry) => (entry?.id ?? "") === chainId) : policy;
  return (link?.type === "Schedule" ? link.schedule?.policy : (link ?? undefined)) as LinkPolicy | undefined;
}

/** Undefined for Webhook and Wasm policies, which declare no maximum. Pass the fleet with the capacities that its servers report. */
export function maxReplicas(policy: LinkPolicy | undefined, fleet: Fleet): number | undefined {
  if (policy?.type === "Buffer") return policy.buffer?.maxReplicas;
  if (policy?.type !== "Counter" && policy?.type !== "List") return undefined;
  const { counters, lists } = fleet.spec.template.spec;
  const [limits, entries] = policy.type === "Counter" ? [policy.counter, counters] : [policy.list, lists];
  const capacity = limits && entries?.[limits.key]?.capacity;
  return limits && capacity ? Math.max(1, Number(limits.maxCapacity / capacity)) : undefined;
}

export const boundsOf = ({ spec: { behavior } }: FleetAutoscaler, adaptive: number | undefined): BufferBounds => ({
  min: behavior?.minBufferSize,
  max: behavior?.maxBufferSize,
  adaptive,
});

/** Applies `spec.behavior` to a policy's size. `history` is the previous result's, and `now` is monotonic. */
export function decideBehavior(
  autoscaler: FleetAutoscaler,
  evaluation: Extract<Evaluation, { type: "sized" }>,
  usage: FleetUsage,
  history: readonly Recommendation[] | undefined,
  now: number,
): Stabilized {
  const current = usage.fleet.spec.replicas ?? 0;
  const max = maxReplicas(effectivePolicy(autoscaler, evaluation.chainId), usage.fleet) ?? current;
  return decideStabilized(
    windowSecondsOf(autoscaler, usage.fleet),
    decideForUsage(autoscaler, evaluation, usage),
    Math.min(current, max),
    history,
    now,
  );
}

function decideForUsage(
  autoscaler: FleetAutoscaler,
  { size, policy, chainId }: Extract<Evaluation, { type: "sized" }>,
  { fleet, inUse, waiting }: FleetUsage,
): Size {
  if (waiting === 0)
    return autoscaler.spec.behavior?.scaleToZero && policy !== "Schedule" && inUse() === 0 ? { replicas: 0 } : size;
  const max = maxReplicas(effectivePolicy(autoscaler, chainId), fleet);
  if (max === undefined || size.limit === "maximum") return size;
  // The policy has counted the waiting requests, but it may rely on Reserved servers or on free slots that suit none of them.
  // A request that was just served may be in neither count, so the fleet does not shrink while others wait.
  const wanted = Math.max(inUse() + waiting, fleet.spec.replicas ?? 0);
  if (wanted <= size.replicas) return size;
  return wanted > max ? { replicas: Math.max(max, size.replicas), limit: "maximum" } : { replicas: wanted };
}

/**
 * Scales down only as far as the largest size wanted within the window, up to `ceiling`: the lower of the current size and the maximum.
 * Without a history, as after a restart, the ceiling counts as just wanted.
 */
function decideStabilized(
  seconds: number,
  size: Size,
  ceiling: number,
  history: readonly Recommendation[] | undefined,
  now: number,
): Stabilized {
  const larger = (history ?? [{ replicas: ceiling, at: now }]).filter(
    ({ replicas, at }) => replicas > size.replicas && now - at < seconds * 1000,
  );
  const held = Math.min(ceiling, larger[0]?.replicas ?? 0);
  return {
    size: held > size.replicas ? { replicas: held } : size,
    history: [...larger, { replicas: size.replicas, at: now }],
  };
}
