/** Defaults for allocation requests, and conversion of the deprecated selector fields. */

import type { FeatureGates } from "../agones/feature-gates.ts";
import { badRequest } from "../meta/status.ts";
import type { GameServerAllocation, GameServerAllocationSpec, GameServerSelector } from "./gameserverallocation.ts";
import { DEFAULT_WASM_FUNCTION } from "./wasm.ts";

/** Applies defaults before validation. Idempotent. Drops any `status`, such as one copied from an earlier response. */
export function defaultAllocation(allocation: GameServerAllocation, gates: FeatureGates): GameServerAllocation {
  const { status: _, ...request } = allocation;
  const spec: GameServerAllocationSpec = request.spec ?? {};
  const { selectors, required, preferred, priorities, multiClusterSetting, wasm } = spec;
  const complete = (selector: GameServerSelector) => defaultSelector(selector, gates);
  const current = isCurrentForm(spec);
  return {
    ...request,
    spec: {
      ...spec,
      multiClusterSetting: { ...multiClusterSetting, policySelector: multiClusterSetting?.policySelector ?? {} },
      required: current ? (required ?? {}) : complete(required ?? {}),
      ...(preferred && { preferred: current ? preferred : preferred.map(complete) }),
      ...(priorities && { priorities: priorities.map((each) => ({ ...each, order: each.order || "Ascending" })) }),
      ...(selectors && { selectors: selectors.map(complete) }),
      ...(wasm && { wasm: { ...wasm, function: wasm.function || DEFAULT_WASM_FUNCTION } }),
      scheduling: spec.scheduling || "Packed",
      metadata: spec.metadata ?? {},
    },
  };
}

/** Turns the older `preferred` and `required` into `selectors`, the preferred ones first; after validation. */
export function convertSelectors(allocation: GameServerAllocation): GameServerAllocation {
  const spec: GameServerAllocationSpec = allocation.spec ?? {};
  if (isCurrentForm(spec)) return allocation;
  return { ...allocation, spec: { ...spec, selectors: [...(spec.preferred ?? []), spec.required ?? {}] } };
}

/** Copies the `Idempotency-Key` header into the request. Throws BadRequest if the body has a different key. */
export function withIdempotencyKey(
  allocation: GameServerAllocation,
  header: string | null | undefined,
): GameServerAllocation {
  if (!header) return allocation;
  if (allocation.spec?.idempotencyKey && allocation.spec.idempotencyKey !== header)
    throw badRequest("the Idempotency-Key header and spec.idempotencyKey must be equal when both are set");
  return { ...allocation, spec: { ...allocation.spec, idempotencyKey: header } };
}

const isCurrentForm = ({ selectors }: GameServerAllocationSpec): boolean => !!selectors && selectors.length > 0;

/** Absent counters and lists stay absent: no condition either way. */
const defaultSelector = (selector: GameServerSelector, gates: FeatureGates): GameServerSelector => ({
  ...selector,
  gameServerState: selector.gameServerState ?? "Ready",
  ...(gates.PlayerAllocationFilter && { players: selector.players ?? {} }),
});
