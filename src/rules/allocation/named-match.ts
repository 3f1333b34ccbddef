/** Tells selectors that name one running match from those that describe a kind of server. */
import { FLEET_LABEL } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type {
  CounterSelector,
  GameServerAllocationSpec,
  GameServerSelector,
} from "#api/allocation/gameserverallocation.ts";
import { own } from "./match.ts";

/** The clients put the match ID in this label. */
export const MATCH_LABEL = "match";

type Bounds = Partial<Record<keyof CounterSelector, unknown>>;

/** The servers among which a selector may name one. */
export interface Peers {
  /** True if several servers have the label. */
  isShared(key: string, value: string): boolean;
  /** Ready servers, which show what a server has before any match. One of each fleet is enough. */
  idle(): readonly GameServer[];
}

/** Tells whether a selector names one running match. */
export type NameTest = (peers: Peers) => boolean;

/** The conditions of a selector that could name a match, each as a key and a value. */
interface Names {
  readonly members: readonly (readonly [string, string])[];
  readonly labels: readonly (readonly [string, string])[];
}

/**
 * Games show room through capacity or a flag, so a label names nothing if it is a boolean or the request changes it. Beside a
 * condition on capacity, it names a match only if the request would give it to a new one.
 */
function namesIn(selector: GameServerSelector, spec: GameServerAllocationSpec): Names {
  const { gameServerState, matchLabels, counters, lists, players } = selector;
  if (gameServerState !== "Allocated") return { members: [], labels: [] };
  const members = Object.entries(lists ?? {}).flatMap(([key, { containsValue }]) =>
    containsValue ? [[key, containsValue] as const] : [],
  );
  const bounds = [...Object.values(counters ?? {}), ...Object.values(lists ?? {}), players ?? {}];
  const asksForRoom = bounds.some(({ minAvailable, maxAvailable, minCount, maxCount }: Bounds) =>
    Boolean(minAvailable || maxAvailable || minCount || maxCount),
  );
  const labels = Object.entries(matchLabels ?? {}).filter(([key, value]) => {
    const written = own(spec.metadata?.labels, key);
    if (key === FLEET_LABEL || /^(true|false)$/i.test(value)) return false;
    if (written === undefined) return !asksForRoom;
    // Public lobbies get their mode this way too, and a world must not open on the only one.
    return written === value && (key === MATCH_LABEL || !spec.exclusiveKey);
  });
  return { members, labels };
}

/** A selector names a match by a list value that idle servers lack, such as a player, or by a label that no other server has. */
export function nameTest(selector: GameServerSelector, spec: GameServerAllocationSpec): NameTest {
  const { members, labels } = namesIn(selector, spec);
  return (peers) =>
    members.some(
      ([key, value]) => !peers.idle().some(({ status }) => own(status?.lists, key)?.values?.includes(value)),
    ) || labels.some(([key, value]) => !peers.isShared(key, value));
}

/** The part of a request that every cluster is asked before any takes a fallback. */
export interface Search {
  readonly selectors: readonly GameServerSelector[];
  /** They name a player or a match ID. Any other label may turn out to be shared. */
  readonly isCertain: boolean;
}

/** The leading selectors that may name a match, as far as the request alone shows. Undefined if there are none. */
export function searchOf(spec: GameServerAllocationSpec): Search | undefined {
  const { selectors = [], exclusiveKey } = spec;
  if (exclusiveKey || selectors[0]?.gameServerState !== "Allocated") return undefined;
  // What a new server must have too describes a kind of server.
  const ready = selectors.find(({ gameServerState }) => gameServerState !== "Allocated");
  const certaintyOf = (selector: GameServerSelector): boolean | undefined => {
    const names = namesIn(selector, spec);
    const labels = names.labels.filter(([key, value]) => own(ready?.matchLabels, key) !== value);
    if (names.members.some(([key, value]) => own(ready?.lists, key)?.containsValue !== value)) return true;
    return labels.length > 0 ? labels.some(([key]) => key === MATCH_LABEL) : undefined;
  };
  const isCertain = certaintyOf(selectors[0]);
  if (isCertain === undefined) return undefined;
  const end = selectors.findIndex((selector) => certaintyOf(selector) !== isCertain);
  return { selectors: end < 0 ? selectors : selectors.slice(0, end), isCertain };
}
