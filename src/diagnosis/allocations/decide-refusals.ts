/** The refused calls that the allocators have kept. */
import { type AllocationDemand, KEPT_REFUSALS, type RefusedCall } from "#api/allocation/coordination.ts";
import { waitText } from "#api/endings/match-timeline.ts";
import { order } from "#api/meta/object-order.ts";

export interface Refusal extends RefusedCall {
  readonly namespace: string;
}

export interface Refusals {
  /** Newest first. */
  readonly refusals: readonly Refusal[];
  /** Milliseconds since the epoch. Earlier refusals may be missing. */
  readonly since: number;
  /** True while an allocator of 0.13.0 reports, which keeps none. */
  readonly isPartial: boolean;
}

export function decideRefusals(demands: readonly AllocationDemand[], now: number): Refusals {
  const fullSince = demands.flatMap(({ spec: { refusals = [] } }) =>
    refusals.length < KEPT_REFUSALS.count ? [] : Math.min(...refusals.map(({ time }) => Date.parse(time))),
  );
  return {
    refusals: demands
      .flatMap(({ metadata: { namespace = "" }, spec }) =>
        (spec.refusals ?? []).map((each) => ({ ...each, namespace })),
      )
      .sort((a, b) => order(b.time, a.time)),
    since: Math.max(now - KEPT_REFUSALS.ms, ...fullSince),
    isPartial: demands.some(({ spec }) => spec.recent && !spec.refusals),
  };
}

/** A clause that follows "refused". */
export function describeRefusal(refusal: RefusedCall): string {
  const wait = waitText(refusal);
  const next = refusal.passedOn ? ", and went on to another cluster" : "";
  return `with ${refusal.cause}${wait ? ` after a wait of ${wait}` : ""}${next}`;
}
