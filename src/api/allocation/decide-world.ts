/** The rules of named worlds: who may open or join one. */
import type { FeatureGates } from "../agones/feature-gates.ts";
import { INT64_MAX } from "../agones/gameserver/counters-and-lists.ts";
import type { GameServer } from "../agones/gameserver/gameserver.ts";
import type { GameServerAllocationSpec, GameServerSelector } from "./gameserverallocation.ts";
import { seatsMatcher } from "./hold-seats.ts";
import { selectorMatcher } from "./match.ts";

/** False if a counter or list of the server would drop some of what the request adds. Held seats have a test of their own. */
export function takesAll({ status }: GameServer, { counters = {}, lists = {} }: GameServerAllocationSpec): boolean {
  return (
    Object.entries(status?.counters ?? {}).every(([name, { count = 0n, capacity = 0n }]) => {
      const change = counters?.[name];
      return change?.action !== "Increment" || count + (change.amount ?? 0n) <= (change.capacity ?? capacity);
    }) &&
    Object.entries(status?.lists ?? {}).every(([name, { values, capacity = 0n }]) => {
      const change = lists?.[name];
      if (!change?.addValues?.length || change.holdSeconds) return true;
      return new Set([...(values ?? []), ...change.addValues]).size <= (change.capacity ?? capacity);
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
  const all = spec.selectors ?? [];
  const forAllocated = all.filter(({ gameServerState }) => gameServerState === "Allocated");
  const tests = (forAllocated.length > 0 ? forAllocated : all).map((each) => selectorMatcher(onlyRoom(each), gates));
  const hasSeats = seatsMatcher(spec, maxListItems) ?? (() => true);
  return (server) => takesAll(server, spec) && hasSeats(server) && tests.some((matches) => matches(server));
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
