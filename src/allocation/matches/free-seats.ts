/** The filter `freeSeats` of `ListMatches`. */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { DEFAULT_SEAT_LIST } from "#api/allocation/limits.ts";
import { memberOf } from "#api/meta/json.ts";
import type { ListMatchesRequest } from "#proto/gen/stadion/matches/v1/matches_pb.ts";
import { drainWarning } from "#rules/gameserver/drain.ts";
import { ELIGIBILITY, eligibilityOf } from "#rules/gameserver/eligibility.ts";

interface Seats {
  readonly count: number;
  readonly capacity: number;
}

/** A held seat is not free. A match without the list has no seats. */
export function hasFreeSeats(
  { freeSeats, list }: ListMatchesRequest,
  find: (list: string) => Seats | undefined,
): boolean {
  if (freeSeats === 0) return true;
  const seats = find(list || DEFAULT_SEAT_LIST);
  return seats !== undefined && seats.capacity - seats.count >= freeSeats;
}

/** A fleet without safeguards can keep its matches open on a terminating node. */
const isClosedByDrain = (server: GameServer): boolean =>
  drainWarning(server, "deletion") !== undefined ||
  (drainWarning(server, "node")?.reason === "NodeTerminating" &&
    eligibilityOf(server, "Terminating", undefined) !== ELIGIBILITY.openUntilTermination);

/** A match that a drain has closed offers no seats. */
export function offeredSeats(server: GameServer, name: string): Seats | undefined {
  if (isClosedByDrain(server)) return undefined;
  const list = memberOf(server.status?.lists, name);
  return list && { count: list.values?.length ?? 0, capacity: Number(list.capacity ?? 0n) };
}
