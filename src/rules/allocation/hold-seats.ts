/** What `holdSeconds` adds to an allocation: the test for room, and the holds that its update records. */
import { LIST_MAX_ITEMS } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import { ANNOTATIONS_MAX_BYTES, entriesBytes } from "#api/meta/object.ts";
import { readMatch } from "../match/read.ts";
import { type SeatHold, withoutHeld } from "../match/seats.ts";
import { transition } from "../match/transition.ts";
import type { Clause } from "./selectors.ts";

type Request = Pick<GameServerAllocationSpec, "lists" | "metadata">;

/** Leaves room for the marks of this allocation and of the SDK server's writes. */
export const ANNOTATIONS_BUDGET = ANNOTATIONS_MAX_BYTES - 8 * 1024;
/** The most that a hold takes in the record, besides its list's name and its values. */
const HOLD_BYTES = 128;

/** What one list must have room for. */
interface ListNeed {
  readonly name: string;
  readonly seats: number;
  /** The values that the action holds, and those that it deletes. If the list has them, they take up none of the other places. */
  readonly held: readonly string[];
  readonly deleted: readonly string[];
  /** The capacity that the action sets. */
  readonly capacity: bigint | undefined;
}

/** What a server needs to hold a request's seats. Requests with equal needs match the same servers. */
export interface SeatsNeed {
  readonly lists: readonly ListNeed[];
  readonly annotationKiB: number;
}

/** Undefined for a request without holds. A value for which `mayBeListed` is false counts as new on every server. */
export function seatsNeeded(
  { lists, metadata }: Request,
  maxListItems = LIST_MAX_ITEMS,
  mayBeListed: (value: string) => boolean = () => true,
): SeatsNeed | undefined {
  const actions = Object.entries(lists ?? {}).filter(([, { holdSeconds }]) => holdSeconds);
  if (actions.length === 0) return undefined;
  let bytes = entriesBytes(metadata?.annotations ?? {});
  for (const [name, { addValues }] of actions)
    bytes += HOLD_BYTES + Buffer.byteLength(JSON.stringify([name, addValues]));
  return {
    lists: actions.map(([name, { addValues = [], deleteValues = [], capacity }]) => ({
      name,
      seats: new Set(addValues).size,
      held: [...new Set(addValues)].filter(mayBeListed),
      deleted: deleteValues.filter(mayBeListed),
      // A capacity beyond the limit is not applied.
      capacity: capacity != null && capacity <= maxListItems ? capacity : undefined,
    })),
    annotationKiB: Math.ceil(bytes / 1024),
  };
}

export function needMatcher(need: SeatsNeed): Clause["matches"] {
  const clauses = clausesOf(need);
  return (server) => clauses.every(({ matches }) => matches(server));
}

/** Tests whether a server has room for all seats of the request. Undefined for a request without holds. */
export function seatsMatcher(request: Request, maxListItems?: number): Clause["matches"] | undefined {
  const need = seatsNeeded(request, maxListItems);
  return need && needMatcher(need);
}

/** The same test as separate conditions: one for each list, and then one for the annotations. Empty for a request without holds. */
export function seatClauses(request: Request, maxListItems?: number): Clause[] {
  const need = seatsNeeded(request, maxListItems);
  return need ? clausesOf(need) : [];
}

const clausesOf = ({ lists, annotationKiB }: SeatsNeed): Clause[] => [
  ...lists.map(roomClause),
  {
    clause: "annotations have room to record the seats",
    matches: ({ metadata }) => entriesBytes(metadata.annotations ?? {}) + annotationKiB * 1024 <= ANNOTATIONS_BUDGET,
  },
];

/**
 * The list must fit its capacity after the whole action, so that nobody is cut from it. Listed players can return even to a list
 * that exceeds its capacity, unless the action sets one.
 */
function roomClause({ name, seats, held, deleted, capacity }: ListNeed): Clause {
  const owned = new Set([...held, ...deleted]);
  const isReturning = (listed: readonly string[]): boolean =>
    capacity === undefined && held.length === seats && new Set(held).isSubsetOf(new Set(listed));
  return {
    clause: `list ${name} has room for ${seats} ${seats === 1 ? "seat" : "seats"}`,
    matches: ({ status }) => {
      const list = status?.lists?.[name];
      if (!list || !Object.hasOwn(status?.lists ?? {}, name)) return false;
      const { values = [] } = list;
      const others = owned.size > 0 ? values.filter((value) => !owned.has(value)) : values;
      return others.length + seats <= (capacity ?? list.capacity ?? 0n) || isReturning(values);
    },
  };
}

/**
 * Updates the record of `after`, which is `before` with the request's list actions applied. Adding a held value without
 * `holdSeconds` confirms it.
 */
export function withRequestedHolds(before: GameServer, after: GameServer, { lists }: Request): GameServer {
  let holds = readMatch(before).holds;
  // An update replaces one version, and merged requests continue each other's numbers.
  const prefix = `${before.metadata.resourceVersion ?? ""}.`;
  let serial = Math.max(0, ...holds.map(({ id }) => (id.startsWith(prefix) && Number(id.slice(prefix.length))) || 0));
  for (const [list, { addValues = [], holdSeconds }] of Object.entries(lists ?? {})) {
    if (!holdSeconds && holds.length === 0) continue;
    const groups = holdSeconds ? newHolds(before, holds, list, addValues, holdSeconds) : [];
    const added = groups.map((hold) => ({ id: prefix + ++serial, list, ...hold }));
    holds = [...withoutHeld(holds, list, addValues), ...added];
  }
  return transition(after, { type: "SetSeats", holds });
}

/**
 * A value that is held again starts over with the longer of its two times, which keeps the promise to both callers. A confirmed
 * value gets a hold too, because the game may be about to delete it.
 */
function newHolds(
  { status }: GameServer,
  holds: readonly SeatHold[],
  name: string,
  addValues: readonly string[],
  holdSeconds: number,
): Omit<SeatHold, "id" | "list">[] {
  const listed = new Set(status?.lists?.[name]?.values);
  const held = new Map(
    holds.flatMap((hold) => (hold.list === name ? hold.values.map((value) => [value, hold] as const) : [])),
  );
  const groups = new Map<string, Pick<SeatHold, "seconds" | "earlierVisit"> & { values: string[] }>();
  for (const value of new Set(addValues)) {
    const hold = held.get(value);
    const seconds = Math.max(holdSeconds, hold?.seconds ?? 0);
    const earlierVisit = !hold && listed.has(value) ? "open" : hold?.earlierVisit;
    const group = { seconds, values: [], ...(earlierVisit && { earlierVisit }) };
    groups.getOrInsert(`${seconds} ${earlierVisit}`, group).values.push(value);
  }
  return [...groups.values()];
}
