import { create } from "@bufbuild/protobuf";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { MAX_MATCH_ID_LENGTH } from "#api/allocation/limits.ts";
import { deepEqual } from "#api/meta/equality.ts";
import { isNewerVersion } from "#api/meta/object-order.ts";
import { isForbidden, isNotFound } from "#api/meta/status.ts";
import type { Informer } from "#kube/runtime/informer.ts";
import {
  type CheckMatchesRequest,
  type CheckMatchesResponse,
  CheckMatchesResponseSchema,
  type Match,
  type MatchRequest,
} from "#proto/gen/stadion/matches/v1/matches_pb.ts";
import { hasEnded } from "#rules/endings/classify.ts";
import { outcomeOf } from "#rules/endings/match-outcome.ts";
import { type Check, decideCheck, isMatchUid } from "#rules/match/decide-check.ts";
import { type EndedMatch, isFinal, type Query } from "#rules/match/decide-match.ts";
import { decideStop, UNKNOWN_STOP } from "#rules/match/decide-stop.ts";
import { serverUidOf } from "#rules/match/describe.ts";
import { endInRecord } from "#rules/match/end-cause.ts";
import type { Clock } from "#runtime/clock.ts";
import { endedMessage } from "../messages.ts";
import { type MatchCall, refusal, unavailable } from "../service.ts";
import type { FreshReads } from "./fresh-reads.ts";
import type { GameExits } from "./game-exits.ts";
import type { HistoryReader } from "./history-reader.ts";
import type { MatchIndex } from "./match-index.ts";

/** How long a call waits for the cache to reach a version that the API server has shown. */
const CACHE_WAIT_MS = 250;

export type ServerCache = Pick<Informer<GameServer>, "lister" | "isStale">;

/** Decides what may be concluded in this cluster about the end of a match that is named by its server and UID. */
export class LocalEnds {
  readonly #index: MatchIndex;
  readonly #servers: ServerCache;
  readonly #exits: GameExits;
  readonly #history: HistoryReader;
  readonly #clock: Clock;

  constructor(index: MatchIndex, servers: ServerCache, exits: GameExits, history: HistoryReader, clock: Clock) {
    this.#history = history;
    this.#exits = exits;
    this.#index = index;
    this.#servers = servers;
    this.#clock = clock;
  }

  /** Reads only the cache. Throws `Refusal` while that is stale. */
  check({ namespace, matches }: CheckMatchesRequest, call: MatchCall): CheckMatchesResponse {
    this.#throwIfStale(call);
    const response = create(CheckMatchesResponseSchema);
    for (const matchUid of Object.keys(matches)) {
      const gameServerName = matches[matchUid] as string;
      const check = this.#check({ namespace, gameServerName, matchUid, fleet: "", matchId: "", world: "" });
      if (check === "missing") response.missing.push(matchUid);
      else if (check !== "open") {
        const match = this.message(check);
        // A few long IDs would make the whole response too large. The caller has its own copy.
        const matchId = match.matchId.length > MAX_MATCH_ID_LENGTH ? "" : match.matchId;
        response.ended.push(Object.assign(match, { matchUid, matchId }));
      }
    }
    return response;
  }

