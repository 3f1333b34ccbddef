/** The match service on the aggregated API. Each call is a subresource, so that RBAC can grant it alone. */
import { toJson } from "@bufbuild/protobuf";
import { arrivingNow, type Caller, newCall, type Timing } from "#allocation/call.ts";
import { callContextOf } from "#allocation/call-context.ts";
import { failureOf } from "#allocation/failure.ts";
import { type Method, outputOf, type ServeMatches } from "#allocation/matches/service.ts";
import { requestFromJson } from "#allocation/matches/validate.ts";
import { toCause } from "#api/allocation/error-info.ts";
import { MAX_WAIT_SECONDS } from "#api/allocation/limits.ts";
import { matchCallAt } from "#api/allocation/resources.ts";
import type { ApiRequest, ApiResponse } from "#api/meta/exchange.ts";
import { isJsonObject, type JsonObject } from "#api/meta/json.ts";
import { badRequest, StatusError, statusError } from "#api/meta/status.ts";
import type { Clock } from "#runtime/clock.ts";

interface MatchCallOptions {
  readonly serve: ServeMatches;
  /** Ends the requests' waits when it aborts. It comes from `endOfWaits`. */
  readonly waitsEnd?: AbortSignal | undefined;
  readonly clock: Clock;
}

/** API Priority and Fairness always exempts the group `system:masters`. */
export const callerOf = ({ user, headers }: ApiRequest, { arrived }: Timing): Caller => ({
  ...callContextOf(headers, arrived),
  viaApiServer: true,
  holdsApiSlot: !user.groups.includes("system:masters"),
});

/** Undefined for any other path. */
export function serveMatchCall(request: ApiRequest, options: MatchCallOptions): Promise<ApiResponse> | undefined {
  const target = matchCallAt(request.path);
  return target && respond(request, target.namespace, target.method, options);
}

async function respond(
  request: ApiRequest,
  namespace: string,
  method: Method,
  { serve, waitsEnd, clock }: MatchCallOptions,
): Promise<ApiResponse> {
  const { body = {}, query, signal, user } = request;
  if (request.method !== "POST") throw statusError("MethodNotAllowed", "Method not supported");
  if (query.has("dryRun")) throw badRequest("this call has no dry run");
  // RBAC has checked only the path's namespace.
  const message = requestFromJson(method, isJsonObject(body) ? { ...body, namespace } : body);
  // A join can wait for a load, and Kubernetes ends a request after a minute.
  const timing = arrivingNow(clock, MAX_WAIT_SECONDS * 1000);
  const endsEarly = method === "joinMatch" && waitsEnd;
  const source = {
    timing,
    signal: endsEarly ? AbortSignal.any([signal, waitsEnd]) : signal,
    caller: callerOf(request, timing),
  };
  const call = { ...newCall({}, source, clock), callerName: `user:${user.username}` };
  try {
    const value = toJson(outputOf(method), await serve(method, message, call), { alwaysEmitImplicit: true });
    return { type: "json", status: 200, value: value as JsonObject };
  } catch (error) {
    const { status, info } = failureOf(error);
    if (!status) throw error;
    throw new StatusError({ ...status, details: { ...status.details, causes: [toCause({ reason: info.reason })] } });
  }
}
