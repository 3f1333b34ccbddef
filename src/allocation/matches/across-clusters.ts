import { create } from "@bufbuild/protobuf";
import { order } from "#api/meta/object-order.ts";
import { shown } from "#api/meta/quote.ts";
import {
  type AbandonLoadResponse,
  type CheckMatchesRequest,
  type CheckMatchesResponse,
  type ConfirmMatchResponse,
  type EndMatchResponse,
  ForwardedSchema,
  type ListMatchesRequest,
  type ListMatchesResponse,
  ListMatchesResponseSchema,
  type MarkMatchResponse,
  type Match,
  type MatchRequest,
  type ResolveMatchResponse,
} from "#proto/gen/stadion/matches/v1/matches_pb.ts";
import { isExact, positionOf } from "#rules/match/decide-match.ts";
import type { Clock } from "#runtime/clock.ts";
import { TIMED_OUT } from "#runtime/deadline.ts";
import { checkClusters } from "./check-clusters.ts";
import { type FindPlaces, isLocal, type Place, Unsupported } from "./clusters.ts";
import { EarlyConfirmation } from "./early-confirmation.ts";
import { bestOf, fillPage, resolution } from "./match-message.ts";
import {
  ambiguous,
  checkOneFleet,
  DEFAULT_PAGE_SIZE,
  type Handlers,
  type Input,
  type MatchCall,
  type Method,
  notFound,
  type Output,
  reasonOf,
  refusal,
  type ServeMatches,
} from "./service.ts";

/**
 * How long to wait for the other clusters once one has found the match. It is longer for an ID, because that cluster
 * may have only a leaked server.
 */
const GRACE_MS = { id: 2000, world: 500 };
/** How long a cluster has for a read from its cache. */
const CACHED_MS = 2000;
/** How long a cluster that is down has for a read. It may only be slow, and a confirmation that is given up ends a match. */
const DOWN_MS = 500;

interface Failed {
  readonly place: Place;
  readonly error: unknown;
  readonly isSilent?: boolean;
}

interface Replies<T> {
  readonly values: readonly { readonly place: Place; readonly value: T }[];
  /** The places that failed or have not replied. `MATCH_NOT_FOUND` is not a failure. */
  readonly errors: readonly Failed[];
}

const isRunning = ({ state }: Match): boolean => state !== "Ended";
/** Whether a request has a match ID, but no server or match UID. Several clusters can then have a server for it. */
const isById = (request: MatchRequest): boolean => Boolean(request.matchId) && !isExact(request);
const isOutage = ({ error }: Failed): boolean => ["UNAVAILABLE", "OVERLOADED"].includes(reasonOf(error) ?? "");
const isShared = ({ error }: Failed): boolean => reasonOf(error) === "SERVER_SHARED";
const unreachableIn = (errors: readonly Failed[]): string[] =>
  errors.filter(isOutage).map(({ place }) => place.cluster);
/** Whether the match is over everywhere. After any other end, such as a crash, it may go on in another cluster. */
const isOver = ({ result, endReason }: EndMatchResponse): boolean =>
  result === "Ended" || ["MatchEnded", "Completed"].includes(endReason);

/** Serves the match service for all clusters: it sends each call to every `Place` of the namespace, and combines the replies. */
export class AcrossClusters implements Handlers {
  readonly #local: ServeMatches;
  readonly #placesOf: FindPlaces;
  readonly #clock: Clock;

  constructor(local: ServeMatches, placesOf: FindPlaces, clock: Clock) {
    this.#local = local;
    this.#placesOf = placesOf;
    this.#clock = clock;
  }

