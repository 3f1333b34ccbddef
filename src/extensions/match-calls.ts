/** The match service on the aggregated API. Each call is a subresource, so that RBAC can grant it alone. */
import { toJson } from "@bufbuild/protobuf";
import { arrivingNow, newCall } from "#allocation/call.ts";
import { failureOf } from "#allocation/failure.ts";
import { requestFromJson } from "#allocation/matches/check-request.ts";
import { type Method, outputOf, type ServeMatches } from "#allocation/matches/service.ts";
import { toCause } from "#api/allocation/error-info.ts";
import { matchCallAt } from "#api/allocation/resources.ts";
import type { ApiRequest, ApiResponse } from "#api/meta/exchange.ts";
import { isJsonObject, type JsonObject } from "#api/meta/json.ts";
import { badRequest, StatusError, statusError } from "#api/meta/status.ts";
import type { Clock } from "#runtime/clock.ts";

/** Undefined for any other path. */
export function serveMatchCall(
  request: ApiRequest,
  serve: ServeMatches,
  clock: Clock,
): Promise<ApiResponse> | undefined {
  const target = matchCallAt(request.path);
  return target && respond(request, target.namespace, target.method, serve, clock);
}

async function respond(
  request: ApiRequest,
  namespace: string,
  method: Method,
  serve: ServeMatches,
  clock: Clock,
): Promise<ApiResponse> {
  const { body = {}, query, signal, user } = request;
  if (request.method !== "POST") throw statusError("MethodNotAllowed", "Method not supported");
  if (query.has("dryRun")) throw badRequest("this call has no dry run");
  // RBAC has checked only the path's namespace.
  const message = requestFromJson(method, isJsonObject(body) ? { ...body, namespace } : body);
  const call = { ...newCall({}, { timing: arrivingNow(clock), signal }, clock), callerName: `user:${user.username}` };
  try {
    const value = toJson(outputOf(method), await serve(method, message, call), { alwaysEmitImplicit: true });
    return { type: "json", status: 200, value: value as JsonObject };
  } catch (error) {
    const { status, info } = failureOf(error);
    if (!status) throw error;
    throw new StatusError({ ...status, details: { ...status.details, causes: [toCause({ reason: info.reason })] } });
  }
}