  /** The message for an end. It has an outcome and a stop only once the outcome can no longer change. */
  message(ended: EndedMatch): Match {
    const now = this.#clock.now();
    const isSettled = ended.holdMs === 0 || (!this.#servers.isStale && isFinal(ended, now));
    if (!isSettled) return endedMessage(ended);
    const { names, cause, stop } = ended;
    // An end that the cache shows, but the index has forgotten, is long past.
    const cached = this.#servers.lister.get(`${names.namespace}/${names.gameServerName}`);
    const seenAt = ended.seenAt ?? (cached && hasEnded(cached) ? -Infinity : now);
    const [outcome, exit] = [outcomeOf(cause), this.#exits.of(serverUidOf(names.matchUids[0] ?? ""))];
    // A copy of a message costs more than the rest of its check.
    return Object.assign(
      endedMessage(ended),
      { outcome },
      decideStop({ outcome, reason: ended.reason, stop, exit, elapsedMs: now - seenAt }),
    );
  }

  /** Adds what the history or its server's record says to an end whose outcome is unknown, or whose exit may have been missed. */
  async explained(ended: EndedMatch, request: MatchRequest, reads: FreshReads, call: MatchCall): Promise<EndedMatch> {
    const { outcome, stopResult, stopExitCode } = this.message(ended);
    const lacksExit = stopResult === "Unknown" && !stopExitCode && !this.#exits.isComplete;
    if (outcome !== "Unknown" && !lacksExit) return ended;
    const query = { ...request, gameServerName: ended.names.gameServerName };
    try {
      const recorded = await this.#recorded(query, reads, call);
      if (!recorded) return ended;
      const completed = { ...ended, stop: recorded.stop, endedAt: ended.endedAt ?? recorded.endedAt };
      if (outcome !== "Unknown") return completed;
      return { ...completed, cause: recorded.cause, ...(ended.reason === "Unknown" && { reason: recorded.reason }) };
    } catch {
      // The end is certain, but a later call may find its outcome.
      return outcome === "Unknown" ? { ...ended, holdMs: Infinity } : ended;
    }
  }

  /**
   * Finds the end of a match that neither the cache nor the API server has. `server` is what the API server has under its
   * name. Resolves with undefined if nothing is known, and rejects if the match may still be running.
   */
  async forgotten(
    request: MatchRequest,
    server: GameServer | undefined,
    reads: FreshReads,
    call: MatchCall,
  ): Promise<EndedMatch | undefined> {
    if (!request.gameServerName || !isMatchUid(request.matchUid)) return undefined;
    // After an etcd restore, the API server lacks running matches. The cache learns of the restore when it lists again.
    this.#throwIfStale(call);
    const isAlive = server?.metadata.uid === serverUidOf(request.matchUid) && !hasEnded(server);
    if (!isAlive) return this.#recorded(request, reads, call).catch(unavailable);
    const query = { ...request, fleet: "", matchId: "", world: "" };
    const cached = () => this.#servers.lister.get(`${request.namespace}/${request.gameServerName}`);
    const hasCaughtUp = (): boolean => Boolean(cached()) && !isNewerVersion(server, cached() as GameServer);
    await this.#index.until(query, hasCaughtUp, call.deadline.minus(CACHE_WAIT_MS).atMost(CACHE_WAIT_MS), call.signal);
    if (!hasCaughtUp()) throw refusal("ServiceUnavailable", "UNAVAILABLE", "this replica's cache is behind");
    // The request has a name that the match does not answer to.
    if (this.#index.running(query).length > 0 || this.#index.ended(query).length > 0)
      return this.#index.ended(request)[0];
    const check = this.#check(query);
    if (check === "open" && cached()?.status?.state === "RequestReady")
      throw refusal("ServiceUnavailable", "UNAVAILABLE", "the match's server is changing its state");
    return typeof check === "string" || (request.fleet && request.fleet !== check.names.fleet) ? undefined : check;
  }

  #check(query: Query): Check {
    const key = `${query.namespace}/${query.gameServerName}`;
    if (this.#index.isRunning(key, query.matchUid)) return "open";
    const [ended] = this.#index.ended(query);
    return decideCheck({
      matchUid: query.matchUid,
      server: this.#servers.lister.get(key),
      ended,
      now: this.#clock.now(),
    });
  }

  async #recorded(query: Query, reads: FreshReads, { signal }: MatchCall): Promise<EndedMatch | undefined> {
    const stored = await this.#history.find(query);
    const isComplete = stored && outcomeOf(stored.cause) !== "Unknown" && !deepEqual(stored.stop, UNKNOWN_STOP);
    if (isComplete) return stored;
    const record = await reads.record(query, signal).catch((error: unknown) => {
      // Agones' roles may not read records, and their CRD may be missing.
      if (!isForbidden(error) && !isNotFound(error)) throw error;
    });
    const recorded = record && endInRecord(record.spec, query);
    return recorded && (!stored || outcomeOf(recorded.cause) !== "Unknown") ? recorded : stored;
  }

  #throwIfStale(call: MatchCall): void {
    if (!this.#servers.isStale) return;
    call.closeConnection?.();
    throw refusal("ServiceUnavailable", "UNAVAILABLE", "this replica's watch of game servers is failing");
  }
}
