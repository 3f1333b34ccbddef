/** Matches game servers against selectors. */
import type { CounterStatus, ListStatus } from "../agones/common.ts";
import { FLEET_LABEL } from "../agones/constants.ts";
import type { FeatureGates } from "../agones/feature-gates.ts";
import type { GameServer } from "../agones/gameserver/gameserver.ts";
import { labelSelectorMatcher } from "../meta/label-selector.ts";
import type {
  CounterSelector,
  GameServerAllocationSpec,
  GameServerSelector,
  ListSelector,
} from "./gameserverallocation.ts";

type Test = (gameServer: GameServer) => boolean;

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
  if (gameServerState) tests.push(({ status }) => status?.state === gameServerState);
  if (gates.PlayerAllocationFilter && selector.players) tests.push(playersTest(selector.players));
  if (gates.CountsAndLists) {
    for (const [name, wanted] of Object.entries(selector.counters ?? {})) {
      tests.push(({ status }) => counterMatches(own(status?.counters, name), wanted));
    }
    for (const [name, wanted] of Object.entries(selector.lists ?? {})) {
      tests.push(({ status }) => listMatches(own(status?.lists, name), wanted));
    }
  }
  return (gameServer) => tests.every((test) => test(gameServer));
}

/** What a selector may identify one running match by. */
export interface MatchName {
  /** It requires a value in a list, such as a player. */
  readonly byListValue: boolean;
  readonly labels: readonly (readonly [key: string, value: string])[];
}

/**
 * Undefined if any server with room would do. Games show room through capacity or through a flag, so labels identify nothing
 * beside a condition on capacity, nor does a label that is `true` or `false` or that the request changes.
 */
export function matchNameOf(selector: GameServerSelector, spec: GameServerAllocationSpec): MatchName | undefined {
  const { gameServerState, matchLabels, counters, lists, players } = selector;
  if (gameServerState !== "Allocated") return undefined;
  if (Object.values(lists ?? {}).some(({ containsValue }) => containsValue)) return { byListValue: true, labels: [] };
  const bounds = [...Object.values(counters ?? {}), ...Object.values(lists ?? {}), players ?? {}];
  if (bounds.some((each) => Object.values(each).some(Boolean))) return undefined;
  const labels = Object.entries(matchLabels ?? {}).filter(([key]) => key !== FLEET_LABEL);
  const isFlag = ([key, value]: readonly [string, string]): boolean =>
    /^(true|false)$/i.test(value) || (own(spec.metadata?.labels, key) ?? value) !== value;
  return { byListValue: false, labels: labels.filter((label) => !isFlag(label)) };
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
  return (
    within(capacity - BigInt(values.length), wanted.minAvailable, wanted.maxAvailable) &&
    (!wanted.containsValue || values.includes(wanted.containsValue))
  );
}

function within(value: bigint, min: bigint | undefined, max: bigint | undefined): boolean {
  return value >= (min ?? 0n) && (!max || value <= max);
}

function own<T>(map: Readonly<Record<string, T>> | null | undefined, name: string): T | undefined {
  return map && Object.hasOwn(map, name) ? map[name] : undefined;
}
