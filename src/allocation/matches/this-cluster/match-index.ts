import { LRUCache } from "lru-cache";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { objectKey } from "#api/meta/object.ts";
import { isNewerVersion, order } from "#api/meta/object-order.ts";
import { deleteFrom } from "#api/meta/set-map.ts";
import type { InformerHandler } from "#kube/runtime/informer.ts";
import { hasEnded } from "#rules/endings/classify.ts";
import {
  afterDeletion,
  afterUpdate,
  type EndedMatch,
  endOf,
  endOfUnseen,
  goesOn,
  isNamedBy,
  type Names,
  namesOf,
  positionOf,
  type Query,
  type RunningMatch,
} from "#rules/match/decide-match.ts";
import { matchLabelOf } from "#rules/match/names.ts";
import { isInMatch } from "#rules/match/read.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Deadline } from "#runtime/deadline.ts";
import { SortedList } from "../../sorted-list.ts";

/** How long an ended match is remembered. */
export const ENDED_MS = 3_600_000;
/** The most index keys of ended matches. A match takes one for its server, and one for each ID and world. */
export const MAX_ENDED_KEYS = 30_000;
/** The most ended matches without a stored UID. They have their own bound, so that plain allocations displace no others. */
export const MAX_PLAIN_ENDS = 10_000;
const MAX_ENDED_PER_KEY = 8;

interface Entry {
  readonly position: string;
  match: RunningMatch;
}

const serverKey = ({ namespace, gameServerName }: Query | Names): string => `${namespace}/${gameServerName}`;
const idKey = (namespace: string, label: string): string => `${namespace} id ${label}`;
const worldKey = ({ namespace, world }: Query | Names): string => `${namespace} world ${world}`;

const keysOf = (names: Names): string[] => [
  serverKey(names),
  ...names.matchLabels.map((label) => idKey(names.namespace, label)),
  ...(names.world ? [worldKey(names)] : []),
];

function keyOf(query: Query): string {
  if (query.gameServerName) return serverKey(query);
  return query.matchId ? idKey(query.namespace, matchLabelOf(query.matchId)) : worldKey(query);
}

/** The keys of the sorted lists that include a match: its namespace's and its fleet's. */
const listsOf = ({ namespace, fleet }: Names): string[] => [...new Set([`${namespace}/`, `${namespace}/${fleet}`])];

