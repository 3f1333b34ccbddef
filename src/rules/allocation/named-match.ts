/** Tells selectors that name one running match from those that describe a kind of server. */
import { FLEET_LABEL, GROUP, WORLD_LABEL } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type {
  CounterSelector,
  GameServerAllocationSpec,
  GameServerSelector,
} from "#api/allocation/gameserverallocation.ts";
import { DEFAULT_SEAT_LIST } from "#api/allocation/limits.ts";
import { memberOf } from "#api/meta/json.ts";
import type { LabelSelectorRequirement } from "#api/meta/label-selector.ts";
import { MATCH_LABEL } from "../match/names.ts";
import { isInMatch } from "../match/read.ts";

type Bounds = Partial<Record<keyof CounterSelector, unknown>>;

/** The servers among which a selector may name one. */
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

const possibleNames = ({ matchLabels }: GameServerSelector, spec: GameServerAllocationSpec): Name[] =>
  Object.entries(matchLabels ?? {}).filter((label) => mayBeName(label, spec));

/** Beside a condition on capacity, a label names a match only if the request would give it to a new one. */
function namesIn(selector: GameServerSelector, spec: GameServerAllocationSpec): Names {
  const { gameServerState, lists } = selector;
  if (gameServerState !== "Allocated") return { members: [], labels: [] };
  const members = Object.entries(lists ?? {}).flatMap(([key, { containsValue }]) =>
    containsValue ? [[key, containsValue] as const] : [],
  );
  const labels = possibleNames(selector, spec).filter(
    ([key]) => memberOf(spec.metadata?.labels, key) !== undefined || !asksForRoom(selector),
  );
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

/** A world closes its server to strangers, so it opens on a running match only if the request names that match. */
export function mayOpenWorld(selector: GameServerSelector, spec: GameServerAllocationSpec, peers: Peers): boolean {
  if (selector.gameServerState !== "Allocated" || surelyNamesMatch(selector, spec)) return true;
  const { labels: names } = namesIn(selector, spec);
  return Object.entries(selector.matchLabels ?? {}).some(([key, value]) => {
    if (key === FLEET_LABEL) return false;
    const isWorldName = value === spec.exclusiveKey && !selectsReadyBy(spec, key);
    // A server that has returned to Ready still has the labels of its last match.
    const [server, other] = peers
      .withLabel(key, value)
      .filter((each) => !isWorldName || isInMatch(each))
      .take(2);
    if (!server || other) return false;
    if (isWorldName || value === server.metadata.name) return true;
    return names.some(([name]) => name === key) && isCallersLabel(key, spec) && !isAloneInFleet(server, peers);
  });
}

/**
 * Tests whether a selector that matches a server also names its match without a guess: by the match ID, a world, the server's
 * name or a player. A player is in a list of seats, where another list may hold tags. A value from the template is no player.
 */
export function certainNameTest(
  selector: GameServerSelector,
  spec: GameServerAllocationSpec,
): (server: GameServer) => boolean {
  const isNamed =
    memberOf(selector.matchLabels, MATCH_LABEL) !== undefined ||
    requiredLabels(selector).some(({ key }) => key === WORLD_LABEL);
  const values = Object.values(selector.matchLabels ?? {});
  const players = playersIn(selector, spec).filter(
    ([list]) => list === DEFAULT_SEAT_LIST || memberOf(spec.lists, list)?.holdSeconds,
  );
  return (server) =>
    isNamed || values.includes(server.metadata.name ?? "") || players.some((each) => !hasMember(server.spec, each));
}

/** Whether a selector has a label that only one server has. That can be a room code, or a rare game mode. */
export const mayHaveRoomCode = (selector: GameServerSelector, spec: GameServerAllocationSpec, peers?: Peers): boolean =>
  selector.gameServerState === "Allocated" &&
  possibleNames(selector, spec).some(
    ([key, value]) => !selectsReadyBy(spec, key) && peers?.withLabel(key, value).drop(1).next().done,
  );

/**
 * Whether a selector skips a server that all of its matches have left. That game may still run, so a player, or a label that
 * no other server has, reaches it. A match ID means the current server.
 */
export function avoidsReplaced(selector: GameServerSelector, spec: GameServerAllocationSpec, peers?: Peers): boolean {
  const hasPlayer = Object.values(selector.lists ?? {}).some(({ containsValue }) => containsValue);
  if (selector.gameServerState !== "Allocated" || hasPlayer) return false;
  // For a world, `mayOpenWorld` requires a name.
  if (spec.exclusiveKey) return memberOf(selector.matchLabels, MATCH_LABEL) !== undefined;
  // A backfill wants its label on a new server too, so it selects or sets it there.
  const ofNewServer = readySelectors(spec).flatMap((ready) => [
    ...requiredLabels(ready).map(({ key }) => key),
    ...Object.keys(spec.metadata?.labels ?? {}),
  ]);
  return !requiredLabels(selector).some(({ key, values = [] }) => {
    if (!peers || key === MATCH_LABEL || ofNewServer.includes(key)) return false;
    const servers = new Set(values).values().flatMap((value) => peers.withLabel(key, value));
    return values.every((value) => mayBeName([key, value], spec)) && servers.drop(1).next().done;
  });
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
 * Tells a label such as a room from one such as a game mode. A request for a mode wants it on a new server too, so it selects or
 * sets it there. A request that takes no Ready server shows neither, and may have a mistyped room code.
 */
const isCallersLabel = (key: string, spec: GameServerAllocationSpec): boolean =>
  !key.startsWith(`${GROUP}/`) &&
  readySelectors(spec).length > 0 &&
  !selectsReadyBy(spec, key) &&
  memberOf(spec.metadata?.labels, key) === undefined;

/** Even the labels of the template are unique to such a server. */
function isAloneInFleet({ metadata }: GameServer, peers: Peers): boolean {
  const fleet = metadata.labels?.[FLEET_LABEL];
  return fleet !== undefined && peers.withLabel(FLEET_LABEL, fleet).drop(1).next().done === true;
}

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
