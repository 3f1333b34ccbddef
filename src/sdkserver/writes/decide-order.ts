/**
 * Rewrites a change that the game made before it saw an allocation, so that the result is as if the change had come first.
 * The allocation has succeeded, though, so its values stay even if they exceed a capacity that the game had set.
 */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { max } from "#api/meta/int64.ts";
import type { Requested, RequestedType } from "#rules/match/requested.ts";
import { type CounterChange, counterOf } from "../counts/decide-counter.ts";
import { applyCounts } from "../counts/decide-counts.ts";
import type { ListChange } from "../counts/decide-list.ts";
import type { Change } from "./decide-types.ts";

/**
 * Returns what remains of each change, or undefined in its place. `server` is the version after the allocations, and
 * `requested` is what they have recorded.
 */
export function orderBefore<C extends Change>(
  changes: readonly C[],
  server: GameServer,
  requested: readonly Requested[],
): (C | undefined)[] {
  let counted = server;
  const counters = new Set<string>();
  return changes.map((change: Change): Change | undefined => {
    if (change.type === "state" || change.type === "players") return change;
    const entries = requested.filter(([, , key]) => key === change.key);
    const isSet = entries.some(([, type]) => type === change.type);
    if (change.type === "list") return listBefore(isSet ? { ...change, capacity: undefined } : change, entries);
    if (change.type !== "counter") return isSet ? undefined : change;
    // A counter's later changes build on its first, which gets the excess.
    const excess = counters.has(change.key) ? 0n : sumOf(valuesOf(entries, "excess"));
    counters.add(change.key);
    const kept = isSet ? { ...change, capacity: undefined, ceiling: undefined } : change;
    const ordered = counterBefore(kept, counterOf(counted, change.key)?.count ?? 0n, excess);
    counted = applyCounts(counted, [ordered]);
    return ordered;
  }) as (C | undefined)[];
}

const valuesOf = (entries: readonly Requested[], wanted: RequestedType): string[] =>
  entries.flatMap(([, type, , ...values]) => (type === wanted ? values : []));

const sumOf = (amounts: readonly string[]): bigint =>
  amounts.reduce((sum, amount) => (/^-?\d+$/.test(amount) ? sum + BigInt(amount) : sum), 0n);

function counterBefore(change: CounterChange, now: bigint, excess: bigint): CounterChange {
  const { capacity, count, ceiling, diff, from = now } = change;
  const added = now - from + excess;
  const ordered = {
    ...change,
    from: now,
    ...(count === undefined ? { diff: diff + excess } : { count: count + added }),
    ...(ceiling !== undefined && { ceiling: ceiling + added }),
  };
  if (capacity === undefined) return ordered;
  // Only what the allocation has really added may exceed the capacity. Its excess must fit.
  const own = min((count ?? from) + diff, ceiling);
  const limit = max(capacity, own + now - from);
  return { ...ordered, precedesAllocation: true, ...(own + added > limit && { ceiling: limit }) };
}

function listBefore(change: ListChange, entries: readonly Requested[]): ListChange {
  const [kept, deleted] = [new Set(valuesOf(entries, "kept")), new Set(valuesOf(entries, "deleted"))];
  return {
    ...change,
    ...(change.capacity !== undefined && { precedesAllocation: true }),
    remove: change.remove.filter((value) => !kept.has(value)),
    add: change.add.filter((value) => !deleted.has(value) || change.confirm?.includes(value)),
  };
}

const min = (a: bigint, b = a): bigint => (a < b ? a : b);