  /** Returns the match on its current server. Rejects if a cluster that failed could change the result. */
  async getMatch(request: MatchRequest, call: MatchCall): Promise<Match> {
    const { values, errors } = await this.#find(await this.#placesOfMatch(request, call), request, call);
    const matches = values.map(({ value }) => value);
    const running = matches.filter(isRunning);
    checkOneFleet(request, running);
    // Worlds with one name are unrelated, and an allocation without a region would join this cluster's.
    const own = values.find(({ place, value }) => !request.matchId && isLocal(place) && isRunning(value));
    const match = own?.value ?? bestOf(matches);
    const invalid = errors.find(({ error }) => reasonOf(error) === "INVALID_REQUEST");
    // A match that has ended may have been replaced in a cluster that did not respond.
    const isFinal = match && (isRunning(match) || isExact(request));
    const unsure = errors.filter(({ error }) => !isFinal || reasonOf(error) === "BAD_POLICY");
    const failure =
      invalid ?? (await this.#blockingFailure(unsure, request, call, isFinal ? match.generation : undefined));
    if (match && !failure) return match;
    throw (failure ?? errors[0])?.error ?? notFound(request);
  }

  /** Merges one page from each cluster into one page. Clusters that fail are listed in `unreachable`. */
  async listMatches(request: ListMatchesRequest, call: MatchCall): Promise<ListMatchesResponse> {
    const places = await this.#placesOf(request, call);
    const { values, errors } = await this.#ask(places, "listMatches", request, call, () => false, true);
    if (values.length === 0) throw errors[0]?.error;
    // Stop at the lowest next-page token, so that no cluster's matches are skipped.
    const [end] = values.flatMap(({ value }) => value.nextPageToken || []).sort(order);
    // A policy may lead back to this cluster.
    const byPosition = new Map<string, Match>();
    for (const { place, value } of values)
      for (const match of value.matches) {
        const position = positionOf(match.gameServerName, match.matchUid);
        if ((!end || position <= end) && !byPosition.get(position)?.region)
          byPosition.set(position, { ...match, region: place.region });
      }
    const sorted = [...byPosition].sort(([a], [b]) => order(a, b));
    const { page, hasMore } = fillPage(
      sorted.map(([, match]) => match),
      request.pageSize || DEFAULT_PAGE_SIZE,
    );
    return create(ListMatchesResponseSchema, {
      matches: page,
      nextPageToken: hasMore ? sorted[page.length - 1]?.[0] : end,
      unreachable: errors.map(({ place }) => place.cluster),
    });
  }

  checkMatches(request: CheckMatchesRequest, call: MatchCall): Promise<CheckMatchesResponse> {
    return checkClusters(this.#placesOf, request, call);
  }

  /**
   * Confirms the match wherever it runs. Once one cluster has done so, another's outage fails the call only if it has
   * the current server.
   */
  async confirmMatch(request: MatchRequest, call: MatchCall): Promise<ConfirmMatchResponse> {
    const found = await this.#placesOfMatch(request, call);
    const { places, homes } =
      isById(request) && (found.length > 1 || request.generation > 0)
        ? await this.#withGeneration(found, request, call)
        : { places: found, homes: new Map<string, Place>() };
    const { values, errors } = await this.#ask(places, "confirmMatch", request, call, ({ gameServerName }) => {
      homes.delete(gameServerName);
      return homes.size === 0;
    });
    const response = values[0]?.value;
    if (response && !isById(request)) return response;
    const ended = errors.filter(({ error }) => reasonOf(error) === "SERVER_ENDED");
    if (ended[0] && isExact(request)) throw ended[0].error;
    const isExcused = (each: Failed): boolean => isOutage(each) && ![...homes.values()].includes(each.place);
    const unsure = errors.filter((each) => !ended.includes(each) && !(response && isExcused(each)));
    const failure = await this.#blockingFailure(unsure, request, call);
    if (response && !failure) return { ...response, unreachable: unreachableIn(errors) };
    throw (failure ?? ended[0] ?? errors[0])?.error ?? notFound(request);
  }

