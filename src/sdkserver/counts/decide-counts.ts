/** Relative changes to counters, lists and players, which can be applied to any later version of the GameServer. */

import type { GameServer, GameServerStatus } from "#api/agones/gameserver/gameserver.ts";
import { readMatch } from "#rules/match/read.ts";
import { expiredSeats, NONE_CONFIRMED, SEATS_EXPIRED } from "#rules/match/seats.ts";
import { applyWithSeats } from "../seats/decide-seats.ts";
import { applyToCounter, type CounterChange, counterOf, mergeCounterChanges } from "./decide-counter.ts";
import { applyToList, type ListChange, listOf, mergeListChanges } from "./decide-list.ts";
import { applyToPlayers, type PlayersChange } from "./decide-players.ts";
import { mergeValuesChanges } from "./decide-values.ts";

export type CountsChange = CounterChange | ListChange | PlayersChange;

export const isCountsChange = <T extends { readonly type: string }>(change: T): change is T & CountsChange =>
  change.type === "counter" || change.type === "list" || change.type === "players";

/**
 * Applies the changes in order, skipping counters and lists that do not exist. `later` are acknowledged changes that follow them
 * and are not applied.
 */
export function applyCounts(
  gameServer: GameServer,
  changes: readonly CountsChange[],
  later: readonly CountsChange[] = [],
): GameServer {
  return changes.reduce(
    (server, change, at) => applyOne(server, change, [...changes.slice(at + 1), ...later]),
    gameServer,
  );
}

function applyOne(gameServer: GameServer, change: CountsChange, later: readonly CountsChange[]): GameServer {
  const { status } = gameServer;
  switch (change.type) {
    case "counter": {
      const counter = counterOf(gameServer, change.key);
      if (!counter) return gameServer;
      const counters = { ...status?.counters, [change.key]: applyToCounter(counter, change) };
      return withStatus(gameServer, { counters });
    }
    case "list": {
      const list = listOf(gameServer, change.key);
      if (!list) return gameServer;
      const deletedLater = later.flatMap((each) =>
        each.type === "list" && each.key === change.key ? each.remove : [],
      );
      return applyWithSeats(gameServer, change, deletedLater, (remove) =>
        withStatus(gameServer, { lists: { ...status?.lists, [change.key]: applyToList(list, { ...change, remove }) } }),
      );
    }
    case "players":
      return withStatus(gameServer, { players: applyToPlayers(status?.players ?? {}, change) });
  }
}

const withStatus = (gameServer: GameServer, status: GameServerStatus): GameServer => ({
  ...gameServer,
  status: { ...gameServer.status, ...status },
});

/** Merges two consecutive changes of the same type and key. */
export function mergeCounts<T extends CountsChange>(older: T, newer: T): T {
  if (older.type === "counter" && newer.type === "counter") return { ...newer, ...mergeCounterChanges(older, newer) };
  if (older.type === "counter" || newer.type === "counter") return newer;
  if (older.type === "list" && newer.type === "list") return { ...newer, ...mergeListChanges(older, newer) };
  return { ...newer, ...mergeValuesChanges(older, newer) };
}

/** True if `after` lacks one of the list values of `before`, or has a lower capacity for a list, a counter or players. */
export function turnsPlayersAway(before: GameServer, after: GameServer): boolean {
  type Limited = { readonly capacity?: bigint | undefined } | null | undefined;
  const isLowered = (old: Limited, now: Limited): boolean => (now?.capacity ?? 0n) < (old?.capacity ?? 0n);
  const { lists, counters, players } = before.status ?? {};
  return (
    Object.entries(lists ?? {}).some(([key, old]) => {
      const now = listOf(after, key);
      return isLowered(old, now) || !new Set(old.values).isSubsetOf(new Set(now?.values));
    }) ||
    Object.entries(counters ?? {}).some(([key, old]) => isLowered(old, counterOf(after, key))) ||
    isLowered(players, after.status?.players)
  );
}

type Values = Pick<GameServerStatus, "counters" | "lists">;

/** Compares counts and list values, but not capacities. */
export const hasSameValues = (a: Values = {}, b: Values = {}): boolean =>
  Object.entries(a.counters ?? {}).every(([key, { count = 0n }]) => count === (b.counters?.[key]?.count ?? 0n)) &&
  Object.entries(a.lists ?? {}).every(([key, { values = [] }]) => isEqual(values, b.lists?.[key]?.values ?? []));

/** The events to record for a write that changed counters, lists or players. */
export function countsEvents(
  before: GameServer,
  after: GameServer,
  changes: readonly CountsChange[],
): readonly { readonly type: "Normal"; readonly reason: string; readonly message: string }[] {
  const keys = (type: "counter" | "list") =>
    new Set(changes.flatMap((change) => (change.type === type ? [change.key] : [])));
  const counters = [...keys("counter")].flatMap((key) => {
    const [old, now] = [counterOf(before, key), counterOf(after, key)];
    if (!now || (old?.count === now.count && old?.capacity === now.capacity)) return [];
    return [event("UpdateCounter", `Counter ${key} updated to Count:${now.count} Capacity:${now.capacity}`)];
  });
  const lists = [...keys("list")].flatMap((key) => {
    const [old, now] = [listOf(before, key), listOf(after, key)];
    const isSame = old?.capacity === now?.capacity && isEqual(old?.values ?? [], now?.values ?? []);
    return isSame ? [] : [event("UpdateList", `List ${key} updated`)];
  });
  const [old, now] = [before.status?.players, after.status?.players];
  const players = changes.some(({ type }) => type === "players") && now;
  const expired = expiredSeats(after) - expiredSeats(before);
  return [
    ...(expired > 0 ? [event(SEATS_EXPIRED, describeExpiry(expired, after))] : []),
    ...counters,
    ...lists,
    ...(players && old?.capacity !== now.capacity ? [event("PlayerCapacity", `Set to ${now.capacity}`)] : []),
    ...(players && !isEqual(old?.ids ?? [], now.ids ?? []) ? [event("PlayerCount", `Set to ${now.count}`)] : []),
  ];
}

function describeExpiry(count: number, after: GameServer): string {
  const { pendingClaim, holds } = readMatch(after);
  const rest = pendingClaim && holds.length === 0 ? NONE_CONFIRMED : "";
  return `Removed ${count} unconfirmed ${count === 1 ? "seat" : "seats"}${rest}`;
}

const event = (reason: string, message: string) => ({ type: "Normal" as const, reason, message });

const isEqual = (a: readonly string[], b: readonly string[]): boolean =>
  a.length === b.length && a.every((value, index) => value === b[index]);
