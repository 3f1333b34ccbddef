/** Finds out from Events whether a match that its game ended may never have had a player. */
import type { Event } from "#api/core/event.ts";
import { NONE_CONFIRMED, SEATS_EXPIRED } from "#rules/match/seats.ts";

export const UNPLAYED = {
  summary: "The game ended the match, but its seats had expired before any player was confirmed",
  advice:
    "Check that players can reach the server within holdSeconds, and that the game appends each one who connects.",
} as const;

/**
 * True if all of a match's seats expired between these times, which are in milliseconds since the epoch. Events have whole seconds,
 * and a hold lasts at least one, so an event from the match's first second is the last match's.
 */
export function allSeatsExpired(events: readonly Event[], start: number, end = Infinity): boolean {
  return events
    .filter(({ reason, message }) => reason === SEATS_EXPIRED && message?.endsWith(NONE_CONFIRMED))
    .flatMap(({ firstTimestamp, lastTimestamp }) => [firstTimestamp, lastTimestamp])
    .map((time) => Date.parse(time ?? ""))
    .some((time) => time > start && time <= end);
}
