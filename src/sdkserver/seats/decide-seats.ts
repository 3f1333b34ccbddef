/** How a game's changes and the end of a hold affect the record of held seats. */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { readMatch } from "#rules/match/read.ts";
import { expiredSeats, type SeatHold } from "#rules/match/seats.ts";
import { transition } from "#rules/match/transition.ts";
import type { ListChange } from "../counts/decide-list.ts";

/** What becomes of a held value. The first three end its hold, and the others are its `earlierVisit` from now on. */
type Fate = "confirmed" | "canceled" | "expired" | "open" | "ended" | "first";

/**
 * Applies a list change together with its effect on seats. `changeList` applies the rest, with the values to remove.
 * `deletedLater` are the values that the game has deleted since the change.
 */
export function applyWithSeats(
  gameServer: GameServer,
  change: ListChange,
  deletedLater: readonly string[],
  changeList: (remove: readonly string[]) => GameServer,
): GameServer {
  const fateOf = decideFates(change, deletedLater);
  const remove = new Set(change.remove);
  const holds: SeatHold[] = [];
  const held = new Set<string>();
  let expired = expiredSeats(gameServer);
  for (const hold of readMatch(gameServer).holds) {
    if (hold.list !== change.key) {
      holds.push(hold);
      continue;
    }
    for (const [fate, values] of Map.groupBy(hold.values, (value) => fateOf(hold, value))) {
      if (fate === "expired") expired += values.length;
      if (fate === "first") holds.push({ ...hold, values });
      if (fate === "open" || fate === "ended") holds.push({ ...hold, values, earlierVisit: fate });
      for (const value of values) {
        held.add(value);
        if (fate === "canceled" || fate === "expired") remove.add(value);
        else remove.delete(value);
      }
    }
  }
  const changed = transition(changeList([...remove]), { type: "SetSeats", holds, ...(held.size > 0 && { expired }) });
  const { add, confirm = [] } = change;
  // A player who comes after the expiry is added as a new value.
  const hasArrival = [...confirm, ...add].some((value) => held.has(value)) || (add.length > 0 && expired > 0);
  return hasArrival && readMatch(changed).needsConfirmation ? transition(changed, { type: "Confirm" }) : changed;
}

/**
 * A change ends only the holds that it names, so it cannot cancel a request that came after the call. The exception is a player
 * who was faster than the watch: an addition that saw no hold confirms any, unless the player has left again.
 */
function decideFates(
  { add, remove, confirm, release = [], expire = [] }: ListChange,
  deletedLater: readonly string[],
): (hold: SeatHold, value: string) => Fate {
  const [added, removed] = [new Set(add), new Set(remove)];
  const confirmsAny = added.difference(new Set(confirm)).difference(new Set(deletedLater));
  const released = new Set(release.map(({ id, value }) => `${id} ${value}`));
  return ({ id, earlierVisit }, value) => {
    const isPresent = added.has(value) || (earlierVisit === "open" && !removed.has(value));
    if (released.has(`${id} ${value}`) || confirmsAny.has(value)) return isPresent ? "confirmed" : "canceled";
    if (expire.includes(id)) return isPresent ? "confirmed" : "expired";
    if (isPresent) return "open";
    return earlierVisit || removed.has(value) ? "ended" : "first";
  };
}
