/** The options of `allocate` and `match join` that hold seats. */
import { Option } from "commander";
import type { GameServerAllocation } from "#api/allocation/gameserverallocation.ts";
import { DEFAULT_HOLD_SECONDS, DEFAULT_SEAT_LIST, MAX_HOLD_SECONDS } from "#api/allocation/limits.ts";
import { isJsonObject, type JsonObject } from "#api/meta/json.ts";
import { StadionError } from "#operations/errors.ts";
import { withSeats } from "#operations/seats.ts";
import { notEmpty, seconds } from "./arguments.ts";

export interface SeatFlags {
  readonly seat?: readonly string[];
  readonly seatList?: string;
  /** In seconds. */
  readonly hold?: number;
  readonly backfill?: boolean;
}

export const seatOption = (): Option =>
  new Option("--seat <value>", "hold a seat for this player or ticket; can be repeated, and all must fit").argParser(
    (text: string, before: readonly string[] = []) => [...before, notEmpty(text)],
  );

export const seatListOption = (): Option =>
  new Option("--seat-list <name>", `the list that has the seats; ${DEFAULT_SEAT_LIST} by default`).argParser(notEmpty);

export const holdOption = (): Option =>
  new Option(
    "--hold <duration>",
    `free the seats that the game does not confirm in this time; ${DEFAULT_HOLD_SECONDS}s by default`,
  ).argParser(seconds(MAX_HOLD_SECONDS));

export function checkHold(hold: number | undefined): void {
  if (hold === 0) throw new StadionError("Usage", "--hold must be at least 1s, got 0s");
}

export function withSeatFlags(
  request: GameServerAllocation,
  { seat, seatList, hold, backfill }: SeatFlags,
): GameServerAllocation {
  if (!seat) {
    if (seatList === undefined && hold === undefined && !backfill) return request;
    throw new StadionError("Usage", "--hold, --seat-list and --backfill need at least one --seat");
  }
  checkHold(hold);
  const spec = (request.spec ?? {}) as JsonObject;
  if (!isJsonObject(spec)) return request;
  return { ...request, spec: withSeats(spec, { players: seat, list: seatList, holdSeconds: hold }, backfill) };
}
