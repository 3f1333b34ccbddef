/**
 * Reads the state of a match from its server.
 *
 * Agones' components and direct updates leave keys behind. So a value includes the match UID or the `agones.dev/last-allocated`
 * for which it was written, and counts only while that is current. No clocks are compared.
 */
import { LAST_ALLOCATED_ANNOTATION, WORLD_LABEL } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { MAX_CLAIM_EXTENSION_MS } from "#api/allocation/limits.ts";
import { parseTime } from "#api/meta/time.ts";
import type { Entries } from "./edit.ts";
import {
  ABANDONED_LABEL,
  CLAIM_WINDOW_ANNOTATION,
  CLAIMED_ANNOTATION,
  HOSTED_ANNOTATION,
  LEFT_MATCH_ANNOTATION,
  LOAD_ANNOTATION,
  LOADED_ANNOTATION,
  MATCH_START_ANNOTATION,
  MATCH_UID_ANNOTATION,
  READY_SINCE_ANNOTATION,
  RUN_START_ANNOTATION,
  SDK_ALLOCATION_ANNOTATION,
  WAS_LOADED_ANNOTATION,
  WORLD_ANNOTATION,
} from "./keys.ts";
import { MATCH_LABEL, matchIdIn, UNNAMED, worldLabelOf } from "./names.ts";
import { allHolds, type SeatHold } from "./seats.ts";
import { currentAllocation } from "./write-ids.ts";

export interface PendingClaim {
  readonly window: string;
  /** Milliseconds since the epoch. */
  readonly start: number;
  readonly deadline: number;
  /** Joins can move the deadline up to this time. */
  readonly latest: number;
}

interface LoadLimit {
  readonly matchUid: string;
  readonly seconds: number;
}

/** The server's current match, or the one in which it ended. Each property is computed when it is read. */
export const readMatch = (server: GameServer): MatchState => new MatchState(server);

class MatchState {
  readonly #server: GameServer;
  readonly #annotations: Entries;

  constructor(server: GameServer) {
    this.#server = server;
    this.#annotations = server.metadata.annotations ?? {};
  }

