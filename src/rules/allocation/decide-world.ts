/** The rules of named worlds: who may open or join one. */

import type { FeatureGates } from "#api/agones/feature-gates.ts";
import { counterLimit, INT64_MAX, listLimit } from "#api/agones/gameserver/counters-and-lists.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { GameServerAllocationSpec, GameServerSelector } from "#api/allocation/gameserverallocation.ts";
import { memberOf } from "#api/meta/json.ts";
import { quoted } from "#api/meta/quote.ts";
import { readMatch } from "../match/read.ts";
import { seatsMatcher } from "./hold-seats.ts";
import { selectorMatcher } from "./selectors.ts";

/** A server hosts at most one world, and must have room for its first request. True for a request without a world. */
export const canOpen = (spec: GameServerAllocationSpec, server: GameServer): boolean =>
  !spec.exclusiveKey || (readMatch(server).world === undefined && takesAll(server, spec));

/** False if a counter or list of the server would drop some of what the request adds. Held seats have a test of their own. */
function takesAll({ status }: GameServer, { counters = {}, lists = {} }: GameServerAllocationSpec): boolean {
  return (
    Object.entries(status?.counters ?? {}).every(([name, counter]) => {
      const change = counters?.[name];
      if (change?.action !== "Increment") return true;
      return (counter.count ?? 0n) + (change.amount ?? 0n) <= (change.capacity ?? counterLimit(counter));
    }) &&
    Object.entries(status?.lists ?? {}).every(([name, list]) => {
      const change = lists?.[name];
      if (!change?.addValues?.length || change.holdSeconds) return true;
      return new Set([...(list.values ?? []), ...change.addValues]).size <= (change.capacity ?? listLimit(list));
    })
  );
}

/**
 * Tests whether a world's server has room for a request. Of a selector, only `minAvailable` counts. If the request has selectors
 * for Allocated servers, the others describe a new server, and are left out.
 */
export function roomMatcher(
  spec: GameServerAllocationSpec,
  gates: FeatureGates,
  maxListItems?: number,
): (server: GameServer) => boolean {
  const tests = roomSelectors(spec).map((each) => selectorMatcher(each, gates));
  const hasSeats = seatsMatcher(spec, maxListItems) ?? (() => true);
  return (server) => takesAll(server, spec) && hasSeats(server) && tests.some((matches) => matches(server));
}

/** Why the server would lack room for the request even if it were empty. Undefined if it is only full. */
export function whyNeverRoom(spec: GameServerAllocationSpec, { status }: GameServer): string | undefined {
  const lacks = (kind: "counter" | "list", name: string, needed: bigint, newCapacity?: bigint): string | undefined => {
    const found = memberOf<{ readonly capacity?: bigint }>(status?.[`${kind}s`], name);
    if (!found) return `has no ${kind} ${quoted(name)}`;
    const capacity = newCapacity ?? found.capacity ?? 0n;
    if (needed <= capacity) return undefined;
    return `holds at most ${capacity} in the ${kind} ${quoted(name)}, but the request needs ${needed}`;
  };
  const ofSelectors = roomSelectors(spec).map(({ counters, lists }) =>
    [
      ...Object.entries(counters ?? {}).map(([name, { minAvailable = 0n }]) => lacks("counter", name, minAvailable)),
      ...Object.entries(lists ?? {}).map(([name, { minAvailable = 0n }]) => lacks("list", name, minAvailable)),
    ].find(Boolean),
  );
  // Only held seats need their list to exist. Other changes to a missing list or counter are skipped.
  return [
    ...Object.entries(spec.lists ?? {})
      .filter(([name, { holdSeconds }]) => holdSeconds || memberOf(status?.lists, name))
      .map(([name, { addValues, capacity }]) => lacks("list", name, BigInt(new Set(addValues).size), capacity)),
    ...Object.entries(spec.counters ?? {})
      .filter(([name, { action }]) => action === "Increment" && memberOf(status?.counters, name))
      .map(([name, { amount = 0n, capacity }]) => lacks("counter", name, amount, capacity)),
    ofSelectors.every(Boolean) ? ofSelectors[0] : undefined,
  ].find(Boolean);
}

function roomSelectors({ selectors = [] }: GameServerAllocationSpec): GameServerSelector[] {
  const forAllocated = selectors.filter(({ gameServerState }) => gameServerState === "Allocated");
  return (forAllocated.length > 0 ? forAllocated : selectors).map(onlyRoom);
}

function onlyRoom({ counters, lists, players }: GameServerSelector): GameServerSelector {
  const minimums = (conditions: GameServerSelector["counters" | "lists"]) =>
    Object.fromEntries(
      Object.entries(conditions ?? {}).flatMap(([name, { minAvailable }]) =>
        minAvailable ? [[name, { minAvailable }]] : [],
      ),
    );
  return {
    counters: minimums(counters),
    lists: minimums(lists),
    ...(players?.maxAvailable && { players: { ...players, maxAvailable: INT64_MAX } }),
  };
}
