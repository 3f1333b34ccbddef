/** Tells selectors that name one running match from those that describe a kind of server. */
import { FLEET_LABEL } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type {
  CounterSelector,
  GameServerAllocationSpec,
  GameServerSelector,
} from "#api/allocation/gameserverallocation.ts";
import { own } from "./match.ts";
import { MATCH_LABEL } from "./match-ids.ts";

type Bounds = Partial<Record<keyof CounterSelector, unknown>>;

/** The servers among which a selector may name one. */
export interface Peers {
  /** The Ready and Allocated servers that have the label, and may take players. */
  withLabel(key: string, value: string): IteratorObject<GameServer>;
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

const asksForRoom = ({ counters, lists, players }: GameServerSelector): boolean =>
  [...Object.values(counters ?? {}), ...Object.values(lists ?? {}), players ?? {}].some(
    ({ minAvailable, maxAvailable, minCount, maxCount }: Bounds) =>
      minAvailable || maxAvailable || minCount || maxCount,
  );

/**
 * Games show room through capacity or a flag, so a label names nothing if it is a boolean or the request changes it. Beside a
 * condition on capacity, it names a match only if the request would give it to a new one.
 */
function namesIn(selector: GameServerSelector, spec: GameServerAllocationSpec): Names {
  const { gameServerState, matchLabels, lists } = selector;
  if (gameServerState !== "Allocated") return { members: [], labels: [] };
  const members = Object.entries(lists ?? {}).flatMap(([key, { containsValue }]) =>
    containsValue ? [[key, containsValue] as const] : [],
  );
  const labels = Object.entries(matchLabels ?? {}).filter(([key, value]) => {
    const written = own(spec.metadata?.labels, key);
    if (key === FLEET_LABEL || /^(true|false)$/i.test(value)) return false;
    if (written === undefined) return !asksForRoom(selector);
    return written === value;
  });
  return { members, labels };
}

/** Within a cluster, a selector names a match by a list value that idle servers lack, such as a player, or by a label that no other server has. */
export function nameTest(selector: GameServerSelector, spec: GameServerAllocationSpec): NameTest {
  const { members, labels } = namesIn(selector, spec);
  return (peers) =>
    members.some(
      ([key, value]) => !peers.idle().some(({ status }) => own(status?.lists, key)?.values?.includes(value)),
    ) || labels.some(([key, value]) => peers.withLabel(key, value).drop(1).next().done);
}

/**
 * Whether the request alone shows that a selector names a match: by the match ID, or by a player. A label that only one server
 * has could still be a game mode, which is no reason to go to a far region, or to open a world among strangers.
 */
export function surelyNamesMatch(selector: GameServerSelector, spec: GameServerAllocationSpec): boolean {
  if (selector.gameServerState !== "Allocated") return false;
  if (own(selector.matchLabels, MATCH_LABEL) !== undefined) return true;
  const seatLists = Object.entries(spec.lists ?? {}).flatMap(([name, { holdSeconds }]) => (holdSeconds ? name : []));
  const ready = spec.selectors?.find(({ gameServerState }) => gameServerState !== "Allocated");
  return namesIn(selector, spec).members.some(
    ([list, value]) =>
      own(ready?.lists, list)?.containsValue !== value &&
      (seatLists.length > 0 ? seatLists.includes(list) : !asksForRoom(selector)),
  );
}

/** A world opens on a running match only if the request names the match, or the server in a label that no other has. */
export function mayOpenWorld(selector: GameServerSelector, spec: GameServerAllocationSpec, peers: Peers): boolean {
  if (selector.gameServerState !== "Allocated" || surelyNamesMatch(selector, spec)) return true;
  return Object.entries(selector.matchLabels ?? {}).some(([key, value]) => {
    const [first, second] = peers.withLabel(key, value).take(2);
    return first?.metadata.name === value && !second;
  });
}

/** The leading selectors that surely name a match. Every cluster is asked for them before any takes a fallback. */
export function searchOf(spec: GameServerAllocationSpec): readonly GameServerSelector[] {
  const { selectors = [], exclusiveKey } = spec;
  const end = selectors.findIndex((selector) => !surelyNamesMatch(selector, spec));
  return exclusiveKey ? [] : end < 0 ? selectors : selectors.slice(0, end);
}