  /** The match UID. Undefined until a request needs one. */
  get uid(): string | undefined {
    const uid = this.#annotations[MATCH_UID_ANNOTATION];
    return uid?.startsWith(`${this.#server.metadata.uid}/`) && !isBetweenMatches(this.#server) ? uid : undefined;
  }

  /** The name of its world. An ending server keeps it, because its game may still be saving. */
  get world(): string | undefined {
    const name = this.#annotations[WORLD_ANNOTATION];
    return name && this.#server.metadata.labels?.[WORLD_LABEL] === worldLabelOf(name) && this.uid ? name : undefined;
  }

  /** True if the server has the keys of a world or a match UID, even if they no longer count. */
  get hasWorldKeys(): boolean {
    const label = this.#server.metadata.labels?.[WORLD_LABEL];
    return (label ?? this.#annotations[WORLD_ANNOTATION] ?? this.#annotations[MATCH_UID_ANNOTATION]) !== undefined;
  }

  /** The latest match ID. */
  get id(): string | undefined {
    const id = this.uid && matchIdIn(this.#server.metadata);
    // An ID that was not recorded for this match is left over from the last.
    const isRecorded = this.#annotations[HOSTED_ANNOTATION]?.startsWith(`${this.uid},`);
    return id && (!this.followsAnother || isRecorded) ? id : undefined;
  }

  /** The label value of every match ID that it answers to. */
  get idLabels(): string[] {
    return this.hosted.labels.filter((each) => each !== UNNAMED);
  }

  /**
   * The label values of the server's match IDs, with `UNNAMED` for matches without one. A long list keeps only its first and latest
   * IDs. `isComplete` is false if a join was not recorded.
   */
  get hosted(): { readonly labels: readonly string[]; readonly isComplete: boolean } {
    const [uid, stamp, ...recorded] = this.#annotations[HOSTED_ANNOTATION]?.split(",") ?? [];
    const isCurrent = uid === (this.uid ?? "");
    const latest = this.id ? [this.#server.metadata.labels?.[MATCH_LABEL] as string] : [];
    const labels = isCurrent ? [...new Set([...recorded, ...latest])] : latest;
    // Requests without an ID are recorded only beside one that has an ID. Agones' allocator records nothing.
    const isRecorded = isCurrent && stamp === this.#lastAllocated;
    const wasLastAllocatedByGame =
      labels.length > 0 && currentAllocation(this.#server) === this.#annotations[SDK_ALLOCATION_ANNOTATION];
    return { labels, isComplete: isRecorded || wasLastAllocatedByGame || !this.wasJoined };
  }

  /** True if ending the server might end another caller's match. */
  get isShared(): boolean {
    const { labels, isComplete } = this.hosted;
    return labels.length > 1 || !isComplete;
  }

  /** True if it has had more than one allocation. */
  get wasJoined(): boolean {
    return this.#time(MATCH_START_ANNOTATION) !== undefined;
  }

  /** True once the server has returned to Ready after a match, with or without reuse. */
  get followsAnother(): boolean {
    return Boolean(this.#annotations[READY_SINCE_ANNOTATION]?.split("/")[1]);
  }

  /** False if the same process has returned to Ready after a match. */
  get isFirstOfRun(): boolean {
    const stampOf = (key: string): string | undefined => this.#annotations[key]?.split("/")[1];
    return !this.followsAnother || stampOf(READY_SINCE_ANNOTATION) === stampOf(RUN_START_ANNOTATION);
  }

  /** True if the game may be printing for several matches at once. A world is one match. */
  get sharesOutput(): boolean {
    return !this.world && this.isShared;
  }

  /** True if the server's last allocation was in its current run. */
  get isOfThisRun(): boolean {
    return this.#lastAllocated !== this.#annotations[RUN_START_ANNOTATION]?.split("/")[1];
  }

  /**
   * Milliseconds since the epoch, by the allocator's clock. Undefined if the server has been Ready since its last allocation, as
   * when a direct update starts its next match.
   */
  get startedAt(): number | undefined {
    return this.readySince === undefined
      ? parseTime(this.#time(MATCH_START_ANNOTATION) ?? this.#lastAllocated)
      : undefined;
  }

  /** When the server became Ready, if that was stored and it has not been allocated since. */
  get readySince(): number | undefined {
    return parseTime(this.#time(READY_SINCE_ANNOTATION));
  }

  /** The time of the last allocation before the server was last Ready, if it has been Ready after a match. */
  get readyAfter(): number | undefined {
    return parseTime(this.#annotations[READY_SINCE_ANNOTATION]?.split("/")[1]);
  }

  /** True if the server is between matches, or failed there before it was Ready. Not every SDK server marks the latter. */
  get wasLeft(): boolean {
    const mark = this.#annotations[LEFT_MATCH_ANNOTATION];
    return isBetweenMatches(this.#server) || (mark !== undefined && mark === this.#lastAllocated);
  }

  /** The claim timeout that is running, if any. */
  get pendingClaim(): PendingClaim | undefined {
    const window = this.#annotations[CLAIM_WINDOW_ANNOTATION];
    if (!window || !this.#isUnconfirmed) return undefined;
    const [start = "", end = "", latest] = window.split("/");
    const deadline = Date.parse(end);
    if (start !== this.#lastAllocated || Number.isNaN(deadline)) return undefined;
    return {
      window,
      start: Date.parse(start),
      deadline,
      latest: parseTime(latest) ?? deadline + MAX_CLAIM_EXTENSION_MS,
    };
  }

  /**
   * True if the caller left without its response. False once the match is confirmed, because the game may have found
   * its players by other means.
   */
  get isAbandoned(): boolean {
    return this.#server.metadata.labels?.[ABANDONED_LABEL] !== undefined && this.#isUnconfirmed;
  }

  get needsConfirmation(): boolean {
    return this.pendingClaim !== undefined || this.isAbandoned;
  }

  /** Its `loadSeconds`, unless the limit was cancelled. It remains after the game has loaded. */
  get loadLimit(): LoadLimit | undefined {
    const [matchUid, stamp, seconds] = this.#annotations[LOAD_ANNOTATION]?.split(",") ?? [];
    if (!matchUid || matchUid !== this.uid || stamp !== this.#lastAllocated) return undefined;
    return Number(seconds) > 0 ? { matchUid, seconds: Number(seconds) } : undefined;
  }

  /**
   * True while the game is expected to report its load. One that an allocation starts always reports it. Any other is
   * known to do so only if a request waits for it.
   */
  get isLoading(): boolean {
    if (!isInMatch(this.#server) || hasLoadedOnce(this.#annotations)) return false;
    return this.#server.spec.launch?.when === "Allocated" || this.loadLimit !== undefined;
  }

  /** The limit of a match that is still loading, and whose address no caller has. */
  get pendingLoad(): LoadLimit | undefined {
    return this.isLoading ? this.loadLimit : undefined;
  }

  /** The held seats, including those of players who are confirmed from an earlier visit. */
  get holds(): readonly SeatHold[] {
    return allHolds(this.#server);
  }

  get #lastAllocated(): string | undefined {
    return this.#annotations[LAST_ALLOCATED_ANNOTATION];
  }

  get #isUnconfirmed(): boolean {
    return isInMatch(this.#server) && this.#annotations[CLAIMED_ANNOTATION] === undefined;
  }

  /** The time in a `TIME/LAST_ALLOCATED` value that is still current. */
  #time(key: string): string | undefined {
    const [time, stamp] = this.#annotations[key]?.split("/") ?? [];
    return stamp === (this.#lastAllocated ?? "") ? time : undefined;
  }
}

/** Whether the server is Allocated, and not being deleted. */
export const isInMatch = ({ metadata, status }: GameServer): boolean =>
  status?.state === "Allocated" && !metadata.deletionTimestamp;

export const isBetweenMatches = ({ status }: GameServer): boolean =>
  status?.state === "Ready" || status?.state === "RequestReady" || status?.state === "Reserved";

/** Whether the match of `allocated` goes on in `current`, a later read of its name. A stored result can lack the match UID. */
export function isSameMatch(allocated: GameServer, current: GameServer | undefined): current is GameServer {
  if (!current || current.metadata.uid !== allocated.metadata.uid || !isInMatch(current)) return false;
  const { uid } = readMatch(allocated);
  return uid === undefined || uid === readMatch(current).uid;
}

/** Whether the game says that its match is loaded. Takes the annotations of a server or of a response. */
export const isLoaded = (annotations: Entries | undefined): boolean => annotations?.[LOADED_ANNOTATION] === "true";

export const hasLoadedOnce = (annotations: Entries | undefined): boolean =>
  isLoaded(annotations) || annotations?.[WAS_LOADED_ANNOTATION] !== undefined;

/** True if a request with `loadSeconds` can wait for the match's load. Takes the annotations of a server or of a response. */
export function beganWithLoad(annotations: Entries | undefined): boolean {
  const uid = annotations?.[MATCH_UID_ANNOTATION];
  return Boolean(uid) && uid === annotations?.[LOAD_ANNOTATION]?.split(",")[0];
}
