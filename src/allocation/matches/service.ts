/** The calls of `stadion.matches.v1.MatchService`, as this cluster, another one and all of them together serve them. */
import { create, type DescMessage, type MessageShape } from "@bufbuild/protobuf";
import type { Reason } from "#api/allocation/error-info.ts";
import type { Permission } from "#api/allocation/permissions.ts";
import { shown } from "#api/meta/quote.ts";
import type { StatusReason } from "#api/meta/status.ts";
import {
  type JoinMatchRequest,
  type Match,
  type MatchRequest,
  MatchRequestSchema,
  MatchService,
} from "#proto/gen/stadion/matches/v1/matches_pb.ts";
import { isExact } from "#rules/match/decide-match.ts";
import { TIMED_OUT } from "#runtime/deadline.ts";
import { messageOf } from "#runtime/describe-error.ts";
import type { Call } from "../call.ts";
import { Refusal, statusFailure } from "../failure.ts";

type Methods = typeof MatchService.method;
export type Method = keyof Methods;
export type Input<M extends Method> = MessageShape<Methods[M]["input"]>;
export type Output<M extends Method> = MessageShape<Methods[M]["output"]>;

export const outputOf = (method: Method): DescMessage => MatchService.method[method].output;

export interface MatchCall extends Call {
  /** Who is calling, such as `token:matchmaker`. */
  readonly callerName: string;
  /** Closes the caller's connection after its running calls, so that the next one can reach another replica. */
  readonly closeConnection?: (() => void) | undefined;
}

/** Makes one call of the match service. Rejects with an error that `failureOf` can describe. */
export type ServeMatches = <M extends Method>(method: M, request: Input<M>, call: MatchCall) => Promise<Output<M>>;

export type Handler<M extends Method> = (request: Input<M>, call: MatchCall) => Promise<Output<M>>;

/** A join is served apart from the other calls, because it needs the engine. See `withJoins`. */
export type Handlers = { readonly [M in Exclude<Method, "joinMatch">]: Handler<M> };

export const serving =
  (handlers: Handlers): ServeMatches =>
  (method, request, call) =>
    (handlers as { readonly [M in Method]: Handler<M> })[method](request, call);

/** Sends joins to `join`, and the other calls to `serve`. */
export const withJoins = (serve: ServeMatches, join: Handler<"joinMatch">): ServeMatches =>
  ((method, request, call) =>
    method === "joinMatch" ? join(request as Input<"joinMatch">, call) : serve(method, request, call)) as ServeMatches;

/** The longest that a call may take, even if its caller would wait longer. A join's wait for a load and its write are exempt. */
export const MAX_CALL_MS = 10_000;

/** Runs `step` with a signal that aborts at the call's deadline or after `MAX_CALL_MS`, and then rejects with `UNAVAILABLE`. */
export function withinLimit<T>(call: MatchCall, step: (limited: MatchCall) => Promise<T>): Promise<T> {
  const deadline = call.deadline.atMost(MAX_CALL_MS);
  return deadline
    .run(call.signal, (signal) => step({ ...call, deadline, signal }))
    .catch((error: unknown) => {
      throw error === TIMED_OUT
        ? refusal("ServiceUnavailable", "UNAVAILABLE", "the call did not finish in time")
        : error;
    });
}

/** The permission that each call needs. The other calls need only the right to allocate. */
export const NEEDED_PERMISSION: Readonly<Partial<Record<Method, Permission>>> = {
  getMatch: "read",
  listMatches: "read",
  checkMatches: "read",
  endMatch: "end",
};

export const DEFAULT_PAGE_SIZE = 100;
export const MAX_PAGE_SIZE = 500;
/** The most matches in one `checkMatches`. */
export const MAX_CHECKED = 500;
/** How long one `awaitLoad` waits. */
export const LOAD_WAIT_MS = 5000;

export const refusal = (
  status: StatusReason,
  reason: Reason,
  message: string,
  details: Readonly<Record<string, string>> = {},
): Refusal => new Refusal({ ...statusFailure(status, message), info: { reason, metadata: { message, ...details } } });

export const reasonOf = (error: unknown): Reason | undefined =>
  error instanceof Refusal ? error.failure.info.reason : undefined;

/** The fields of a join that name its match. */
export const nameIn = ({
  namespace,
  fleet,
  matchId,
  world,
  region,
  gameServerName,
  matchUid,
}: JoinMatchRequest): MatchRequest =>
  create(MatchRequestSchema, { namespace, fleet, matchId, world, region, gameServerName, matchUid });

export function describeMatch({ matchId, world, gameServerName, fleet }: MatchRequest): string {
  const name = matchId ? `the match ${shown(matchId)}` : world ? `the world ${shown(world)}` : "the match";
  return `${name}${fleet && ` of fleet ${fleet}`}${gameServerName && ` on game server ${gameServerName}`}`;
}

export const notFound = (request: MatchRequest): Refusal =>
  refusal(
    "NotFound",
    "MATCH_NOT_FOUND",
    `${describeMatch(request)} is not running in namespace ${request.namespace}, and is not known to have ended`,
  );

/** The error for a name that fits several matches. IDs are separate for each fleet, and worlds for each cluster. */
export const ambiguous = (request: MatchRequest, field: "fleet" | "region"): Refusal =>
  refusal(
    "BadRequest",
    "INVALID_REQUEST",
    `${describeMatch(request)} is in several ${field === "fleet" ? "fleets" : "clusters"}: set ${field} or gameServerName`,
  );

/** Throws if the request's match ID names matches in several fleets. */
export function checkOneFleet(request: MatchRequest, matches: readonly { readonly fleet: string }[]): void {
  if (request.matchId && new Set(matches.map(({ fleet }) => fleet)).size > 1) throw ambiguous(request, "fleet");
}

/** Throws if several of these running servers share the highest generation of the request's match ID. Nothing shows which has the players. */
export function checkNoTie(request: MatchRequest, running: readonly Match[]): void {
  if (!request.matchId || isExact(request)) return;
  // A visit to a world has an ID too, but the world decides its server.
  const claims = running.filter(({ world }) => !world);
  const highest = Math.max(...claims.map(({ generation }) => generation));
  const best = claims.filter(({ generation }) => generation === highest);
  // Two policies may lead to one server.
  const names = [
    ...new Map(best.map((each) => [each.gameServerName + each.matchUid, each.gameServerName])).values(),
  ].sort();
  if (names.length < 2) return;
  const message = `${describeMatch(request)} runs on game servers ${names.join(" and ")}: name one, or end the other`;
  // Clients would repeat `UNAVAILABLE`, until an attempt has too little time to hear from both clusters.
  throw refusal("BadRequest", "INVALID_REQUEST", message, { servers: names.join() });
}

/**
 * Throws an API server's error as `UNAVAILABLE`. Its own codes, such as NotFound and Forbidden, would mean something
 * else to the caller.
 */
export function unavailable(error: unknown): never {
  if (error instanceof Refusal) throw error;
  throw refusal("ServiceUnavailable", "UNAVAILABLE", `the API server failed: ${messageOf(error)}`);
}
