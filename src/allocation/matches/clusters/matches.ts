import { shown } from "#api/meta/quote.ts";
import type {
  AbandonLoadResponse,
  CheckMatchesRequest,
  CheckMatchesResponse,
  ConfirmMatchResponse,
  EndMatchResponse,
  ListMatchesRequest,
  ListMatchesResponse,
  MarkMatchResponse,
  Match,
  MatchRequest,
  ResolveMatchResponse,
} from "#proto/gen/stadion/matches/v1/matches_pb.ts";
import { isExact } from "#rules/match/decide-match.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Refusal } from "../../failure.ts";
import { mergePages, resolution } from "../messages.ts";
import {
  ambiguous,
  checkOneFleet,
  DEFAULT_PAGE_SIZE,
  describeMatch,
  type Handlers,
  type Input,
  type MatchCall,
  type Method,
  notFound,
  refusal,
  type ServeMatches,
} from "../service.ts";
import { askPlaces, type Failed, type Replies, replyOf, type Send } from "./ask.ts";
import { decideLeaked, decideRank, isById } from "./decide-replies.ts";
import {
  decideConfirm,
  decideConfirmDoubts,
  decideEnd,
  decideEndDoubts,
  endIn,
  isFinalEnd,
  isOutage,
  type Verdict,
} from "./decide-verdicts.ts";
import { EarlyConfirmation } from "./early-confirmation.ts";
import { checkClusters } from "./ends.ts";
import { MatchFinder } from "./find.ts";
import type { FindPlaces, Place } from "./places.ts";

/** How the calls of one confirmation reach the places. */
interface Confirming {
  /** The place of each current server, by the server's name. */
  readonly homes: Map<string, Place>;
  readonly send?: Send<"confirmMatch"> & Send<"resolveMatch">;
}

/** Returns the verdict's reply, or throws its error. */
function respond<Reply>(verdict: Verdict<Reply, Failed>, request: MatchRequest): Reply {
  if (verdict.type === "fail") throw verdict.error?.error ?? notFound(request);
  const { reply, unreachable } = verdict;
  return unreachable ? { ...reply, unreachable: unreachable.map(({ place }) => place.cluster) } : reply;
}

function partlyEnded(request: MatchRequest, { gameServerName }: EndMatchResponse, outages: readonly Failed[]): Refusal {
  const clusters = outages.map(({ place }) => place.cluster);
  const message =
    `${describeMatch(request)} has ended on game server ${gameServerName}, but may still run in cluster ` +
    `${clusters.map(shown).join(" or ")}, which could not be asked: repeat the call, or name the match's server or region`;
  return refusal("ServiceUnavailable", "UNAVAILABLE", message, { ended: gameServerName, unreachable: clusters.join() });
}

/**
 * Serves the match service for all clusters: it sends each call to every `Place` of the namespace, and combines the replies.
 * It keeps nothing between calls. A call that rejects may have taken effect in some places, and is safe to repeat.
 */
export class AcrossClusters implements Handlers {
  readonly #local: ServeMatches;
  readonly #placesOf: FindPlaces;
  readonly #finder: MatchFinder;
  readonly #clock: Clock;

  constructor(local: ServeMatches, placesOf: FindPlaces, clock: Clock) {
    this.#local = local;
    this.#placesOf = placesOf;
    this.#finder = new MatchFinder(local, placesOf, clock);
    this.#clock = clock;
  }

  getMatch(request: MatchRequest, call: MatchCall): Promise<Match> {
    return this.#finder.find(request, call);
  }

