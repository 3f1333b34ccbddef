/** Matches game servers against selectors. */

import type { CounterStatus, ListStatus } from "#api/agones/common.ts";
import { FLEET_LABEL, WORLD_LABEL } from "#api/agones/constants.ts";
import type { FeatureGates } from "#api/agones/feature-gates.ts";
import { listRoom } from "#api/agones/gameserver/counters-and-lists.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { CounterSelector, GameServerSelector, ListSelector } from "#api/allocation/gameserverallocation.ts";
import { memberOf } from "#api/meta/json.ts";
import { labelSelectorMatcher } from "#api/meta/label-selector.ts";
import { CHECK_LABEL } from "#api/stadion/check.ts";
import { markOf } from "../match/marks.ts";
import { MATCH_LABEL } from "../match/names.ts";
import { readMatch } from "../match/read.ts";

type Test = (gameServer: GameServer) => boolean;

/** The fleets that a selector is limited to. Undefined if it names none. */
export function namedFleets({ matchLabels, matchExpressions }: GameServerSelector): readonly string[] | undefined {
  const label = matchLabels?.[FLEET_LABEL];
  if (label !== undefined) return [label];
  return matchExpressions?.find((each) => each?.key === FLEET_LABEL && each.operator === "In")?.values ?? undefined;
}

/** The fleets that a request is limited to. Undefined unless every selector names its own. */
export function fleetsNamedBy(selectors: readonly GameServerSelector[]): string[] | undefined {
  const named = selectors.map(namedFleets);
  return named.includes(undefined) ? undefined : [...new Set(named.flatMap((each) => each ?? []))];
}

/**
 * Compiles a selector for repeated use. All conditions must hold, named counters and lists must exist, and a maximum of
 * zero means no limit. Without `gameServerState`, any state matches. Throws `SelectorError` for an invalid label
 * selector.
 */
export function selectorMatcher(selector: GameServerSelector, gates: FeatureGates): Test {
  const { matchLabels, matchExpressions, gameServerState } = selector;
  const labels = labelSelectorMatcher({
    matchLabels: matchLabels ?? undefined,
    matchExpressions: matchExpressions ?? undefined,
  });
  const tests: Test[] = [({ metadata }) => labels(metadata.labels)];
  const match = matchLabels?.[MATCH_LABEL];
  if (match) tests.push((server) => !markOf(server, match).replaced);
  if (gameServerState) tests.push(({ status }) => status?.state === gameServerState);
  if (gates.PlayerAllocationFilter && selector.players) tests.push(playersTest(selector.players));
  if (gates.CountsAndLists) {
    for (const [name, wanted] of Object.entries(selector.counters ?? {})) {
      tests.push(({ status }) => counterMatches(memberOf(status?.counters, name), wanted));
    }
    for (const [name, wanted] of Object.entries(selector.lists ?? {})) {
      tests.push(({ status }) => listMatches(memberOf(status?.lists, name), wanted));
      if (wanted.containsValue) tests.push((server) => !hasLostItsPlayers(server));
    }
  }
  return (gameServer) => tests.every((test) => test(gameServer));
}

/** A frozen server still lists the players who have replaced it. After a join, others may still be playing there. */
function hasLostItsPlayers(server: GameServer): boolean {
  const { id, wasJoined } = readMatch(server);
  return !wasJoined && markOf(server, id).replaced;
}

function playersTest({ minAvailable, maxAvailable }: NonNullable<GameServerSelector["players"]>): Test {
  return ({ status }) => {
    const players = status?.players;
    if (!players || !maxAvailable) return true;
    return within((players.capacity ?? 0n) - (players.count ?? 0n), minAvailable, maxAvailable);
  };
}

function counterMatches(counter: CounterStatus | undefined, wanted: CounterSelector): boolean {
  if (!counter) return false;
  const { count = 0n, capacity = 0n } = counter;
  return (
    within(count, wanted.minCount, wanted.maxCount) &&
    within(capacity - count, wanted.minAvailable, wanted.maxAvailable)
  );
}

function listMatches(list: ListStatus | undefined, wanted: ListSelector): boolean {
  if (!list) return false;
  const { values = [], capacity = 0n } = list;
  // A list beyond its capacity matches only for a player who returns to it.
  const available = wanted.containsValue ? listRoom(list) : capacity - BigInt(values.length);
  return (
    within(available, wanted.minAvailable, wanted.maxAvailable) &&
    (!wanted.containsValue || values.includes(wanted.containsValue))
  );
}

function within(value: bigint, min: bigint | undefined, max: bigint | undefined): boolean {
  return value >= (min ?? 0n) && (!max || value <= max);
}

/** One condition on a server, with its description. */
export interface Clause {
  readonly clause: string;
  readonly matches: (server: GameServer) => boolean;
  /** Says more about the servers that fail it. */
  readonly detail?: (removed: readonly GameServer[]) => string;
}

/** True if the server belongs to a run of `stadion check` that the selector does not name. */
export const isKeptForCheck = ({ metadata }: GameServer, { matchLabels }: GameServerSelector): boolean =>
  metadata.labels?.[CHECK_LABEL] !== undefined && matchLabels?.[CHECK_LABEL] === undefined;

/** True if the selector would put strangers into a named world. To reach one, a selector must mention the world's label. */
export const avoidsWorlds = ({ gameServerState, matchLabels, matchExpressions }: GameServerSelector): boolean =>
  gameServerState === "Allocated" &&
  matchLabels?.[WORLD_LABEL] === undefined &&
  !matchExpressions?.some(({ key }) => key === WORLD_LABEL);