/** The matches of one cluster, running and recently ended. It follows only the watch. */
export class MatchIndex implements InformerHandler<GameServer> {
  readonly #clock: Clock;
  readonly #isCatchingUp: () => boolean;
  readonly #byServer = new Map<string, Entry>();
  readonly #byKey = new Map<string, Set<Entry>>();
  readonly #lists = new Map<string, SortedList<Entry>>();
  readonly #ended = new LRUCache<string, readonly EndedMatch[]>({ maxSize: MAX_ENDED_KEYS, sizeCalculation: () => 1 });
  /** The ends of matches without a stored UID. They are kept by server, because such a match has no ID or world. */
  readonly #plainEnds = new LRUCache<string, readonly EndedMatch[]>({
    maxSize: MAX_PLAIN_ENDS,
    sizeCalculation: (ends) => ends.length,
  });
  readonly #waiters = new Map<string, Set<() => void>>();

  /** `isCatchingUp` is true while the informer may have missed versions of the servers that it reports. */
  constructor(clock: Clock, isCatchingUp: () => boolean) {
    this.#isCatchingUp = isCatchingUp;
    this.#clock = clock;
  }

  add(server: GameServer): void {
    // The match ended before this replica saw it.
    if (hasEnded(server)) this.#remember(endOfUnseen(server, this.#clock.now()));
    this.#change(objectKey(server), server);
  }

  update(server: GameServer, old: GameServer): void {
    for (const ended of this.#lastEndsOn(server))
      Object.assign(ended, afterUpdate(ended, old, server, this.#isCatchingUp()));
    this.#change(objectKey(server), server);
  }

  delete(server: GameServer): void {
    for (const ended of this.#lastEndsOn(server))
      Object.assign(ended, afterDeletion(ended, this.#clock.now(), this.#isCatchingUp()));
    this.#change(objectKey(server), undefined);
  }

  /** `key` is the server's `namespace/name`. */
  isRunning(key: string, matchUid: string): boolean {
    return this.#byServer.get(key)?.match.names.matchUids.includes(matchUid) ?? false;
  }

  /** The UIDs of the running matches that have an ID, in any fleet. */
  uidsOf(namespace: string, matchId: string): string[] {
    const entries = this.#byKey.get(idKey(namespace, matchLabelOf(matchId))) ?? [];
    return Array.from(entries, ({ match }) => match.names.matchUids[0] ?? "");
  }

  running(query: Query): RunningMatch[] {
    return [...(this.#byKey.get(keyOf(query)) ?? [])]
      .map(({ match }) => match)
      .filter(({ names }) => isNamedBy(names, query));
  }

  ended(query: Query): EndedMatch[] {
    const since = this.#clock.now() - ENDED_MS;
    const key = keyOf(query);
    // A direct update can start a match that has the start time of the one before, so the plain end is the later.
    return [...(this.#plainEnds.peek(key) ?? []), ...(this.#ended.peek(key) ?? [])].filter(
      ({ names, seenAt = 0 }) => seenAt > since && isNamedBy(names, query),
    );
  }

  /** The running matches after a position. Without a fleet, those of the whole namespace. Read it without awaiting. */
  *after(namespace: string, fleet: string, position: string): Generator<RunningMatch> {
    for (const { match } of this.#lists.get(`${namespace}/${fleet}`)?.after({ position } as Entry) ?? []) yield match;
  }

  /** Resolves when `isDone` is true after a change of the query's server, at the deadline, or when the signal aborts. */
  async until(query: Query | Names, isDone: () => boolean, deadline: Deadline, signal: AbortSignal): Promise<void> {
    if (isDone() || signal.aborted) return;
    const key = serverKey(query);
    const { promise, resolve } = Promise.withResolvers<void>();
    const [check, stop] = [(): void => void (isDone() && resolve()), (): void => resolve()];
    this.#waiters.getOrInsertComputed(key, () => new Set()).add(check);
    const cancel = deadline.onExpiry(stop);
    signal.addEventListener("abort", stop);
    await promise;
    cancel();
    signal.removeEventListener("abort", stop);
    deleteFrom(this.#waiters, key, check);
  }

  /** Applies a new version of a server, or its deletion, and wakes those who wait for it. */
  #change(key: string, server: GameServer | undefined): void {
    const entry = this.#byServer.get(key);
    const match = server && isInMatch(server) ? { names: namesOf(server), server } : undefined;
    if (entry && !goesOn(entry.match, server)) {
      // An etcd restore has brought back an earlier version, which says nothing about the end.
      const later = server && isNewerVersion(server, entry.match.server) ? server : undefined;
      this.#remember(endOf(entry.match, later, this.#clock.now()));
    }
    if (entry && match && isIndexedAlike(entry.match.names, match.names)) entry.match = match;
    else {
      if (entry) this.#remove(entry);
      if (match) this.#insert(match);
    }
    for (const check of this.#waiters.get(key) ?? []) check();
  }

  #insert(match: RunningMatch): void {
    const { names } = match;
    const entry = { position: positionOf(names.gameServerName, names.matchUids[0]), match };
    this.#byServer.set(serverKey(names), entry);
    for (const key of keysOf(names)) this.#byKey.getOrInsertComputed(key, () => new Set()).add(entry);
    for (const key of listsOf(names))
      this.#lists.getOrInsertComputed(key, () => new SortedList((a, b) => order(a.position, b.position))).add(entry);
  }

  #remove(entry: Entry): void {
    const { names } = entry.match;
    this.#byServer.delete(serverKey(names));
    for (const key of keysOf(names)) deleteFrom(this.#byKey, key, entry);
    for (const key of listsOf(names)) {
      const list = this.#lists.get(key);
      list?.delete(entry);
      if (list?.size === 0) this.#lists.delete(key);
    }
  }

  /** The server's last end with a stored UID, and its last without. All keys of an end share the returned object. */
  #lastEndsOn(server: GameServer): EndedMatch[] {
    const key = objectKey(server);
    return [this.#ended.peek(key)?.[0], this.#plainEnds.peek(key)?.[0]].filter(
      (ended): ended is EndedMatch => ended?.names.matchUids[0]?.startsWith(`${server.metadata.uid}/`) === true,
    );
  }

  #remember(ended: EndedMatch): void {
    const hasStoredUid = ended.names.matchUids.length > 1;
    // Without a start time, the server's next match would have the same UID.
    if (!hasStoredUid && ended.startedAt === undefined) return;
    const ends = hasStoredUid ? this.#ended : this.#plainEnds;
    for (const key of keysOf(ended.names))
      ends.set(key, [ended, ...(ends.peek(key) ?? [])].slice(0, MAX_ENDED_PER_KEY));
  }
}

const isIndexedAlike = (a: Names, b: Names): boolean =>
  a.matchUids[0] === b.matchUids[0] &&
  a.fleet === b.fleet &&
  a.world === b.world &&
  a.matchLabels.join() === b.matchLabels.join();
