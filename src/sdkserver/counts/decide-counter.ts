/** Decides how an SDK call changes a counter. */
import type { CounterStatus } from "#api/agones/common.ts";
import { counterLimit, withCount } from "#api/agones/gameserver/counters-and-lists.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { min } from "#api/meta/int64.ts";
import { memberOf } from "#api/meta/json.ts";

/**
 * A relative change, which preserves concurrent updates by other writers. The result is `count` (or the stored count)
 * plus `diff`, capped at `ceiling`, then clamped between 0 and what the counter can hold.
 */
export interface CounterChange {
  readonly type: "counter";
  readonly key: string;
  readonly capacity?: bigint;
  readonly count?: bigint;
  readonly diff: bigint;
  /** The upper bound left by an earlier capacity reduction. */
  readonly ceiling?: bigint;
  /** The capacity was set before an allocation, so only `ceiling` lowers the count. */
  readonly precedesAllocation?: boolean;
  /** The count before the change, which shows what allocations have added since. Absent in older journals. */
  readonly from?: bigint;
}

export interface CounterRequest {
  readonly name: string;
  readonly capacity?: bigint | undefined;
  readonly count?: bigint | undefined;
  readonly countDiff: bigint;
}

/** The counter of that name, or `undefined`. */
export function counterOf({ status }: GameServer, name: string): CounterStatus | undefined {
  return memberOf(status?.counters, name);
}

/** Applies capacity, count and difference in that order. If any is invalid, returns an error and applies none. */
export function decideCounter(
  gameServer: GameServer,
  { name, capacity, count, countDiff }: CounterRequest,
): { readonly change: CounterChange } | { readonly refused: string } {
  if (capacity === undefined && count === undefined && countDiff === 0n)
    return { refused: `invalid argument. Malformed CounterUpdateRequest: name:${JSON.stringify(name)}` };
  const counter = counterOf(gameServer, name);
  if (!counter) return { refused: `counter not found: ${name}` };
  if (capacity !== undefined && capacity < 0n)
    return { refused: `out of range. Capacity must be greater than or equal to 0. Found Capacity: ${capacity}` };
  const max = capacity ?? counterLimit(counter);
  const asked = [
    ...(count === undefined ? [] : [count]),
    ...(countDiff === 0n ? [] : [(count ?? counter.count ?? 0n) + countDiff]),
  ];
  const found = asked.find((value) => value < 0n || value > max);
  if (found !== undefined)
    return {
      refused: `out of range. Count must be within range [0,Capacity]. Found Count: ${found}, Capacity: ${capacity ?? counter.capacity ?? 0n}`,
    };
  const resizes = capacity !== undefined && (capacity !== counter.capacity || capacity < (counter.count ?? 0n));
  return {
    change: {
      type: "counter",
      key: name,
      diff: countDiff,
      from: counter.count ?? 0n,
      ...(count !== undefined && { count }),
      ...(resizes && { capacity, ceiling: capacity }),
    },
  };
}

export function applyToCounter(counter: CounterStatus, change: CounterChange) {
  const { capacity, count, diff, ceiling, precedesAllocation } = change;
  const sum = (count ?? counter.count ?? 0n) + diff;
  const keepsLimit = capacity === undefined || (precedesAllocation && capacity < counterLimit(counter));
  return withCount(
    { ...counter, capacity: capacity ?? counter.capacity ?? 0n },
    ceiling === undefined ? sum : min(sum, ceiling),
    keepsLimit ? counterLimit(counter) : capacity,
  );
}

/** Merges two consecutive changes into one equivalent change. */
export function mergeCounterChanges(older: CounterChange, newer: CounterChange): CounterChange {
  const { type, key } = newer;
  const capacity = newer.capacity ?? older.capacity;
  const begins: Pick<CounterChange, "count" | "diff" | "ceiling"> =
    newer.count === undefined ? older : { count: newer.count, diff: 0n };
  const ceilings = [
    ...(begins.ceiling === undefined ? [] : [begins.ceiling + newer.diff]),
    ...(newer.ceiling === undefined ? [] : [newer.ceiling]),
  ];
  return {
    type,
    key,
    diff: begins.diff + newer.diff,
    from: older.from,
    ...(capacity !== undefined && { capacity }),
    ...(newer.capacity === undefined && older.precedesAllocation && { precedesAllocation: true }),
    ...(begins.count !== undefined && { count: begins.count }),
    ...(ceilings.length > 0 && { ceiling: ceilings.reduce(min) }),
  };
}
