/** Which of two servers a list of priorities prefers. */
import type { Priority } from "#api/agones/common.ts";
import { counterRoom, listRoom } from "#api/agones/gameserver/counters-and-lists.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { memberOf } from "#api/meta/json.ts";

/**
 * The capacity minus the count or number of values, for a priority's key. Negative if over capacity, and undefined if
 * the server has no such counter or list.
 */
export function availableCapacity({ status }: GameServer, { type, key = "" }: Priority): bigint | undefined {
  if (type === "Counter") {
    const counter = memberOf(status?.counters, key);
    return counter && counterRoom(counter);
  }
  if (type === "List") {
    const list = memberOf(status?.lists, key);
    return list && listRoom(list);
  }
  return undefined;
}

/**
 * Compares two servers by the first priority on which they differ; negative if `a` comes first. `Ascending` puts less
 * available capacity first, and `Descending` more. A server without the key comes last in both. The order defaults to
 * `Ascending`, even if only one server has the key, so that the ordering is consistent.
 */
export function comparePriorities(priorities: readonly Priority[], a: GameServer, b: GameServer): number {
  for (const priority of priorities) {
    const first = availableCapacity(a, priority);
    const second = availableCapacity(b, priority);
    if (first === second) continue;
    if (first === undefined) return 1;
    if (second === undefined) return -1;
    return first < second === (priority.order !== "Descending") ? -1 : 1;
  }
  return 0;
}
