/**
 * Rewrites a reset so that it leaves what an allocation has added: its part of a count, and its list values.
 *
 * - A count that is at least as high as the allocation left it stays as the game set it.
 * - A lower count gets the allocation's increment, up to the count that the allocation left.
 * - Values that `UpdateList` leaves out stay, and held seats stay held.
 * - A capacity that is too small for them becomes the allocation's, or the smallest that fits.
 * - A decrement or a deletion takes effect, unless the game has read a counter or a list since. The game can always delete a value
 *   that it has appended.
 */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { max, min } from "#api/meta/int64.ts";
import { readMatch } from "#rules/match/read.ts";
import { type Requested, requestedSince } from "#rules/match/requested.ts";
import { heldValues } from "#rules/match/seats.ts";
import { type CounterChange, counterOf } from "../counts/decide-counter.ts";
import { applyCounts, type CountsChange } from "../counts/decide-counts.ts";
import { type ListChange, listOf } from "../counts/decide-list.ts";
import { orderBefore } from "./decide-order.ts";

/** An allocation that the game may not have heard of. Both versions include the game's pending changes. */
export interface Unheard {
  readonly before: GameServer;
  readonly after: GameServer;
  /** The game has read a counter or a list since, so it may subtract or delete whatever it found there. */
  readonly hasRead: boolean;
  /** The values that the game has appended since. */
  readonly appended: readonly string[];
}

/**
 * Returns the change to make. `server` includes the pending changes. A decrement or a deletion that the game could only have made
 * because it knows of the allocation is no reset, and stays as it is.
 */
export function decideReset(change: CountsChange, server: GameServer, unheard: readonly Unheard[]): CountsChange {
  if (change.type === "counter") return counterReset(change, server, unheard);
  // An allocation does not change the tracked players.
  return change.type === "list" ? listReset(change, server, unheard) : change;
}

/** Like `decideReset`, for a call that is known to precede the allocations. Its capacity follows the rules of any earlier call. */
export function decideEarlierCall(
  change: CountsChange,
  server: GameServer,
  unheard: readonly Unheard[],
  requested: readonly Requested[],
): CountsChange {
  if (change.type === "players") return change;
  const { key, capacity } = change;
  const reset = { ...decideReset({ ...change, capacity: undefined }, server, unheard), capacity };
  if (reset.type === "counter" && capacity !== undefined) reset.ceiling = capacity + addedTo(key, unheard);
  // Every call would apply the excess again.
  const entries = requested.filter(([, type]) => type !== "excess");
  return orderBefore([reset], server, entries)[0] ?? change;
}

const countIn = (version: GameServer, key: string): bigint => counterOf(version, key)?.count ?? 0n;

const addedTo = (key: string, unheard: readonly Unheard[]): bigint =>
  unheard.reduce((sum, { before, after }) => sum + max(0n, countIn(after, key) - countIn(before, key)), 0n);

function counterReset(change: CounterChange, server: GameServer, unheard: readonly Unheard[]): CounterChange {
  const { key } = change;
  const countOf = (version: GameServer): bigint => countIn(version, key);
  const raised = unheard.filter(({ before, after }) => countOf(after) > countOf(before));
  const last = raised.at(-1);
  if (!last) return change;
  const added = addedTo(key, raised);
  const now = countOf(server);
  const asked = (change.count ?? now) + change.diff;
  const floor = change.count !== undefined ? min(asked + added, countOf(last.after)) : last.hasRead ? added : 0n;
  // The game may have lowered the count on purpose since, and a reset must not raise it again.
  const count = max(asked, min(floor, now));
  const capacities = raised.map(({ before, after }) => [before, after].map((each) => counterOf(each, key)?.capacity));
  const capacity = roomFor(count, change.capacity, capacities);
  return {
    ...change,
    diff: change.diff + count - asked,
    ...(capacity !== undefined && { capacity, ceiling: capacity }),
  };
}

function listReset(change: ListChange, server: GameServer, unheard: readonly Unheard[]): ListChange {
  const { key } = change;
  const kept = new Set(unheard.flatMap((each) => keptValues(change, each)));
  if (!change.remove.some((value) => kept.has(value))) return change;
  const reset = {
    ...change,
    remove: change.remove.filter((value) => !kept.has(value)),
    ...(change.release && { release: change.release.filter(({ value }) => !kept.has(value)) }),
  };
  const remaining = listOf(applyCounts(server, [{ ...reset, add: [], capacity: undefined }]), key)?.values ?? [];
  const capacities = unheard.map(({ before, after }) => [before, after].map((each) => listOf(each, key)?.capacity));
  const capacity = roomFor(BigInt(remaining.length), change.capacity, capacities);
  return { ...reset, ...(capacity !== undefined && { capacity }) };
}

/** The allocation's values that the change must not remove. */
function keptValues({ key, isUpdate }: ListChange, { before, after, hasRead, appended }: Unheard): string[] {
  const old = new Set(listOf(before, key)?.values);
  const oldHolds = new Set(readMatch(before).holds.map(({ id }) => id));
  // A returning player's seat survives a deletion, which must still end the earlier visit.
  const holds = readMatch(after).holds.filter(({ id, earlierVisit }) => !oldHolds.has(id) && !earlierVisit);
  const values = [
    ...(listOf(after, key)?.values ?? []).filter((value) => !old.has(value)),
    ...heldValues(holds, key),
    ...requestedSince(after, before.metadata.resourceVersion).flatMap(([, type, list, ...again]) =>
      type === "kept" && list === key ? again : [],
    ),
  ];
  return isUpdate ? values : values.filter((value) => (hasRead || old.has(value)) && !appended.includes(value));
}

/**
 * Replaces a capacity that is too small: with the one that an allocation has set, or else with the size.
 *
 * @param capacities the capacity before and after each allocation
 */
function roomFor(
  size: bigint,
  asked: bigint | undefined,
  capacities: readonly (readonly (bigint | undefined)[])[],
): bigint | undefined {
  if (asked === undefined || asked >= size) return undefined;
  const [, requested = 0n] = capacities.findLast(([before, after]) => before !== after) ?? [];
  return max(size, requested);
}
