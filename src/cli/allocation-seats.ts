/** The options of `allocate` that hold seats. */
import { InvalidArgumentError } from "commander";
import type { GameServerAllocation } from "#api/allocation/gameserverallocation.ts";
import { isJsonObject, type JsonObject } from "#api/meta/json.ts";
import { StadionError } from "#operations/errors.ts";
import { withSeats } from "#operations/seats.ts";

export interface SeatFlags {
  readonly seat?: readonly string[];
  readonly seatList?: string;
  /** In seconds. */
  readonly hold?: number;
  readonly backfill?: boolean;
}

/** Parses a `--seat`. */
export function addSeat(text: string, before: readonly string[] = []): readonly string[] {
  if (text === "") throw new InvalidArgumentError("It must not be empty.");
  return [...before, text];
}

export function withSeatFlags(
  request: GameServerAllocation,
  { seat, seatList, hold, backfill }: SeatFlags,
): GameServerAllocation {
  if (!seat) {
    if (seatList === undefined && hold === undefined && !backfill) return request;
    throw new StadionError("Usage", "--hold, --seat-list and --backfill need at least one --seat");
  }
  if (hold === 0) throw new StadionError("Usage", "--hold must be at least 1s, got 0s");
  const spec = (request.spec ?? {}) as JsonObject;
  if (!isJsonObject(spec)) return request;
  return { ...request, spec: withSeats(spec, { players: seat, list: seatList, holdSeconds: hold }, backfill) };
}
