/** The message that another cluster gets. It may run Agones or an earlier Stadion, which ignore the fields that they do not know. */

import { randomUUID } from "node:crypto";
import { INT64_MAX } from "#api/agones/gameserver/counters-and-lists.ts";
import { CALL_ID, SOURCE_PIN } from "#api/allocation/coordination.ts";
import type {
  GameServerAllocation,
  GameServerAllocationSpec,
  GameServerSelector,
} from "#api/allocation/gameserverallocation.ts";
import { MAX_WAIT_SECONDS } from "#api/allocation/limits.ts";
import type { AllocationRequest } from "#proto/gen/allocation/allocation_pb.ts";
import type { Call } from "../call.ts";
import { seatingCallOf } from "../call.ts";
import { toRequest } from "./request.ts";

/** No server has this label, so a cluster that does not understand a confirmation or a world finds none. */
const CONFIRMATION_LABEL = "stadion.dev/forwarded-confirmation";

/** In the policy selector of a setting that is not enabled, which every version ignores. Its value is the request's age in milliseconds. */
const FORWARDED_LABEL = "stadion.dev/forwarded";

/** Beside it, for a call with `followsMatch`. Its value is the call's nonce, or empty. */
const FOLLOWS_MATCH_LABEL = "stadion.dev/follows-match";
const GENERATION_LABEL = "stadion.dev/forwarded-generation";
/** Beside it, for a call with `hasAlternative`. */
const ALTERNATIVE_LABEL = "stadion.dev/has-alternative";

export const hasForwardedAlternative = ({ multiClusterSetting }: GameServerAllocationSpec): boolean =>
  multiClusterSetting?.policySelector?.matchLabels?.[ALTERNATIVE_LABEL] !== undefined;

type Following = Pick<Call, "followsMatch" | "nonce" | "generation">;

export function followingOf({ multiClusterSetting }: GameServerAllocationSpec): Following {
  const labels = multiClusterSetting?.policySelector?.matchLabels;
  const [value, generation] = [labels?.[FOLLOWS_MATCH_LABEL], Number(labels?.[GENERATION_LABEL]) || 0];
  return value === undefined ? {} : { followsMatch: true, nonce: value.slice(0, 32), generation };
}

/** Such a request follows no pin, because two clusters can each pin one key to the other. A confirmation has a mark of its own. */
export const isForwarded = (spec: GameServerAllocationSpec): boolean =>
  spec.selectors?.[0]?.matchLabels?.[CONFIRMATION_LABEL] !== undefined || hasForwardedLabel(spec);

export const hasForwardedLabel = ({ multiClusterSetting }: GameServerAllocationSpec): boolean =>
  multiClusterSetting?.policySelector?.matchLabels?.[FORWARDED_LABEL] !== undefined;

/** The time that a request spent in other clusters before it was sent here. */
export function forwardedAgeMs({ multiClusterSetting }: GameServerAllocationSpec): number {
  const ms = Number(multiClusterSetting?.policySelector?.matchLabels?.[FORWARDED_LABEL]);
  return ms > 0 ? Math.min(ms, MAX_WAIT_SECONDS * 1000) : 0;
}

/** With multi-cluster allocation off, which prevents loops, and with the deprecated fields, which old Agones versions read. */
export function forwardedRequest(
  allocation: GameServerAllocation,
  namespace: string,
  ageMs = 0,
  pinId?: string,
  call: Following & Partial<Pick<Call, "caller" | "hasAlternative">> = {},
): AllocationRequest {
  const { followsMatch, nonce = "", generation, caller, hasAlternative } = call;
  const { spec = {} } = allocation;
  const callId = seatingCallOf(spec, caller?.hint);
  const policySelector = {
    matchLabels: {
      [FORWARDED_LABEL]: String(Math.round(ageMs)),
      ...(pinId && { [SOURCE_PIN]: pinId }),
      ...(callId && { [CALL_ID]: callId }),
      ...(followsMatch && { [FOLLOWS_MATCH_LABEL]: nonce }),
      ...(generation && { [GENERATION_LABEL]: String(generation) }),
      ...(hasAlternative && { [ALTERNATIVE_LABEL]: "true" }),
    },
  };
  const messageWith = (selectors: GameServerAllocationSpec["selectors"]): AllocationRequest =>
    toRequest({ ...allocation, spec: { ...spec, selectors, multiClusterSetting: { enabled: false, policySelector } } });
  const guarded =
    spec.confirm || spec.exclusiveKey
      ? [{ matchLabels: { [CONFIRMATION_LABEL]: randomUUID() } }]
      : withRoomForSeats(spec);
  const request = messageWith(guarded ?? spec.selectors);
  return {
    ...request,
    namespace,
    preferredGameServerSelectors: request.gameServerSelectors.slice(0, -1),
    requiredGameServerSelector: request.gameServerSelectors.at(-1),
    metaPatch: request.metadata,
    originalSelectors: guarded && !spec.confirm ? messageWith(spec.selectors).gameServerSelectors : [],
  };
}

/** Selectors that keep a party together without `holdSeconds`. Undefined if the request holds no seats. */
function withRoomForSeats({ selectors = [], lists }: GameServerAllocationSpec): GameServerSelector[] | undefined {
  const held = Object.entries(lists ?? {}).filter(([, { holdSeconds, addValues }]) => holdSeconds && addValues?.length);
  if (held.length === 0) return undefined;
  return selectors.map((selector) => {
    const conditions = held.map(([name, { addValues, capacity }]) => {
      const { minAvailable = 0n, ...condition } = selector.lists?.[name] ?? {};
      const seats = BigInt(new Set(addValues?.filter((value) => value !== condition.containsValue)).size);
      // No selector can test for room under a new capacity. A Ready server is taken to be empty.
      const fitsNew = selector.gameServerState !== "Allocated" && seats <= (capacity ?? 0n);
      const needed = capacity == null ? seats : fitsNew ? 0n : INT64_MAX;
      // No list can suit the party, but a receiver would refuse the whole request for a maximum below the minimum.
      if (condition.maxAvailable && needed > condition.maxAvailable) return [name, { minAvailable: INT64_MAX }];
      return [name, { ...condition, minAvailable: needed > minAvailable ? needed : minAvailable }];
    });
    return { ...selector, lists: { ...selector.lists, ...Object.fromEntries(conditions) } };
  });
}
