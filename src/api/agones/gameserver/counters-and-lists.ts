/**
 * Counters and lists of a GameServer: the clamping and truncation rules, and the actions with their error texts.
 * The SDK server, allocation and the controllers call the same functions. All values are exact int64.
 *
 * A counter or list exceeds its capacity if the game lowered that just before an allocation. It then counts as full, and only
 * setting a capacity cuts it.
 */
import type { AggregatedStatus, CounterStatus, ListStatus } from "../common.ts";
import { LIST_MAX_ITEMS } from "../constants.ts";
import type { GameServer } from "./gameserver.ts";

export const INT64_MAX = 2n ** 63n - 1n;
export const INT64_MIN = -(2n ** 63n);

/** The sum, clamped to the int64 range. */
export function saturatingAdd(a: bigint, b: bigint): bigint {
  const sum = a + b;
  return sum > INT64_MAX ? INT64_MAX : sum < INT64_MIN ? INT64_MIN : sum;
}

/** Member-wise saturating sum, for totals over servers and over sets. Absent members count as zero. */
export function addAggregates(a: AggregatedStatus, b: AggregatedStatus): Required<AggregatedStatus> {
  const sum = (name: keyof AggregatedStatus) => saturatingAdd(a[name] ?? 0n, b[name] ?? 0n);
  return {
    allocatedCount: sum("allocatedCount"),
    allocatedCapacity: sum("allocatedCapacity"),
    count: sum("count"),
    capacity: sum("capacity"),
  };
}

/** The most that a counter can hold: its capacity, or its count if that is higher. */
export const counterLimit = ({ count = 0n, capacity = 0n }: CounterStatus): bigint =>
  count > capacity ? count : capacity;

/** The most that a list can hold: its capacity, or its size if that is larger. */
export const listLimit = ({ values = [], capacity }: ListStatus): bigint =>
  counterLimit({ count: BigInt(values.length), capacity });

/** The available capacity, which is never negative. */
export const counterRoom = (counter: CounterStatus): bigint => counterLimit(counter) - (counter.count ?? 0n);
export const listRoom = (list: ListStatus): bigint => listLimit(list) - BigInt(list.values?.length ?? 0);

/** Sets the count, clamped between 0 and `limit`. */
export function withCount(counter: CounterStatus, count: bigint, limit = counterLimit(counter)): CounterStatus {
  return { ...counter, count: count < 0n ? 0n : count > limit ? limit : count };
}

/** Sets the capacity; a count above it is lowered to fit. */
function withCounterCapacity(counter: CounterStatus, capacity: bigint): CounterStatus {
  return withCount({ ...counter, capacity }, counter.count ?? 0n, capacity);
}

/** Sets the capacity; values beyond it are cut from the end. */
export function withListCapacity(list: ListStatus, capacity: bigint): ListStatus {
  return { ...list, capacity, values: (list.values ?? []).slice(0, Number(capacity)) };
}

/** Removes duplicates, and appends the values that are not there yet, in order, until the list is full. */
export function withValues(list: ListStatus, values: readonly string[]): ListStatus {
  const { capacity = 0n } = list;
  const listed = new Set(list.values);
  const limit = Math.max(listed.size, Number(capacity));
  return { ...list, capacity, values: [...new Set([...listed, ...values])].slice(0, limit) };
}

/** Removes every occurrence of the values; those that are not there are ignored. */
export function withoutValues(list: ListStatus, values: readonly string[]): ListStatus {
  const removed = new Set(values);
  return { ...list, values: (list.values ?? []).filter((value) => !removed.has(value)) };
}

/** The result of an action: the updated server, or the unchanged server and an error. */
export interface ActionOutcome {
  readonly gameServer: GameServer;
  readonly error?: string;
}

/** Fails for a negative capacity and for a counter the server does not have. */
export function updateCounterCapacity(gameServer: GameServer, name: string, capacity: bigint): ActionOutcome {
  const fail = failure(gameServer, `unable to UpdateCounterCapacity: Name ${name}, Capacity ${capacity}.`);
  if (capacity < 0n) return fail("Capacity must be greater than or equal to 0");
  return changeCounter(gameServer, name, (counter) => withCounterCapacity(counter, capacity), fail);
}

/**
 * Increments or decrements by `amount`, clamped. Fails for an unknown action, a negative amount or an unknown counter.
 */
export function updateCount(gameServer: GameServer, name: string, action: string, amount: bigint): ActionOutcome {
  const fail = failure(gameServer, `unable to UpdateCount with Name ${name}, Action ${action}, Amount ${amount}.`);
  if (action !== "Increment" && action !== "Decrement") {
    return fail("Allocation action must be one of Increment or Decrement");
  }
  if (amount < 0n) return fail("Amount must be greater than 0");
  const change = action === "Increment" ? amount : -amount;
  return changeCounter(gameServer, name, (counter) => withCount(counter, (counter.count ?? 0n) + change), fail);
}

/** Fails for a capacity outside 0..`maxItems` and for a list the server does not have. */
export function updateListCapacity(
  gameServer: GameServer,
  name: string,
  capacity: bigint,
  maxItems = LIST_MAX_ITEMS,
): ActionOutcome {
  const fail = failure(gameServer, `unable to UpdateListCapacity: Name ${name}, Capacity ${capacity}.`);
  if (capacity < 0n || capacity > BigInt(maxItems)) {
    return fail(`Capacity must be between 0 and ${maxItems}, inclusive`);
  }
  return changeList(gameServer, name, (list) => withListCapacity(list, capacity), fail);
}

/** Appends values (see `withValues`). Fails for a list the server does not have. */
export function appendListValues(gameServer: GameServer, name: string, values: readonly string[]): ActionOutcome {
  const fail = failure(gameServer, `unable to AppendListValues: Name ${name}, Values [${values.join(" ")}].`);
  return changeList(gameServer, name, (list) => withValues(list, values), fail);
}

/** Deletes values (see `withoutValues`). Fails for a list the server does not have. */
export function deleteListValues(gameServer: GameServer, name: string, values: readonly string[]): ActionOutcome {
  const fail = failure(gameServer, `unable to DeleteListValues: Name ${name}, Values [${values.join(" ")}].`);
  return changeList(gameServer, name, (list) => withoutValues(list, values), fail);
}

type Fail = (why: string) => ActionOutcome;

const failure =
  (gameServer: GameServer, head: string): Fail =>
  (why) => ({ gameServer, error: `${head} ${why}` });

const notFoundIn = (what: string, { metadata }: GameServer): string =>
  `${what} not found in GameServer ${metadata.name}`;

function changeCounter(
  gameServer: GameServer,
  name: string,
  change: (counter: CounterStatus) => CounterStatus,
  fail: Fail,
): ActionOutcome {
  const counters = gameServer.status?.counters;
  if (!counters || !Object.hasOwn(counters, name)) return fail(notFoundIn("Counter", gameServer));
  const changed = { ...counters, [name]: change(counters[name] ?? {}) };
  return { gameServer: { ...gameServer, status: { ...gameServer.status, counters: changed } } };
}

function changeList(
  gameServer: GameServer,
  name: string,
  change: (list: ListStatus) => ListStatus,
  fail: Fail,
): ActionOutcome {
  const lists = gameServer.status?.lists;
  if (!lists || !Object.hasOwn(lists, name)) return fail(notFoundIn("List", gameServer));
  const changed = { ...lists, [name]: change(lists[name] ?? {}) };
  return { gameServer: { ...gameServer, status: { ...gameServer.status, lists: changed } } };
}
