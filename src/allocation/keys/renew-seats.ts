/** A hold runs from the allocation, but a call whose response was lost cannot tell its players until a retry succeeds. */
import { LAST_ALLOCATED_ANNOTATION } from "#api/agones/constants.ts";
import { appendListValues } from "#api/agones/gameserver/counters-and-lists.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import { seatsMatcher, withRequestedHolds } from "#rules/allocation/hold-seats.ts";
import { readMatch } from "#rules/match/read.ts";
import { expiredSeats, heldValues, seatHolds } from "#rules/match/seats.ts";

/** A retry within this share of the hold costs no write. */
const FRESH_SHARE = 0.1;

/** True if the game has confirmed one of the request's seats, and still lists that player. */
export const hasPartyArrived = (spec: GameServerAllocationSpec, server: GameServer): boolean =>
  Object.entries(spec.lists ?? {}).some(([name, { addValues, holdSeconds }]) => {
    const confirmed = new Set(server.status?.lists?.[name]?.values).difference(
      new Set(heldValues(readMatch(server).holds, name)),
    );
    return holdSeconds && addValues?.some((value) => confirmed.has(value));
  });

/**
 * Holds the request's seats again on `server`, a later version of the allocation's `result`. Players who have arrived
 * are skipped. Returns `server` itself if nothing needs to change, and undefined if others have taken the places.
 */
export function renewSeats(
  spec: GameServerAllocationSpec,
  result: GameServer,
  server: GameServer,
  now: number,
): GameServer | undefined {
  const ageMs = now - Date.parse(result.metadata.annotations?.[LAST_ALLOCATED_ANNOTATION] ?? "");
  const lists: Record<string, { addValues: string[]; holdSeconds: number }> = {};
  let seated = server;
  for (const [name, { addValues = [], holdSeconds }] of Object.entries(spec.lists ?? {})) {
    if (!holdSeconds) continue;
    const held = new Set(heldValues(readMatch(server).holds, name));
    const listed = new Set(server.status?.lists?.[name]?.values);
    // The others were connected at the time, so the end of that visit says nothing about this one.
    const expected = new Set(heldValues(seatHolds(result), name)).intersection(new Set(addValues));
    // A server counts its expired seats, but does not name them.
    const haveExpired = expiredSeats(server) > expiredSeats(result);
    const due = addValues.filter((value) =>
      held.has(value)
        ? ageMs > FRESH_SHARE * holdSeconds * 1000
        : !expected.has(value) || (haveExpired && !listed.has(value)),
    );
    if (due.length === 0) continue;
    lists[name] = { addValues: due, holdSeconds };
    seated = appendListValues(seated, name, due).gameServer;
  }
  const hasRoom = seatsMatcher({ lists });
  if (!hasRoom) return server;
  return hasRoom(server) ? withRequestedHolds(server, seated, { lists }) : undefined;
}
