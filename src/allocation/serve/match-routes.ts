/** `stadion.matches.v1.MatchService` over gRPC and REST. */
import type { IncomingMessage } from "node:http";
import { toJsonString } from "@bufbuild/protobuf";
import { ConnectError, type ConnectRouter, type HandlerContext } from "@connectrpc/connect";
import { MAX_REQUEST_BYTES } from "#api/allocation/limits.ts";
import type { HttpRequest, HttpResponse } from "#net/connect/dual-protocol-server.ts";
import { Router } from "#net/grpc/http-rule.ts";
import { parseRequestJson } from "#net/grpc/message-json.ts";
import { canceled, RpcError } from "#net/grpc/rpc-error.ts";
import { readBody } from "#net/http/read-body.ts";
import { MatchService } from "#proto/gen/stadion/matches/v1/matches_pb.ts";
import type { Clock } from "#runtime/clock.ts";
import { newCall } from "../call.ts";
import { failureOf, Refusal } from "../failure.ts";
import { type Input, type Method, NEEDED_PERMISSION, type Output, type ServeMatches } from "../matches/service.ts";
import { requestFromJson } from "../matches/validate.ts";
import { refused } from "../outcome.ts";
import { failureHeaders, toRpcFailure } from "../protocol/rpc-failure.ts";
import type { Access } from "./access.ts";
import type { Arrival } from "./allocate-call.ts";
import { arrivalOf, toConnectError } from "./grpc-route.ts";
import { send, sendFailure } from "./rest-handler.ts";

/** The largest request, as for gRPC. A match ID can be as long as an annotation, and JSON may take six bytes for a character. */
export const MAX_BODY_BYTES = MAX_REQUEST_BYTES;
const ROUTES = new Router([MatchService]);
const READS =
  /^\/(?:matches\/(?:get|list|check)|stadion\.matches\.v1\.MatchService\/(?:GetMatch|ListMatches|CheckMatches))(?:\?|$)/;

export const isMatchRead = ({ url = "" }: HttpRequest): boolean => READS.test(url);

export interface MatchRoutes {
  addGrpc(router: ConnectRouter): void;
  rest(request: HttpRequest, response: HttpResponse, arrival: Arrival): void;
}

/** `waitsEnd` is from `endOfWaits`. */
export function matchRoutes(serve: ServeMatches, access: Access, waitsEnd: AbortSignal, clock: Clock): MatchRoutes {
  const call = async <M extends Method>(
    method: M,
    request: Input<M>,
    arrival: Arrival,
    left: AbortSignal,
  ): Promise<Output<M>> => {
    const { identity, closeConnection } = arrival;
    const permitted = access.permit(identity, request.namespace, NEEDED_PERMISSION[method]);
    if ("code" in permitted) throw new Refusal(permitted);
    // These wait for a load, which can outlast the replica or the caller's token.
    const waits = method === "awaitLoad" || method === "joinMatch";
    using token = waits ? access.whileValid(identity, request.namespace) : undefined;
    const signal = waits ? AbortSignal.any([left, waitsEnd, token?.signal ?? []].flat()) : left;
    const source = { timing: arrival, signal, caller: { ...permitted, ...arrival.context } };
    const reply = serve(method, request, {
      ...newCall({}, source, clock),
      callerName: identity.caller.name,
      closeConnection,
    });
    return await access.counted(method, reply, signal);
  };

  const overGrpc =
    <M extends Method>(method: M) =>
    (request: Input<M>, context: HandlerContext): Promise<Output<M>> =>
      call(method, request, arrivalOf(context), context.signal).catch((error: unknown) => {
        if (context.signal.aborted) throw ConnectError.from(context.signal.reason);
        const failure = toRpcFailure(refused(failureOf(error)));
        throw toConnectError(failure, failureHeaders(failure));
      });

  const overRest = async (request: HttpRequest, response: HttpResponse, arrival: Arrival): Promise<void> => {
    const [path = "", query] = request.url?.split("?", 2) ?? [];
    const found = ROUTES.match(request.method ?? "", path);
    if (found.kind === "unknown") throw new RpcError("NotFound", "Not Found");
    if (found.kind === "wrong-verb") throw new RpcError("Unimplemented", "Method Not Allowed: use POST");
    // `?dryRun=All` must not end a match.
    if (query) throw new RpcError("InvalidArgument", `${path} takes no query parameters: put the fields in the body`);
    const { localName, output } = found.route.method;
    const left = new AbortController();
    response.once("close", () => response.writableEnded || left.abort(canceled()));
    const text = new TextDecoder().decode(await readBody(request as IncomingMessage, MAX_BODY_BYTES));
    const method = localName as Method;
    const message = await call(
      method,
      requestFromJson(method, text.trim() ? parseRequestJson(text) : {}),
      arrival,
      left.signal,
    );
    send(response, 200, toJsonString(output, message, { alwaysEmitImplicit: true }), {});
  };

  return {
    addGrpc: (router) =>
      void router.service(MatchService, {
        getMatch: overGrpc("getMatch"),
        listMatches: overGrpc("listMatches"),
        checkMatches: overGrpc("checkMatches"),
        joinMatch: overGrpc("joinMatch"),
        locateMatch: overGrpc("locateMatch"),
        confirmMatch: overGrpc("confirmMatch"),
        endMatch: overGrpc("endMatch"),
        awaitLoad: overGrpc("awaitLoad"),
        resolveMatch: overGrpc("resolveMatch"),
        markMatch: overGrpc("markMatch"),
        abandonLoad: overGrpc("abandonLoad"),
      }),
    rest: (request, response, arrival) =>
      void overRest(request, response, arrival).catch((error: unknown) => sendFailure(response, failureOf(error))),
  };
}
