/** Tells selectors that name one running match from those that describe a kind of server. */
import { FLEET_LABEL, WORLD_LABEL } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type {
  CounterSelector,
  GameServerAllocationSpec,
  GameServerSelector,
} from "#api/allocation/gameserverallocation.ts";
import { DEFAULT_SEAT_LIST } from "#api/allocation/limits.ts";
import { memberOf } from "#api/meta/json.ts";
import type { LabelSelectorRequirement } from "#api/meta/label-selector.ts";
import { isWhollyReplaced } from "../match/marks.ts";
import { MATCH_LABEL } from "../match/names.ts";

type Bounds = Partial<Record<keyof CounterSelector, unknown>>;

/** The servers among which a selector may name one. They decide only whether it reaches a last resort or a terminating node. */
export interface Peers {
  /** The Ready and Allocated servers that have the label, and may take players. */
  withLabel(key: string, value: string): IteratorObject<GameServer>;
  /** Ready servers, which show what a server has before any match. One of each fleet is enough. */
  idle(): readonly GameServer[];
  /** The matches on terminating nodes. `withLabel` has only those of fleets without safeguards. */
  terminating(): IteratorObject<GameServer>;
}

export interface NameTests {
  /** Whether the selector names one running match. */
  readonly namesMatch: (peers: Peers) => boolean;
  /** Whether it names one on a terminating node. This is stricter, because a mistake would start a match that is soon cut off. */
  readonly namesTerminatingMatch: (peers: Peers) => boolean;
}

type Name = readonly [key: string, value: string];

/** The conditions of a selector that could name a match. */
interface Names {
  readonly members: readonly Name[];
  readonly labels: readonly Name[];
}

const asksForRoom = ({ counters, lists, players }: GameServerSelector): boolean =>
  [...Object.values(counters ?? {}), ...Object.values(lists ?? {}), players ?? {}].some(
    ({ minAvailable, maxAvailable, minCount, maxCount }: Bounds) =>
      minAvailable || maxAvailable || minCount || maxCount,
  );

/** Games show room through a flag, so a label names nothing if it is a boolean or the request changes it. */
const mayBeName = ([key, value]: Name, spec: GameServerAllocationSpec): boolean =>
  key !== FLEET_LABEL && !/^(true|false)$/i.test(value) && (memberOf(spec.metadata?.labels, key) ?? value) === value;

/** Beside a condition on capacity, a label names a match only if the request would give it to a new one. */
function namesIn(selector: GameServerSelector, spec: GameServerAllocationSpec): Names {
  const { gameServerState, lists } = selector;
  if (gameServerState !== "Allocated") return { members: [], labels: [] };
  const members = Object.entries(lists ?? {}).flatMap(([key, { containsValue }]) =>
    containsValue ? [[key, containsValue] as const] : [],
  );
  const labels = Object.entries(selector.matchLabels ?? {})
    .filter((label) => mayBeName(label, spec))
    .filter(([key]) => memberOf(spec.metadata?.labels, key) !== undefined || !asksForRoom(selector));
  return { members, labels };
}

/** Within a cluster, a selector names a match by a list value that idle servers lack, such as a player, or by a label that no other server has. */
export function nameTests(selector: GameServerSelector, spec: GameServerAllocationSpec): NameTests {
  const { members, labels } = namesIn(selector, spec);
  // A request for free room may start a new match, and its label may be a game mode that only one server has.
  const mayStartMatch = asksForRoom(selector) || Object.keys(spec.counters ?? {}).length > 0;
  const sureLabels = labels.filter(([key]) => key === MATCH_LABEL || !mayStartMatch);
  return {
    namesMatch: (peers) =>
      members.some((member) => !isOnIdleServer(member, peers)) ||
      labels.some(([key, value]) => peers.withLabel(key, value).drop(1).next().done),
    namesTerminatingMatch: (peers) =>
      !spec.exclusiveKey &&
      (members.some((member) => isTerminatingMember(member, spec, peers)) ||
        sureLabels.some((label) => isTerminatingLabel(label, spec, peers))),
  };
}

const hasMember = (from: Pick<NonNullable<GameServer["status"]>, "lists"> | undefined, [list, value]: Name): boolean =>
  memberOf(from?.lists, list)?.values?.includes(value) ?? false;

const isOnIdleServer = (member: Name, peers: Peers): boolean =>
  peers.idle().some(({ status }) => hasMember(status, member));

/** No idle server may be left to compare with. The template and the request then show which values a new server has. */
function isTerminatingMember(member: Name, spec: GameServerAllocationSpec, peers: Peers): boolean {
  const [list, value] = member;
  return (
    peers.terminating().some((server) => hasMember(server.status, member) && !hasMember(server.spec, member)) &&
    !isOnIdleServer(member, peers) &&
    !readySelectors(spec).some(({ lists }) => memberOf(lists, list)?.containsValue === value)
  );
}

function isTerminatingLabel([key, value]: Name, spec: GameServerAllocationSpec, peers: Peers): boolean {
  const [server, other] = peers.terminating().filter(({ metadata }) => memberOf(metadata.labels, key) === value);
  if (!server) return false;
  if (key === MATCH_LABEL) return true;
  const isSame = ({ metadata }: GameServer): boolean => metadata.uid === server.metadata.uid;
  return !other && !selectsReadyBy(spec, key) && peers.withLabel(key, value).every(isSame);
}

