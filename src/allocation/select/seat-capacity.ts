/** Tells a party that is too large for a fleet's servers from one that found them full. */

import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { ErrorInfo } from "#api/allocation/error-info.ts";
import type { GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import { shown } from "#api/meta/quote.ts";

type Servers = ReadonlyMap<unknown, GameServer>;

/** The reason stays NO_SERVER, because a game or a release can raise a capacity. */
export function whySeatsNeverFit(
  { lists }: GameServerAllocationSpec,
  fleets: readonly string[],
  serversByFleet: ReadonlyMap<string, Servers> | undefined,
): ErrorInfo | undefined {
  const groups = fleets.flatMap((fleet) => serversByFleet?.get(fleet) ?? []);
  // A fleet without servers may start larger ones.
  if (groups.length < fleets.length) return undefined;
  for (const [list, { holdSeconds, addValues, capacity }] of Object.entries(lists ?? {})) {
    if (!holdSeconds) continue;
    // A request that sets the capacity needs only the list.
    const seats = capacity == null ? new Set(addValues).size : 0;
    const largest = largestCapacity(groups, list, seats);
    if (largest >= seats) continue;
    const where = `fleet ${fleets.map((fleet) => shown(fleet)).join(" or ")}`;
    const message =
      largest < 0
        ? `no server of ${where} has the list ${shown(list)}`
        : `the request needs ${seats} ${seats === 1 ? "seat" : "seats"} in the list ${shown(list)}, but the largest server of ${where} holds ${largest}`;
    return { reason: "NO_SERVER", metadata: { message } };
  }
  return undefined;
}

/** Negative if no server has the list. It stops at a server that is large enough, so a full fleet costs one look. */
function largestCapacity(groups: readonly Servers[], list: string, enough: number): number {
  let largest = -1;
  for (const servers of groups)
    for (const { spec, status } of servers.values()) {
      const lists = status?.lists ?? spec.lists ?? {};
      if (Object.hasOwn(lists, list)) largest = Math.max(largest, Number(lists[list]?.capacity ?? 0));
      if (largest >= enough) return largest;
    }
  return largest;
}
