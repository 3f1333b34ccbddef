import type { FeatureGates } from "#api/agones/feature-gates.ts";
import type {
  CapacityPolicy,
  ChainEntry,
  FleetAutoscalerPolicy,
  SimplePolicy,
  UrlConfiguration,
  WasmPolicy,
} from "#api/autoscaling/policy.ts";
import { isActive } from "#api/autoscaling/schedule.ts";
import { type CapacityKind, type FleetView, sizeOf, strandedServers } from "./decide-avoided.ts";
import { decideCapacity } from "./decide-capacity.ts";
import type { FleetDemand } from "./decide-demand.ts";
import { type BufferBounds, decideBuffer, PolicyError, type Size } from "./decide-size.ts";

/** Any policy except a chain. It can appear in a chain, in a schedule or on its own. */
export type LinkPolicy = SimplePolicy | Omit<ChainEntry, "id">;

/** A policy's result: a size, inactive, or a webhook or module to call. */
export type PolicyDecision =
  | { readonly type: "size"; readonly size: Size }
  | { readonly type: "inactive" }
  | { readonly type: "askWebhook"; readonly webhook: UrlConfiguration }
  | { readonly type: "askWasm"; readonly wasm: WasmPolicy };

/** The inputs to policy evaluation. */
export interface PolicyContext {
  readonly view: FleetView;
  readonly gates: FeatureGates;
  /** Milliseconds since the epoch. */
  readonly now: number;
  readonly bounds?: BufferBounds;
  /** These requests take new servers as soon as they are Ready, so what they need counts as in use. */
  readonly waiting?: FleetDemand | undefined;
}

/** Applies a non-chain policy. Throws `PolicyError`, or the errors of `isActive` for an unvalidated schedule. */
export function decidePolicy(policy: LinkPolicy, context: PolicyContext): PolicyDecision {
  const { view, gates, now, bounds, waiting } = context;
  switch (policy.type) {
    case "Buffer": {
      const buffer = member(policy.buffer, "buffer");
      const allocated = (view.fleet.status?.allocatedReplicas ?? 0) + (waiting?.servers ?? 0);
      return { type: "size", size: decideBuffer(buffer, allocated, bounds, sizeOf(strandedServers(view))) };
    }
    case "Webhook":
      return { type: "askWebhook", webhook: member(policy.webhook, "webhook") };
    case "Counter":
      return capacity("counter", policy.counter, context);
    case "List":
      return capacity("list", policy.list, context);
    case "Wasm":
      require(gates, "WasmAutoscaler");
      return { type: "askWasm", wasm: member(policy.wasm, "wasm") };
    case "Schedule": {
      require(gates, "ScheduledAutoscaler");
      const schedule = member("schedule" in policy ? policy.schedule : undefined, "schedule");
      return isActive(schedule, now) ? decidePolicy(schedule.policy, context) : { type: "inactive" };
    }
    default:
      throw unknownType();
  }
}

function capacity(
  kind: CapacityKind,
  policy: CapacityPolicy | null | undefined,
  { view, gates, bounds, waiting }: PolicyContext,
): PolicyDecision {
  require(gates, "CountsAndLists");
  return { type: "size", size: decideCapacity(kind, member(policy, kind), view, bounds, waiting) };
}

/** A policy's entries in evaluation order. A non-chain policy is a single entry. */
export function linksOf(policy: FleetAutoscalerPolicy, gates: FeatureGates): readonly (ChainEntry | LinkPolicy)[] {
  if (policy.type !== "Chain") return [policy as LinkPolicy];
  require(gates, "ScheduledAutoscaler");
  const entries = (policy.chain ?? []).flatMap((entry) => entry ?? []);
  if (entries.length === 0) throw new PolicyError("the chain has no entries");
  return entries;
}

function member<T>(value: T | null | undefined, name: string): T {
  if (value === null || value === undefined) throw new PolicyError(`${name} policy config params are missing`);
  return value;
}

function require(gates: FeatureGates, gate: keyof FeatureGates): void {
  if (!gates[gate]) throw new PolicyError(`feature ${gate} must be enabled`);
}

const unknownType = (): PolicyError =>
  new PolicyError("wrong policy type, should be one of: Buffer, Webhook, Counter, List, Schedule, Chain");