  /**
   * Ends the match wherever it runs. Once it is over, or its server has refused, a cluster's failure counts only if that
   * cluster is known to run it.
   */
  async endMatch(request: MatchRequest, call: MatchCall): Promise<EndMatchResponse> {
    const places = await this.#placesOfMatch(request, call);
    const narrowed = places.length > 1 ? await this.#narrow(places, request, call) : request;
    const isFinal = (each: EndMatchResponse): boolean => (isById(request) ? isOver(each) : each.result === "Ended");
    const { values, errors } = await this.#ask(places, "endMatch", narrowed, call, isFinal);
    const replies = values.map(({ value }) => value).sort((a, b) => b.generation - a.generation);
    const withResult = (result: string) => replies.find((each) => each.result === result);
    const response = withResult("Ended") ?? withResult("AlreadyEnded");
    if (response && !isById(request)) return response;
    const shared = errors.find(isShared);
    if (shared) {
      const others = isById(request) ? await this.#withoutOutages(errors, narrowed, call) : [];
      throw (others.find(isOutage) ?? shared).error;
    }
    const failure =
      response && isOver(response)
        ? await this.#blockingFailure(await this.#withoutOutages(errors, narrowed, call), narrowed, call, "Over")
        : await this.#blockingFailure(errors, narrowed, call);
    if (response && !failure) return { ...response, unreachable: unreachableIn(errors) };
    if (errors[0] || !values[0]) throw (failure ?? errors[0])?.error;
    return values[0].value;
  }

  /** Removes outages from `errors`, except those of clusters whose cache says that they run the match. */
  async #withoutOutages(errors: readonly Failed[], request: MatchRequest, call: MatchCall): Promise<Failed[]> {
    const responsive = errors.filter((each) => isOutage(each) && !each.isSilent && each.place.lookups === "all");
    const replies = await Promise.all(responsive.map(({ place }) => this.#resolve([place], request, call)));
    const homes = responsive.filter((_, at) => replies[at]?.values[0]?.value.state === "Running");
    return errors.filter((each) => !isOutage(each) || homes.includes(each));
  }

  /** Lists the servers of a match ID in all clusters that respond, and names the current one. */
  async resolveMatch(request: MatchRequest, call: MatchCall): Promise<ResolveMatchResponse> {
    const { values } = await this.#resolve(await this.#placesOf(request, call), request, call);
    const servers = values.flatMap(({ value }) => value.servers);
    checkOneFleet(
      request,
      servers.filter(({ state }) => state === "Running"),
    );
    return resolution(servers);
  }

  /** Writes a mark on one server, in whichever cluster has it. */
  async markMatch(request: MatchRequest, call: MatchCall): Promise<MarkMatchResponse> {
    const { values, errors } = await this.#ask(
      await this.#placesOf(request, call),
      "markMatch",
      request,
      call,
      () => true,
    );
    if (values[0]) return values[0].value;
    throw errors[0]?.error ?? notFound(request);
  }

