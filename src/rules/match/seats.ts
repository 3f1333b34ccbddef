/**
 * The record of held seats: the list values that an allocation named with `holdSeconds`, and whose players have not arrived since.
 * It contains no times, because only the SDK server's clock decides when a hold ends.
 */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isDevelopment } from "#api/agones/gameserver/predicates.ts";
import { attempt } from "#api/meta/attempt.ts";
import type { Changes } from "./edit.ts";
import { EXPIRED_SEATS_ANNOTATION, HELD_SEATS_ANNOTATION, RETURNING_SEATS_ANNOTATION } from "./keys.ts";
import { lastSdkWrite } from "./write-ids.ts";

/** Values of one list that expire together. A value is in at most one hold. */
export interface SeatHold {
  /**
   * Identifies the hold. No other request reuses it, so a change to this hold cannot affect a later hold of the same value.
   * It starts with the resource version that the request's update replaced.
   */
  readonly id: string;
  readonly list: string;
  readonly seconds: number;
  readonly values: readonly string[];
  /**
   * Set if the players were here before. While that visit is `open`, the values outlast the hold. Deleting one only makes
   * its visit `ended`.
   */
  readonly earlierVisit?: "open" | "ended";
}

/** The holds of unconfirmed values that are in their list. A malformed record holds nothing, so its seats are kept. */
export const seatHolds = (server: GameServer): readonly SeatHold[] => recorded(server, HELD_SEATS_ANNOTATION);

/** `seatHolds`, and the holds of values that are confirmed from an earlier visit. */
export function allHolds(server: GameServer): readonly SeatHold[] {
  const returning = recorded(server, RETURNING_SEATS_ANNOTATION);
  return [...seatHolds(server), ...returning.map((hold): SeatHold => ({ ...hold, earlierVisit: "open" }))];
}

/** True if a request has held a seat after the server had this version. A hold from before an etcd restore can have a higher one. */
export function hasHoldSince(server: GameServer, version: string | undefined): boolean {
  const replaced = allHolds(server).map(({ id }) => Number.parseInt(id, 10));
  return replaced.some((each) => each >= Number(version) && each < Number(server.metadata.resourceVersion));
}

function recorded(server: GameServer, annotation: string): SeatHold[] {
  const text = server.metadata.annotations?.[annotation];
  if (!text) return [];
  const parsed: unknown = attempt(() => JSON.parse(text));
  return Array.isArray(parsed) ? stillListed(server, parsed.filter(isSeatHold)) : [];
}

function isSeatHold(value: Partial<SeatHold> | null): value is SeatHold {
  const { id, list, seconds = 0, values } = value ?? {};
  return (
    typeof id === "string" &&
    typeof list === "string" &&
    Number.isInteger(seconds) &&
    seconds > 0 &&
    Array.isArray(values)
  );
}

/** The annotations that record these holds, leaving out values that are not in their list. */
export function seatRecords(server: GameServer, holds: readonly SeatHold[]): Changes {
  const { open, other } = Object.groupBy(stillListed(server, holds), ({ earlierVisit }) =>
    earlierVisit === "open" ? "open" : "other",
  );
  return {
    [HELD_SEATS_ANNOTATION]: other && JSON.stringify(other),
    [RETURNING_SEATS_ANNOTATION]: open && JSON.stringify(open),
  };
}

/** Removes the values that are no longer in their list, and any hold that becomes empty. */
function stillListed({ status }: GameServer, holds: readonly SeatHold[]): SeatHold[] {
  const lists = new Map(holds.map(({ list }) => [list, status?.lists?.[list]?.values]));
  const listed = new Map([...lists].map(([name, values]) => [name, new Set(values)]));
  return filterValues(holds, (list, value) => listed.get(list)?.has(value) === true);
}

/** Takes values of one list out of their holds. */
export function withoutHeld(holds: readonly SeatHold[], name: string, values: readonly string[]): SeatHold[] {
  const taken = new Set(values);
  return filterValues(holds, (list, value) => list !== name || !taken.has(value));
}

const filterValues = (holds: readonly SeatHold[], keep: (list: string, value: string) => boolean): SeatHold[] =>
  holds
    .map((hold) => ({ ...hold, values: hold.values.filter((value) => keep(hold.list, value)) }))
    .filter(({ values }) => values.length > 0);

/** The held values of one list. */
export const heldValues = (holds: readonly SeatHold[], name: string): string[] =>
  holds.flatMap(({ list, values }) => (list === name ? values : []));

export const countSeats = (holds: readonly SeatHold[]): number =>
  holds.reduce((sum, { values }) => sum + values.length, 0);

export function expiredSeats({ metadata }: GameServer): number {
  const count = Number(metadata.annotations?.[EXPIRED_SEATS_ANNOTATION]);
  return Number.isSafeInteger(count) && count > 0 ? count : 0;
}

/** True if the server is known to have had a held seat. */
export const hasHadSeats = ({ metadata: { annotations = {} } }: GameServer): boolean =>
  [HELD_SEATS_ANNOTATION, RETURNING_SEATS_ANNOTATION, EXPIRED_SEATS_ANNOTATION].some((key) => key in annotations);

/** Why the server's held seats will not expire, if that is so. Every game writes through its SDK server to become Ready. */
export function whySeatsAreKept(server: GameServer): string | undefined {
  if (!server.metadata.annotations?.[HELD_SEATS_ANNOTATION]) return undefined;
  if (lastSdkWrite(server)) return undefined;
  return isDevelopment(server)
    ? "Held seats expire only while Stadion's SDK server runs for this development server"
    : "Held seats will not expire and cannot be confirmed, because the SDK server is not Stadion's. Replace the game server with one that has the current SDK server";
}

/** The reason of the event that an expiry causes. */
export const SEATS_EXPIRED = "SeatsExpired";
/** Ends that event's message if the last seats of an unconfirmed claim have expired. The CLI finds the event by this text. */
export const NONE_CONFIRMED = "; none is left, and the match is not confirmed";

/** The reason of the Warning event for a game whose `UpdateList` has cost a seat. */
export const UPDATE_LIST_WITH_SEATS = "UpdateListWithSeats";
/** Ends that event's message, so that each match of a server has an event of its own. */
export const matchSuffix = (matchUid: string): string => `(Match UID: ${matchUid})`;
