import type { Fleet } from "#api/agones/fleet/fleet.ts";
import type { ChainEntry, FleetAutoscalerPolicy } from "#api/autoscaling/policy.ts";
import { type FleetAutoscaleResponse, type FleetAutoscaleReview, reviewOf } from "#api/autoscaling/review.ts";
import { messageOf } from "#runtime/describe-error.ts";
import { withLostServersInUse, withoutAvoidedSlots } from "./decide-avoided.ts";
import { decidePolicy, type LinkPolicy, linksOf, type PolicyContext, type PolicyDecision } from "./decide-policy.ts";
import type { Size } from "./decide-size.ts";
import type { EntryFailure, Evaluation } from "./decide-status.ts";

/** The webhook and Wasm clients of a policy, one per chain entry. */
export interface Reviewers {
  /** The reviewer for the entry at this index. Throws if it cannot be created. */
  of(place: number, decision: Asking): Reviewer;
}

export type Asking = Extract<PolicyDecision, { readonly type: "askWebhook" | "askWasm" }>;

export interface EvaluateOptions extends PolicyContext {
  readonly reviewers: Reviewers;
  /** Someone may scale the fleet while a webhook is deciding. Default: the view's fleet. */
  readonly latestFleet?: () => Fleet | undefined;
  /** Generates a review's UID. */
  readonly uid: () => string;
  readonly signal: AbortSignal;
}

const INACTIVE = "inactive schedule, policy not applicable";

/**
 * Evaluates a policy. A chain stops at the first entry that returns a size. Never rejects: failures are returned as
 * results.
 */
export async function evaluate(policy: FleetAutoscalerPolicy, options: EvaluateOptions): Promise<Evaluation> {
  const inChain = policy.type === "Chain";
  let failure: unknown;
  const failedEntries: EntryFailure[] = [];
  const failures = () => inChain && failedEntries.length > 0 && { failedEntries };
  try {
    for (const [place, link] of linksOf(policy, options.gates).entries()) {
      const { id = "", type } = link as ChainEntry;
      try {
        const size = await sizeOf(link, place, options);
        if (size) return { type: "sized", size, policy: type, ...(inChain && { chainId: id }), ...failures() };
      } catch (error) {
        failure = error;
        failedEntries.push({ id: id || String(place), type, message: messageOf(error) });
      }
    }
  } catch (error) {
    failure = error;
  }
  if (failure === undefined && !inChain) return { type: "inactive" };
  const message = failure === undefined ? INACTIVE : messageOf(failure);
  return { type: "failed", message, inChain, onlyInactive: failure === undefined, cause: failure, ...failures() };
}

/** Undefined for a policy that does not apply now. */
async function sizeOf(link: LinkPolicy, place: number, options: EvaluateOptions): Promise<Size | undefined> {
  const decision = decidePolicy(link, options);
  if (decision.type === "inactive") return undefined;
  if (decision.type === "size") return decision.size;
  const fleet = withoutAvoidedSlots(withLostServersInUse(options.view));
  options.signal.throwIfAborted();
  const review: FleetAutoscaleReview = reviewOf(fleet, options.uid(), options.gates, options.waiting?.servers);
  const { scale, replicas } = await options.reviewers.of(place, decision).review(review, options.signal);
  // The status is no substitute for the spec: it includes a rollout's surge, and falls while servers fail to start.
  return { replicas: scale ? replicas : ((options.latestFleet?.() ?? fleet).spec.replicas ?? 0) };
}

/** A user-provided webhook or Wasm module that decides a fleet's size. */
export interface Reviewer {
  /** Rejects if the response is missing or invalid, or on abort. Calls must not overlap. */
  review(review: FleetAutoscaleReview, signal: AbortSignal): Promise<FleetAutoscaleResponse>;
  /** Releases connections and threads. A review in progress fails. */
  close(): void;
}