/**
 * Whether the request alone shows that a selector names a match: by the match ID, or by a player. A label that only one server
 * has could still be a game mode, which is no reason to go to a far region.
 */
export function surelyNamesMatch(selector: GameServerSelector, spec: GameServerAllocationSpec): boolean {
  if (selector.gameServerState !== "Allocated") return false;
  return memberOf(selector.matchLabels, MATCH_LABEL) !== undefined || playersIn(selector, spec).length > 0;
}

/** The selector's list values that the request uses as it would a player. */
function playersIn(selector: GameServerSelector, spec: GameServerAllocationSpec): Name[] {
  const seatLists = Object.entries(spec.lists ?? {}).flatMap(([name, { holdSeconds }]) => (holdSeconds ? name : []));
  const ready = spec.selectors?.find(({ gameServerState }) => gameServerState !== "Allocated");
  return namesIn(selector, spec).members.filter(
    ([list, value]) =>
      memberOf(ready?.lists, list)?.containsValue !== value &&
      (seatLists.length > 0 ? seatLists.includes(list) : !asksForRoom(selector)),
  );
}

type ServerTest = (server: GameServer) => boolean;

/** Tests whether one of the selector's labels has the server's name as its value. */
function serverNameTest({ matchLabels }: GameServerSelector): ServerTest {
  const values = Object.entries(matchLabels ?? {}).flatMap(([key, value]) => (key === FLEET_LABEL ? [] : value));
  return ({ metadata }) => values.includes(metadata.name ?? "");
}

const namesWorld = (selector: GameServerSelector): boolean =>
  requiredLabels(selector).some(({ key }) => key === WORLD_LABEL);

/**
 * Tests whether a request may open its world on a server that the selector matches. A world closes its server to strangers, so a
 * running match must be named: by its ID, a player or the server's name. Undefined if any server may.
 */
export function worldOpeningTest(selector: GameServerSelector, spec: GameServerAllocationSpec): ServerTest | undefined {
  const needsName = spec.exclusiveKey && selector.gameServerState === "Allocated" && !surelyNamesMatch(selector, spec);
  return needsName ? serverNameTest(selector) : undefined;
}

/**
 * Tests whether a selector that matches a server also names its match without a guess: by the match ID, a world, the server's
 * name or a player. A player is in a list of seats, where another list may hold tags. A value from the template is no player.
 */
export function certainNameTest(selector: GameServerSelector, spec: GameServerAllocationSpec): ServerTest {
  const isNamed = memberOf(selector.matchLabels, MATCH_LABEL) !== undefined || namesWorld(selector);
  const namesServer = serverNameTest(selector);
  const players = seatedPlayersIn(selector, spec);
  return (server) => isNamed || namesServer(server) || players.some((each) => !hasMember(server.spec, each));
}

export const seatedPlayersIn = (selector: GameServerSelector, spec: GameServerAllocationSpec): Name[] =>
  playersIn(selector, spec).filter(([list]) => list === DEFAULT_SEAT_LIST || memberOf(spec.lists, list)?.holdSeconds);

/**
 * Tests whether a selector may have a server that it matches, although all of that server's matches may have been replaced.
 * Such a game may still run, so a list value, a world or the server's name reaches it. Undefined if the selector skips no server.
 */
export function replacementTest(selector: GameServerSelector): ServerTest | undefined {
  const hasValue = Object.values(selector.lists ?? {}).some(({ containsValue }) => containsValue);
  if (selector.gameServerState !== "Allocated" || hasValue || namesWorld(selector)) return undefined;
  const namesServer = serverNameTest(selector);
  return (server) => !isWhollyReplaced(server) || namesServer(server);
}

const requiredLabels = ({ matchLabels, matchExpressions }: GameServerSelector): LabelSelectorRequirement[] => [
  ...Object.entries(matchLabels ?? {}).map(([key, value]) => ({ key, operator: "In", values: [value] })),
  ...(matchExpressions ?? []).filter(({ operator }) => operator === "In"),
];

const readySelectors = ({ selectors = [] }: GameServerAllocationSpec): GameServerSelector[] =>
  selectors.filter(({ gameServerState }) => gameServerState !== "Allocated");

const selectsReadyBy = (spec: GameServerAllocationSpec, key: string): boolean =>
  readySelectors(spec).some(({ matchLabels }) => memberOf(matchLabels, key) !== undefined);

/**
 * The leading selectors that surely name a match. Every cluster is asked for them before any takes a fallback.
 *
 * Stored records depend on this result, and so on `surelyNamesMatch`. The record of an idempotency key may hold the hash of a request
 * with only these selectors (`isRepeat`). If they change, its repeat gets `KEY_REUSED` after an upgrade, or in a cluster of another version.
 */
export function searchOf(spec: GameServerAllocationSpec): readonly GameServerSelector[] {
  const { selectors = [], exclusiveKey } = spec;
  const end = selectors.findIndex((selector) => !surelyNamesMatch(selector, spec));
  return exclusiveKey ? [] : end < 0 ? selectors : selectors.slice(0, end);
}
