/** The match service of one other cluster, over gRPC. */
import { Code, ConnectError, createClient, type Transport } from "@connectrpc/connect";
import { MAX_LOAD_SECONDS, RESPONSE_TIMEOUT_MS } from "#api/allocation/limits.ts";
import { shown } from "#api/meta/quote.ts";
import { ErrorInfoSchema } from "#proto/gen/google/rpc/error_details_pb.ts";
import { MatchService } from "#proto/gen/stadion/matches/v1/matches_pb.ts";
import { messageOf } from "#runtime/describe-error.ts";
import { traceHeaders } from "../../call-context.ts";
import { Refusal } from "../../failure.ts";
import { fromErrorInfos } from "../../protocol/details.ts";
import type { RemoteCluster } from "../../route/remote-cluster.ts";
import { noSeats, seatsMayBeHeld } from "../join-errors.ts";
import {
  type Input,
  MAX_CALL_MS,
  type MatchCall,
  type Method,
  type Output,
  reasonOf,
  refusal,
  type ServeMatches,
  withJoins,
} from "../service.ts";

/** How long another cluster has for a join whose caller has no deadline: the longest load, and then the write. */
const MAX_JOIN_MS = MAX_LOAD_SECONDS * 1000 + RESPONSE_TIMEOUT_MS;

/**
 * Calls another cluster's match service. Every call but a join is safe to repeat, so one that gets no response goes to the next
 * endpoint. An only endpoint gets it twice.
 */
export function remoteMatches(name: string, cluster: RemoteCluster): ServeMatches {
  const serve: ServeMatches = async (method, request, { deadline, signal, caller }) => {
    const endpoints = await cluster.endpoints().catch((error: unknown) => Promise.reject(failureIn(name, error)));
    let last: unknown;
    const tries = endpoints.length === 1 && !cluster.isDark ? [...endpoints, ...endpoints] : endpoints;
    for (const [at, endpoint] of tries.entries()) {
      try {
        await endpoint.connect(deadline.remainingMs / Math.max(1, endpoints.length - at), signal);
        return await send(endpoint.transport as Transport, method, request, deadline.remainingMs, { signal, caller });
      } catch (error) {
        last = error;
        if (signal.aborted || deadline.hasPassed || failureIn(name, error).failure.info.reason !== "UNAVAILABLE") break;
      }
    }
    throw failureIn(name, last);
  };
  const others: ServeMatches = (method, request, call) =>
    method === "resolveMatch" && request.forwarded?.cacheOnly
      ? cluster.observeLookup(call.deadline.remainingMs, () => serve(method, request, call))
      : serve(method, request, call);
  return withJoins(others, (request, call) => joinIn(name, cluster, request, call));
}

/** Sends a join once, to the first endpoint that connects. After a lost response, a second one's refusal would prove nothing. */
async function joinIn(
  name: string,
  cluster: RemoteCluster,
  request: Input<"joinMatch">,
  { deadline, signal, caller }: MatchCall,
): Promise<Output<"joinMatch">> {
  const endpoints = await cluster.endpoints().catch((error: unknown) => Promise.reject(failureIn(name, error)));
  // The rest of the time is for the response, so that a refusal at the deadline reaches the caller.
  const limit = deadline.atMost(Math.min(MAX_JOIN_MS, deadline.remainingMs * 0.9));
  let last: unknown;
  for (const [at, endpoint] of endpoints.entries()) {
    try {
      await endpoint.connect(limit.atMost(MAX_CALL_MS).remainingMs / (endpoints.length - at), signal);
    } catch (error) {
      last = error;
      continue;
    }
    return limit
      .run(signal, (own) =>
        send(endpoint.transport as Transport, "joinMatch", request, limit.remainingMs, { signal: own, caller }),
      )
      .catch((error: unknown) => Promise.reject(joinFailureIn(name, error)));
  }
  throw failureIn(name, last);
}

/** Only an error that the other allocator has written shows that it holds no seats. */
function joinFailureIn(cluster: string, cause: unknown): Refusal {
  const info = cause instanceof ConnectError ? fromErrorInfos(cause.findDetails(ErrorInfoSchema)) : undefined;
  if (info?.reason === "MATCH_FULL" || info?.reason === "MATCH_UNAVAILABLE")
    return noSeats(info.reason, (cause as ConnectError).rawMessage, info.metadata);
  const known = failureIn(cluster, cause);
  const isRefused = info ? info.reason !== "OUTCOME_UNKNOWN" : reasonOf(known) === "BAD_POLICY";
  return isRefused ? known : seatsMayBeHeld(known.message);
}

function send<M extends Method>(
  transport: Transport,
  method: M,
  request: Input<M>,
  timeoutMs: number,
  { signal, caller }: Pick<MatchCall, "signal" | "caller">,
): Promise<Output<M>> {
  const call = createClient(MatchService, transport)[method] as (
    request: unknown,
    options: object,
  ) => Promise<Output<M>>;
  return call(request, {
    signal,
    headers: { "grpc-timeout": `${Math.max(1, Math.ceil(timeoutMs))}m`, ...traceHeaders(caller) },
  });
}

/** The reasons that describe the match, and are passed on to the caller. Any other error is about the cluster. */
const MATCH_REASONS = {
  MATCH_NOT_FOUND: "NotFound",
  SERVER_ENDED: "Gone",
  SERVER_SHARED: "Gone",
  INVALID_REQUEST: "BadRequest",
} as const;

/** The refusal of a cluster that does not have the method. */
export class Unsupported extends Refusal {}

/** Converts an error from another cluster into the refusal for this one's caller. */
function failureIn(cluster: string, cause: unknown): Refusal {
  const error = cause instanceof ConnectError ? cause : undefined;
  const reason = error && fromErrorInfos(error.findDetails(ErrorInfoSchema))?.reason;
  const message = error?.rawMessage ?? messageOf(cause);
  if (reason && Object.hasOwn(MATCH_REASONS, reason))
    return refusal(MATCH_REASONS[reason as keyof typeof MATCH_REASONS], reason, message);
  if (error?.code === Code.Unimplemented)
    return new Unsupported(
      refusal(
        "Gone",
        "BAD_POLICY",
        `cluster ${shown(cluster)} cannot look for matches: it runs Agones or an earlier Stadion`,
      ).failure,
    );
  if (error?.code === Code.PermissionDenied || error?.code === Code.Unauthenticated)
    return refusal("Gone", "BAD_POLICY", `cluster ${shown(cluster)} refused the policy's credentials: ${message}`);
  return refusal("ServiceUnavailable", "UNAVAILABLE", `cluster ${shown(cluster)} is unavailable: ${message}`);
}
