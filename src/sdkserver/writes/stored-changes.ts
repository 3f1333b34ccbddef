/** The on-disk format of the change journal. */

import { isJsonObject, type JsonObject, type JsonValue } from "#api/meta/json.ts";
import type { Logger } from "#runtime/logger.ts";
import type { Change, StateChange } from "./decide-types.ts";
import type { PendingChange } from "./pending-changes.ts";

export interface StoredChanges {
  /** The prefix of this SDK server's marks. It survives restarts and differs from that of any other writer. */
  readonly id: string;
  /** The serial of the newest change. */
  readonly serial: number;
  readonly changes: readonly PendingChange[];
  /** The ID of the last allocation seen. It applies to calls that arrive after a restart, before the GameServer has loaded. */
  readonly seenAllocation?: string;
  /** The same without joins. */
  readonly seenBeforeJoins?: string;
  /** The newest resource version seen with that allocation. */
  readonly seenVersion?: string;
  /** When the server was last seen idle, its counts or list values were not the template's. */
  readonly hadOwnValues?: boolean | undefined;
  /** Present until a launched game has read its allocation or loaded: its changes to counters and lists, as it made them. */
  readonly initial?: readonly PendingChange[] | undefined;
  /** The run that the changes belong to, on a server with reuse. */
  readonly run?: number;
  /** What runs, or runs next, on a server that launches on allocation. It gives a call its meaning until the runner reports again. */
  readonly launched?: "TestRun" | "Match" | undefined;
}

/** Serials skipped at a restart, because the previous process may have used them in marks without saving them. */
const RESTART_SERIAL_GAP = 2 ** 20;

const STATES: Readonly<Record<StateChange["state"], true>> = {
  RequestReady: true,
  Allocated: true,
  Reserved: true,
  Shutdown: true,
  Unhealthy: true,
};

/**
 * Returns the state to restart from, or `initialState` if nothing was saved. Save it before the first write. Throws
 * `TypeError` for corrupt data.
 */
export function restoredState(saved: JsonObject | undefined): StoredChanges {
  const { id, serial, changes, seenAllocation, seenBeforeJoins, seenVersion, hadOwnValues, initial, run, launched } =
    saved ?? {};
  if (id === undefined) return initialState();
  if (typeof id !== "string" || !isSerial(serial) || !Array.isArray(changes) || !changes.every(isPendingChange))
    throw new TypeError("invalid SDK change journal");
  return {
    id,
    serial: serial + RESTART_SERIAL_GAP,
    changes: changes.map(toChange),
    ...(typeof seenAllocation === "string" && { seenAllocation }),
    ...(typeof seenBeforeJoins === "string" && { seenBeforeJoins }),
    ...(typeof seenVersion === "string" && { seenVersion }),
    ...(hadOwnValues === true && { hadOwnValues }),
    ...(Array.isArray(initial) && initial.every(isPendingChange) && { initial: initial.map(toChange) }),
    ...(isSerial(run) && { run }),
    ...((launched === "TestRun" || launched === "Match") && { launched }),
  };
}

export function initialState(): StoredChanges {
  const id = Math.floor(Math.random() * 2 ** 32)
    .toString(16)
    .padStart(8, "0");
  return { id, serial: 0, changes: [] };
}

/** As JSON; `restoredState` reads it. */
export function storedAsJson(stored: StoredChanges): JsonObject {
  const { id, serial, changes, seenAllocation, seenBeforeJoins, seenVersion, hadOwnValues, initial, run, launched } =
    stored;
  return {
    id,
    serial,
    changes: changes as unknown as JsonValue,
    ...(seenAllocation && { seenAllocation }),
    ...(seenBeforeJoins && { seenBeforeJoins }),
    ...(seenVersion && { seenVersion }),
    ...(hadOwnValues && { hadOwnValues }),
    ...(initial && { initial: initial as unknown as JsonValue }),
    ...(run && { run }),
    ...(launched && { launched }),
  };
}

function isPendingChange(value: JsonValue): value is JsonObject {
  if (!isJsonObject(value) || !isSerial(value.serial)) return false;
  const { type, key } = value;
  switch (type as Change["type"]) {
    case "state":
      return (
        Object.hasOwn(STATES, String(value.state)) &&
        isTime(value.at) &&
        (value.seenAllocation === undefined || typeof value.seenAllocation === "string") &&
        (value.reservedForMs === undefined || isTime(value.reservedForMs)) &&
        (value.onlyFrom === undefined || value.onlyFrom === "Reserved" || value.onlyFrom === "Scheduled")
      );
    case "label":
    case "annotation":
      return typeof key === "string" && typeof value.value === "string";
    case "counter":
      return (
        typeof key === "string" && value.diff !== undefined && INTEGERS.every((name) => isMaybeInteger(value[name]))
      );
    case "list":
      return (
        typeof key === "string" &&
        isValues(value) &&
        [value.confirm ?? [], value.expire ?? []].every(isStringArray) &&
        isSeats(value.release ?? []) &&
        isSerial(value.addedAt ?? 0)
      );
    case "players":
      return isValues(value);
    default:
      return false;
  }
}

const INTEGERS = ["capacity", "count", "diff", "ceiling", "from"] as const;

/** Restores the integer fields as bigints. */
function toChange(value: JsonObject): PendingChange {
  const exact = INTEGERS.flatMap((name) => {
    const number = value[name];
    return typeof number === "number" ? [[name, BigInt(number)] as const] : [];
  });
  return { ...value, ...Object.fromEntries(exact) } as unknown as PendingChange;
}

const isMaybeInteger = (value: JsonValue | undefined): boolean =>
  value === undefined || typeof value === "bigint" || Number.isInteger(value);

const isValues = ({ capacity, remove, add }: JsonObject): boolean =>
  isMaybeInteger(capacity) && isStringArray(remove) && isStringArray(add);

const isStringArray = (value: JsonValue | undefined): boolean =>
  Array.isArray(value) && value.every((item) => typeof item === "string");

const isSeats = (seats: JsonValue): boolean =>
  Array.isArray(seats) &&
  seats.every((seat) => isJsonObject(seat) && isStringArray([seat.id ?? null, seat.value ?? null]));

const isSerial = (value: JsonValue | undefined): value is number => Number.isSafeInteger(value) && Number(value) >= 0;

/** Within what a date can hold, so that no later calculation fails. */
const isTime = (value: JsonValue | undefined): boolean =>
  typeof value === "number" && value >= 0 && value <= 8.64e15 / 2;

/** Restores the journal. A corrupt one is logged and discarded, so that the game keeps running. */
export function restoreChanges(saved: JsonObject | undefined, log: Logger): StoredChanges {
  try {
    return restoredState(saved);
  } catch (error) {
    log.error({ error }, "discarding a corrupt SDK change journal");
    return initialState();
  }
}
