import { describe, expect, test } from "vitest";
import { featureGates } from "#api/agones/feature-gates.ts";
import type { RolloutStatus } from "#api/agones/fleet/fleet-rollout.ts";
import type { ChainEntry, FleetAutoscalerPolicy } from "#api/autoscaling/policy.ts";
import type { FleetAutoscaleReview } from "#api/autoscaling/review.ts";
import { ELIGIBILITY, type Eligibility } from "#rules/gameserver/eligibility.ts";
import type { Evaluation } from "./decide-status.ts";
import { type Asking, evaluate } from "./evaluate.ts";
import { viewOf } from "./testing/fleet-view-fixture.ts";

const over = { between: { end: "2000-01-01T00:00:00Z" } };
const buffer = { type: "Buffer", buffer: { bufferSize: 3, maxReplicas: 10 } } as const;
const inactive = { type: "Schedule", schedule: { ...over, policy: buffer } } as const;
const webhook = { type: "Webhook", webhook: { url: "http://oracle" } } as const;
const chain = (...entries: readonly ChainEntry[]): FleetAutoscalerPolicy => ({ type: "Chain", chain: [...entries] });

/** Evaluates a policy with scripted reviewer responses, keyed by chain position. */
async function evaluated(
  policy: FleetAutoscalerPolicy,
  responses: Readonly<Record<number, Error | object>> = {},
  rollout?: RolloutStatus,
  eligibility: Eligibility = ELIGIBILITY.normal,
) {
  const calls: { readonly place: number; readonly decision: Asking; readonly review: FleetAutoscaleReview }[] = [];
  const view = viewOf(
    "counter",
    [0, 1],
    [
      [0, 1, "Allocated"],
      [0, 1],
    ],
  );
  const { spec, status } = view.fleet;
  const evaluation = await evaluate(policy, {
    view: {
      ...view,
      eligibilityOf: () => eligibility,
      fleet: { ...view.fleet, spec: { ...spec, replicas: 1 }, status: { ...status, rollout } },
    },
    gates: featureGates(),
    now: Date.UTC(2030, 0, 1),
    uid: () => "review-1",
    signal: new AbortController().signal,
    reviewers: {
      of: (place, decision) => ({
        review: async (review) => {
          calls.push({ place, decision, review });
          const response = responses[place];
          if (response instanceof Error) throw response;
          return { uid: "", scale: false, replicas: 0, ...response };
        },
        close: () => {},
      }),
    },
  });
  return { evaluation, calls };
}

const failed = (message: string, inChain: boolean, onlyInactive = false): Evaluation =>
  expect.objectContaining({ type: "failed", message, inChain, onlyInactive });

describe("a single policy", () => {
  test("that yields a size is applied", async () => {
    expect((await evaluated(buffer)).evaluation).toEqual({ type: "sized", size: { replicas: 4 }, policy: "Buffer" });
  });

  test("that is inactive is not a failure", async () => {
    expect((await evaluated(inactive)).evaluation).toEqual({ type: "inactive" });
  });

  test("that calls a webhook uses the response's replicas without limits, including zero", async () => {
    const { evaluation, calls } = await evaluated(webhook, { 0: { scale: true, replicas: 0 } });
    expect(evaluation).toEqual({ type: "sized", size: { replicas: 0 }, policy: "Webhook" });
    expect(calls).toMatchObject([
      { place: 0, review: { request: { uid: "review-1", name: "arena" }, response: null } },
    ]);
  });

  test.each([
    { revision: 2, stableRevision: 2, outdatedReplicas: 1 },
    { revision: 2, stableRevision: 1 },
  ])("whose webhook responds with scale: false keeps spec.replicas during the rollout %j", async (rollout) => {
    const { evaluation } = await evaluated(webhook, { 0: { scale: false } }, rollout);
    expect(evaluation).toMatchObject({ size: { replicas: 1 } });
  });

  test("whose webhook responds with scale: false keeps spec.replicas outside a rollout", async () => {
    const { evaluation } = await evaluated(webhook, { 0: { scale: false, replicas: 99 } });
    expect(evaluation).toMatchObject({ size: { replicas: 1 } });
  });

  test("whose webhook call fails is a failure", async () => {
    expect((await evaluated(webhook, { 0: new Error("gone") })).evaluation).toEqual(failed("gone", false));
  });
});

describe("a chain", () => {
  test("applies the first entry that yields a size, and evaluates no later one", async () => {
    const { evaluation, calls } = await evaluated(
      chain({ id: "a", ...inactive }, { id: "b", ...buffer }, { id: "c", ...webhook }),
    );
    expect(evaluation).toEqual({ type: "sized", size: { replicas: 4 }, policy: "Buffer", chainId: "b" });
    expect(calls).toEqual([]);
  });

  test("continues after a failed entry, and identifies entries by position", async () => {
    const { evaluation, calls } = await evaluated(chain({ id: "a", ...webhook }, { ...webhook }), {
      0: new Error("gone"),
      1: { scale: true, replicas: 7 },
    });
    expect(evaluation).toEqual({
      type: "sized",
      size: { replicas: 7 },
      policy: "Webhook",
      chainId: "",
      failedEntries: [{ id: "a", type: "Webhook", message: "gone" }],
    });
    expect(calls.map(({ place }) => place)).toEqual([0, 1]);
  });

  test("reports an active schedule as policy type Schedule", async () => {
    const schedule = { type: "Schedule", schedule: { policy: buffer } } as const;
    expect((await evaluated(chain({ id: "night", ...schedule }))).evaluation).toMatchObject({
      policy: "Schedule",
      chainId: "night",
    });
  });

  test("fails with the last error when no entry applies, and sets onlyInactive if all are inactive schedules", async () => {
    const { evaluation } = await evaluated(chain({ id: "a", ...webhook }, { id: "b", ...inactive }), {
      0: new Error("gone"),
    });
    expect(evaluation).toEqual(failed("gone", true));
    const quiet = await evaluated(chain({ id: "a", ...inactive }, { id: "b", ...inactive }));
    expect(quiet.evaluation).toEqual(failed("inactive schedule, policy not applicable", true, true));
  });

  test("without entries fails", async () => {
    expect((await evaluated(chain())).evaluation).toEqual(failed("the chain has no entries", true));
  });
});

test.each([
  [ELIGIBILITY.normal, { capacity: 2n, allocatedCapacity: 1n }],
  [ELIGIBILITY.expiring, { capacity: 1n, allocatedCapacity: 0n }],
  [ELIGIBILITY.deleting, { capacity: 1n, allocatedCapacity: 0n }],
])("a webhook is told only of the free slots of normal matches: %j", async (eligibility, key) => {
  const { calls } = await evaluated(webhook, {}, undefined, eligibility);
  expect(calls[0]?.review.request?.status).toMatchObject({ replicas: 2, counters: { key } });
});