  /** Asks each place's cache for the servers of a match ID, within a third of the remaining time. */
  #resolve(
    places: readonly Place[],
    request: MatchRequest,
    call: MatchCall,
    early?: EarlyConfirmation,
  ): Promise<Replies<ResolveMatchResponse>> {
    const brief = { ...call, deadline: call.deadline.atMost(call.deadline.remainingMs / 3) };
    const isFound = (reply: ResolveMatchResponse, place: Place): boolean => {
      early?.add(reply, place);
      return reply.state === "Running";
    };
    return this.#ask(places, "resolveMatch", request, brief, isFound, true);
  }

  /**
   * Finds the current server, and wraps each place so that its requests carry that server's generation and nonce.
   * `homes` has the place of each current server, by the server's name.
   */
  async #withGeneration(
    places: readonly Place[],
    request: MatchRequest,
    call: MatchCall,
  ): Promise<{ places: Place[]; homes: Map<string, Place> }> {
    // A request that names its server marks no other as replaced.
    const early = new EarlyConfirmation(this.#clock, request.generation, ({ gameServerName, matchUid }, place) =>
      this.#ask([place], "confirmMatch", { ...request, gameServerName, matchUid }, call, () => true),
    );
    const { values } = await this.#resolve(places, request, call, early);
    early.stop();
    const running = values.flatMap(({ value }) => value.servers).filter(({ state }) => state === "Running");
    const isOneMatch = new Set(running.map(({ fleet }) => fleet)).size <= 1;
    const found = resolution(running);
    // Without a fleet, the caller's generation may be that of another fleet's match.
    const current = request.fleet && request.generation > found.generation ? request : found;
    const homes = new Map<string, Place>();
    const ranked = places.map((place) => {
      const reply = values.find((each) => each.place === place)?.value;
      // A cluster that has not named its servers may not know generations. One that has just recovered may have a leaked server.
      const respondsLate = async (own: MatchCall): Promise<boolean> =>
        Boolean(request.fleet && current.generation) && (await this.#resolve([place], request, own)).values.length > 0;
      const serve: ServeMatches = async (method, sent, own) => {
        const isRanked = isOneMatch && (reply || (await respondsLate(own)));
        const { generation, nonce } = isRanked ? current : { generation: 0, nonce: "" };
        return place.serve(method, { ...sent, generation, nonce }, own);
      };
      const told = { ...place, serve };
      if (reply?.state === "Running" && reply.generation >= current.generation) homes.set(reply.gameServerName, told);
      return told;
    });
    return { places: ranked, homes };
  }

  /**
   * Picks the failure that must fail the call: that of a cluster which may have the match. A cluster that refused
   * permission is asked whether it has it, which needs none.
   *
   * With `found`, the generation of a running server, such a cluster counts only if it has a higher one. Once the match is
   * `Over`, it counts only if it says that it runs the match.
   */
  async #blockingFailure(
    errors: readonly Failed[],
    request: MatchRequest,
    call: MatchCall,
    found?: number | "Over",
  ): Promise<Failed | undefined> {
    const failure = errors.find(({ error }) => reasonOf(error) !== "BAD_POLICY");
    const refusing = errors.filter(({ error }) => !(error instanceof Unsupported));
    if (failure || refusing.length === 0 || !isById(request)) return failure;
    const places = refusing.map(({ place }) => place);
    const { values } = await this.#ask(places, "resolveMatch", request, call, () => false, typeof found === "number");
    return refusing.find(({ place }) => {
      const reply = values.find((each) => each.place === place)?.value;
      if (found === "Over") return reply?.state === "Running";
      return found === undefined ? reply?.state !== "Ended" : (reply?.generation ?? 0) > found;
    });
  }

  /** Waits for a load in this cluster only, because its caller knows which cluster has the server. */
  awaitLoad(request: MatchRequest, call: MatchCall): Promise<Match> {
    return this.#local("awaitLoad", request, call);
  }

  locateMatch(request: MatchRequest, call: MatchCall): Promise<Match> {
    return this.#local("locateMatch", request, call);
  }

  abandonLoad(request: MatchRequest, call: MatchCall): Promise<AbandonLoadResponse> {
    return this.#local("abandonLoad", request, call);
  }

  /**
   * The places to ask about one match. An unknown region means this cluster if it has the named server: a result gets
   * its region from the cluster that forwarded it, and this one may have no policy for that.
   */
  async #placesOfMatch(request: MatchRequest, call: MatchCall): Promise<Place[]> {
    try {
      return await this.#placesOf(request, call);
    } catch (error) {
      if (reasonOf(error) !== "UNKNOWN_REGION" || !request.gameServerName || !request.matchUid) throw error;
      await this.#local("getMatch", request, call).catch((miss: unknown) =>
        Promise.reject(reasonOf(miss) === "MATCH_NOT_FOUND" ? error : miss),
      );
      return (await this.#placesOf({ ...request, region: "" }, call)).filter(isLocal);
    }
  }

  /**
   * Adds the fleet or match UID to a request that could mean several matches, and rejects if more than one is found. Ended matches
   * count, so that a repeated call does not end the next one.
   */
  async #narrow(places: readonly Place[], request: MatchRequest, call: MatchCall): Promise<MatchRequest> {
    if (isExact(request) || (request.matchId && request.fleet)) return request;
    const { values, errors } = await this.#ask(places, "getMatch", request, call, () => false);
    if (errors[0]) throw errors[0].error;
    const matches = values.map(({ value }) => value);
    checkOneFleet(request, matches);
    if (!request.matchId && new Set(matches.map(({ gameServerName, matchUid }) => gameServerName + matchUid)).size > 1)
      throw ambiguous(request, "region");
    return {
      ...request,
      ...(request.matchId ? { fleet: matches[0]?.fleet ?? "" } : { matchUid: matches[0]?.matchUid ?? "" }),
    };
  }

  /**
   * Looks for the match in every cache, and asks the API servers only if none has it running. All clusters but one
   * would otherwise read in vain.
   */
  async #find(places: readonly Place[], request: MatchRequest, call: MatchCall): Promise<Replies<Match>> {
    const ask = (cacheOnly: boolean) => this.#ask(places, "getMatch", request, call, isRunning, cacheOnly);
    const cached = places.length > 1 ? await ask(true) : undefined;
    const { values, errors } = cached?.values.some(({ value }) => isRunning(value)) ? cached : await ask(false);
    return { values: values.map(({ place, value }) => ({ place, value: { ...value, region: place.region } })), errors };
  }

  /**
   * Sends a call to all places at once, and collects their replies.
   *
   * After a reply for which `isFound` is true, or a shared server's refusal, the others get `GRACE_MS`, and unreachable
   * ones get no more time. Their calls continue, but they are reported as silent.
   */
  async #ask<M extends Method>(
    places: readonly Place[],
    method: M,
    request: Input<M>,
    call: MatchCall,
    isFound: (value: Output<M>, place: Place) => boolean,
    cacheOnly = false,
  ): Promise<Replies<Output<M>>> {
    const values: { place: Place; value: Output<M> }[] = [];
    const errors: Failed[] = [];
    const pending = new Set(places);
    const done = Promise.withResolvers<void>();
    const isOnlyOne = "matchUid" in request && isExact(request);
    const forwarded = create(ForwardedSchema, { caller: call.callerName, cacheOnly });
    const graceMs = "matchId" in request && request.matchId ? GRACE_MS.id : GRACE_MS.world;
    const isUnreachable = ({ lookups }: Place): boolean => lookups === "none" || (lookups === "cache" && !cacheOnly);
    let cancel: (() => void) | undefined;
    const askOne = async (place: Place): Promise<void> => {
      const deadline =
        places.length === 1 ? call.deadline : call.deadline.atMost(timeoutMsFor(place, method, cacheOnly, call));
      const sent = { ...request, namespace: place.namespace, region: "", forwarded };
      try {
        const value = await deadline.run(places.length === 1 ? call.signal : undefined, (signal) =>
          place.serve(method, sent, { ...call, deadline, signal }),
        );
        values.push({ place, value });
        if (isFound(value, place)) cancel ??= this.#clock.after(graceMs, done.resolve);
      } catch (error) {
        if (reasonOf(error) !== "MATCH_NOT_FOUND") errors.push(error === TIMED_OUT ? silent(place) : { place, error });
        if (isShared({ place, error })) cancel ??= this.#clock.after(graceMs, done.resolve);
      }
      pending.delete(place);
      if (pending.size === 0 || (cancel && (isOnlyOne || [...pending].every(isUnreachable)))) done.resolve();
    };
    for (const place of places) void askOne(place);
    await done.promise;
    cancel?.();
    return { values: [...values], errors: [...errors, ...[...pending].map(silent)] };
  }
}

/** How many milliseconds one of several places gets. It leaves time to respond with what the others have said. */
const timeoutMsFor = (
  { isDown, lookups }: Place,
  method: Method,
  cacheOnly: boolean,
  { deadline }: MatchCall,
): number =>
  Math.min(
    deadline.remainingMs * 0.8,
    (method === "listMatches" && isDown) || (method === "getMatch" && lookups !== "all") ? DOWN_MS : Infinity,
    cacheOnly ? CACHED_MS : Infinity,
  );

const silent = (place: Place): Failed => ({
  place,
  error: refusal("ServiceUnavailable", "UNAVAILABLE", `cluster ${shown(place.cluster)} did not respond in time`),
  isSilent: true,
});