  /** Merges one page from each cluster into one page. Clusters that fail are listed in `unreachable`. */
  async listMatches(request: ListMatchesRequest, call: MatchCall): Promise<ListMatchesResponse> {
    const places = await this.#placesOf(request, call);
    const question = { method: "listMatches", request, cacheOnly: true } as const;
    const { values, errors } = await askPlaces(places, question, call, this.#clock);
    if (values.length === 0) throw errors[0]?.error;
    const pages = values.map(({ place, value }) => ({ ...value, region: place.region }));
    const page = mergePages(pages, request.pageSize || DEFAULT_PAGE_SIZE);
    return { ...page, unreachable: errors.map(({ place }) => place.cluster) };
  }

  checkMatches(request: CheckMatchesRequest, call: MatchCall): Promise<CheckMatchesResponse> {
    return checkClusters(this.#placesOf, request, call);
  }

  /**
   * Confirms the match wherever it runs. Once one cluster has done so, another's outage fails the call only if it has
   * the current server.
   */
  async confirmMatch(request: MatchRequest, call: MatchCall): Promise<ConfirmMatchResponse> {
    const places = await this.#finder.placesOfMatch(request, call);
    const { homes, send }: Confirming =
      isById(request) && (places.length > 1 || request.generation > 0)
        ? await this.#withGeneration(places, request, call)
        : { homes: new Map() };
    const isFound = ({ gameServerName }: ConfirmMatchResponse): boolean => {
      homes.delete(gameServerName);
      return homes.size === 0;
    };
    const { values, errors } = await askPlaces<"confirmMatch">(
      places,
      { method: "confirmMatch", request, send, isFound },
      call,
      this.#clock,
    );
    const answers = { request, replies: values.map(({ value }) => value), errors };
    const atHome = errors.filter(({ place }) => [...homes.values()].includes(place));
    const doubts = decideConfirmDoubts(answers, atHome);
    const blocker = await this.#finder.blockingFailure(doubts, { type: "nothing" }, request, call, send);
    return respond(decideConfirm(answers, blocker), request);
  }

  /** Ends the match wherever it runs. A call by ID ends what it reaches, and then fails if a cluster could not be asked. */
  async endMatch(request: MatchRequest, call: MatchCall): Promise<EndMatchResponse> {
    const places = await this.#finder.placesOfMatch(request, call);
    const narrowed = places.length > 1 ? await this.#narrow(places, request, call) : request;
    const isFound = (reply: EndMatchResponse): boolean => isFinalEnd(reply, request);
    const question = { method: "endMatch", request: narrowed, isFound } as const;
    const { values, errors } = await askPlaces(places, question, call, this.#clock);
    const answers = { request, replies: values.map(({ value }) => value), errors };
    const { doubts, known } = decideEndDoubts(answers);
    const blocker = await this.#finder.blockingFailure(doubts, known, narrowed, call);
    const end = endIn(answers.replies);
    if (end && blocker && isOutage(blocker)) throw partlyEnded(request, end, errors.filter(isOutage));
    return respond(decideEnd(answers, blocker), request);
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
    const question = { method: "markMatch", request, isFound: () => true } as const;
    const { values, errors } = await askPlaces(await this.#placesOf(request, call), question, call, this.#clock);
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
    return askPlaces(places, { method: "resolveMatch", request, cacheOnly: true, isFound }, brief, this.#clock);
  }

  /** Finds the current server, so that each request can carry its generation and nonce. */
  async #withGeneration(places: readonly Place[], request: MatchRequest, call: MatchCall): Promise<Confirming> {
    // A request that names its server marks no other as replaced.
    const early = new EarlyConfirmation(this.#clock, request.generation, ({ gameServerName, matchUid }, place) => {
      const named = { ...request, gameServerName, matchUid };
      return askPlaces([place], { method: "confirmMatch", request: named, isFound: () => true }, call, this.#clock);
    });
    const replies = await this.#resolve(places, request, call, early);
    early.stop();
    const servers = replies.values.flatMap(({ value }) => value.servers);
    const running = servers.filter(({ state }) => state === "Running");
    const isOneMatch = new Set(running.map(({ fleet }) => fleet)).size <= 1;
    const current = decideRank(request, decideLeaked(resolution(running), servers));
    const homes = new Map<string, Place>();
    for (const place of places) {
      const reply = replyOf(replies, place);
      if (reply?.state === "Running" && reply.generation >= current.generation) homes.set(reply.gameServerName, place);
    }
    // A cluster that has not named its servers may not know generations. One that has just recovered may have a leaked server.
    const respondsLate = async (place: Place, own: MatchCall): Promise<boolean> =>
      Boolean(request.fleet && current.generation) && (await this.#resolve([place], request, own)).values.length > 0;
    const send = async <M extends Method>(place: Place, method: M, sent: Input<M>, own: MatchCall) => {
      const isRanked = isOneMatch && (replyOf(replies, place) || (await respondsLate(place, own)));
      const { generation, nonce } = isRanked ? current : { generation: 0, nonce: "" };
      return place.serve(method, { ...sent, generation, nonce }, own);
    };
    return { homes, send };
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
   * Adds the fleet or match UID to a request that could mean several matches, and rejects if more than one is found. Ended matches
   * count, so that a repeated call does not end the next one.
   */
  async #narrow(places: readonly Place[], request: MatchRequest, call: MatchCall): Promise<MatchRequest> {
    if (isExact(request) || (request.matchId && request.fleet)) return request;
    const { values, errors } = await askPlaces(places, { method: "getMatch", request }, call, this.#clock);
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
}
