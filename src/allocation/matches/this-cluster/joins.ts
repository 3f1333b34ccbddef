/** Serves `JoinMatch` in this cluster: it finds the match, waits for its load, and has the engine hold the seats. */
import { DEFAULT_HOLD_SECONDS, DEFAULT_SEAT_LIST } from "#api/allocation/limits.ts";
import type { JoinMatchRequest, Match, MatchRequest } from "#proto/gen/stadion/matches/v1/matches_pb.ts";
import { LOADING, MATCH_HAS_ENDED } from "#rules/allocation/join-match.ts";
import { type Found, isExact, markIn, namesOf, type RunningMatch } from "#rules/match/decide-match.ts";
import { isReplacedBy } from "#rules/match/marks.ts";
import { readMatch } from "#rules/match/read.ts";
import type { Clock } from "#runtime/clock.ts";
import { queueDeadline } from "../../admit/job.ts";
import type { JoinServer } from "../../engine.ts";
import { retryDelayMs } from "../../write/guarded-write.ts";
import { joinFailure, refusedBy } from "../join-errors.ts";
import { runningMessage } from "../messages.ts";
import { describeMatch, LOAD_WAIT_MS, type MatchCall, nameIn, refusal } from "../service.ts";
import type { MatchIndex } from "./match-index.ts";

/** How often a match is read while the engine's cache lacks its server: for about a second. */
const MAX_MISSES = 8;
/** How long an allocation whose server has failed to load may take to find the next one. */
const NEXT_SERVER_MS = 2000;
const POLL_MS = 50;

/** The match service's ways to find a match. */
export interface Lookups {
  cached(request: MatchRequest): Found;
  /** Asks the API server. */
  read(request: MatchRequest, call: MatchCall): Promise<Found>;
  /** The match's current server, or else its latest end. Throws `Refusal` if there is neither. */
  best(request: MatchRequest, found: Found): Match;
}

/**
 * Joins one match, and never another one on the same server. It keeps nothing between calls.
 * A join holds all of its seats or none. If its write may have been applied, it rejects with `OUTCOME_UNKNOWN`.
 */
export class LocalJoins {
  readonly #index: MatchIndex;
  readonly #lookups: Lookups;
  readonly #joinServer: JoinServer;
  readonly #clock: Clock;

  constructor(index: MatchIndex, lookups: Lookups, joinServer: JoinServer, clock: Clock) {
    this.#index = index;
    this.#lookups = lookups;
    this.#joinServer = joinServer;
    this.#clock = clock;
  }

  /**
   * A join that succeeds reads only the cache. A refusal is checked with the API server first, because the cache may not show
   * the match yet, or the seats that an earlier attempt has held.
   */
  async join(request: JoinMatchRequest, call: MatchCall): Promise<Match> {
    const name = nameIn(request);
    const { players, matchId } = request;
    const party = {
      players,
      list: request.list || DEFAULT_SEAT_LIST,
      holdSeconds: request.holdSeconds || DEFAULT_HOLD_SECONDS,
    };
    for (let isFresh = false, misses = 0; ; isFresh = true) {
      const found = isFresh ? await this.#lookups.read(name, call) : this.#lookups.cached(name);
      // An ID can start again, but a matchUid cannot.
      const isFinal = isFresh || (found.ended.length > 0 && name.matchUid !== "");
      const match = this.#current(name, found, isFinal);
      if (!match) continue;
      const { server, names } = match;
      const outcome = await this.#joinServer({ ...party, server, matchId, matchUid: names.matchUids[0] ?? "" }, call);
      if (outcome.type === "allocated") {
        const { gameServer } = outcome.response;
        const joined = runningMessage({ names: namesOf(gameServer), server: gameServer }, true, matchId);
        return Object.assign(joined, { matchId: matchId || joined.matchId });
      }
      const { state, info } = outcome.failure;
      if (outcome.type === "unknown" || state !== "UnAllocated") throw joinFailure(outcome);
      if (info.metadata?.state === LOADING) {
        if (!(await this.#awaitLoad(match, name, call))) throw refusedBy(name, info);
      } else if (isFresh && info !== MATCH_HAS_ENDED) throw refusedBy(name, info);
      else if (isFresh) await this.#awaitCache(name, ++misses, call);
    }
  }

  /** The match's current server. Without one, it throws `Refusal` if `isFinal`. */
  #current(name: MatchRequest, found: Found, isFinal: boolean): RunningMatch | undefined {
    if (found.running.length === 0 && !isFinal) return undefined;
    const { state, endReason, gameServerName } = this.#lookups.best(name, found);
    const match = found.running.find(({ names }) => names.gameServerName === gameServerName);
    if (state !== "Ended" && match && !this.#hasSuccessor(match, name)) return match;
    if (!isFinal) return undefined;
    throw refusal("Gone", "SERVER_ENDED", `${describeMatch(name)} has ended: ${endReason || "Replaced"}`);
  }

  /**
   * Whether this cluster runs a replacement of the named server. The write that marks a server as replaced can fail.
   * A server that was itself replaced can have a higher generation than its replacement, after loads that timed out.
   */
  #hasSuccessor({ names }: RunningMatch, name: MatchRequest): boolean {
    const { matchId } = name;
    if (!matchId || !isExact(name)) return false;
    const { generation } = markIn(names, matchId);
    return this.#index
      .running({ ...name, fleet: names.fleet, gameServerName: "", matchUid: "" })
      .map((other) => markIn(other.names, matchId))
      .some((mark) => !mark.replaced && isReplacedBy(generation, mark.generation));
  }

  /** Waits until the load has ended in any way, or for `LOAD_WAIT_MS`. Resolves with false if no time is left for a write. */
  async #awaitLoad({ names }: RunningMatch, name: MatchRequest, call: MatchCall): Promise<boolean> {
    const query = { ...names, matchId: "", matchUid: names.matchUids[0] ?? "" };
    const isOver = (): boolean => {
      const [running] = this.#index.running(query);
      return running ? !readMatch(running.server).pendingLoad : this.#index.ended(query).length > 0;
    };
    const limit = queueDeadline(call);
    await this.#index.until(query, isOver, limit.atMost(LOAD_WAIT_MS), call.signal);
    const next = limit.atMost(isExact(name) ? 0 : NEXT_SERVER_MS);
    while (!next.hasPassed && this.#index.running(name).length === 0) await this.#clock.sleep(POLL_MS, call.signal);
    call.signal.throwIfAborted();
    return !limit.hasPassed;
  }

  /** The API server has a match that the engine lacks. Either it has just ended, or the cache is behind. */
  async #awaitCache(name: MatchRequest, misses: number, call: MatchCall): Promise<void> {
    if (misses >= MAX_MISSES)
      throw refusal(
        "ServiceUnavailable",
        "UNAVAILABLE",
        `this replica's cache does not show ${describeMatch(name)} yet`,
      );
    await this.#clock.sleep(retryDelayMs(misses), call.signal);
  }
}
