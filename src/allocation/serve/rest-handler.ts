/** `POST /gameserverallocation`, with the JSON and status codes of grpc-gateway. */

import type { IncomingMessage } from "node:http";
import { type JsonObject, toJson } from "@bufbuild/protobuf";
import { isRoutine, usesAdditions } from "#api/allocation/additions.ts";
import { MAX_REQUEST_BYTES } from "#api/allocation/limits.ts";
import { shown } from "#api/meta/quote.ts";
import { StatusError } from "#api/meta/status.ts";
import type { HttpRequest, HttpResponse } from "#net/connect/dual-protocol-server.ts";
import { timeoutMs } from "#net/grpc/grpc-timeout.ts";
import { type Json, messageFromJson, parseRequestJson } from "#net/grpc/message-json.ts";
import { canceled, deadlineExceeded, HTTP_STATUS, RpcError } from "#net/grpc/rpc-error.ts";
import { readBody } from "#net/http/read-body.ts";
import {
  type AllocationRequest,
  AllocationRequestSchema,
  AllocationResponseSchema,
} from "#proto/gen/allocation/allocation_pb.ts";
import { StatusSchema } from "#proto/gen/google/rpc/status_pb.ts";
import { type Failure, failureOf } from "../failure.ts";
import { refused } from "../outcome.ts";
import { DETAIL_TYPES } from "../protocol/details.ts";
import { withProtocolSpelling } from "../protocol/manifest-spelling.ts";
import { MAX_MISTAKES, type Mistake, misspelled, mistakesInJson } from "../protocol/mistakes.ts";
import {
  codeName,
  failureHeaders,
  INVALID_REQUEST,
  type RpcFailure,
  toRpcFailure,
  toStatus,
} from "../protocol/rpc-failure.ts";
import type { AllocateCall, Arrival, Incoming } from "./allocate-call.ts";
import { encodeOnce } from "./encode-once.ts";
import { dryRunValues, isDryRunName, refuseDryRunField } from "./request-options.ts";

const PARAMETERS = ["fieldValidation", "dryRun"];
const DEADLINE_RULE = "it takes up to 8 digits and a unit, such as 2S for seconds or 500m for milliseconds";

export function restHandler(
  call: AllocateCall,
): (request: HttpRequest, response: HttpResponse, arrival: Arrival) => void {
  const serve = async (request: HttpRequest, response: HttpResponse, arrival: Arrival): Promise<void> => {
    if (request.url?.split("?", 1)[0] !== "/gameserverallocation") throw new RpcError("NotFound", "Not Found");
    if (request.method !== "POST") throw new RpcError("Unimplemented", "Method Not Allowed");
    const caller = new AbortController();
    const leave = (): void => caller.abort(canceled());
    response.once("close", leave);
    const read = await readRequest(request);
    const cancelTimer = arrival.deadline.onExpiry(() => caller.abort(deadlineExceeded()));
    const { error, response: message, headers, isStrict } = await call({ ...read, arrival, signal: caller.signal });
    cancelTimer();
    response.off("close", leave);
    const isExtended = hasExtendedHead(request) || usesAdditions(read.request);
    if (error) {
      // Retry policies repeat a 500, which is what Agones sends.
      const status = isStrict && error.code === INVALID_REQUEST ? 400 : HTTP_STATUS[codeName(error.code)];
      return send(response, status, bodyOf(error, isExtended), headers);
    }
    const json = toJson(AllocationResponseSchema, message, { alwaysEmitImplicit: true }) as JsonObject;
    // Strict decoders built from Agones' definitions refuse fields that they do not know.
    if (message.explanation.length === 0) delete json.explanation;
    if (message.clusters.length === 0) delete json.clusters;
    if (!isExtended) delete json.region;
    send(response, 200, JSON.stringify(json), headers);
  };
  return (request, response, arrival) =>
    void serve(request, response, arrival).catch((error: unknown) => sendError(response, error));
}

/** Whether the request has a parameter or header that Agones lacks. */
const hasExtendedHead = ({ url = "", headers }: HttpRequest): boolean =>
  "idempotency-key" in headers || "field-validation" in headers || /[?&](fieldValidation|dryRun)=/.test(url);

async function readRequest(request: HttpRequest): Promise<Omit<Incoming, "arrival" | "signal">> {
  const { url = "", headers } = request;
  const text = new TextDecoder().decode(await readBody(request as IncomingMessage, MAX_REQUEST_BYTES));
  const body = text.trim() ? parseRequestJson(text) : {};
  const query = new URLSearchParams(url.includes("?") ? url.slice(url.indexOf("?")) : "");
  const message = messageFromJson(AllocationRequestSchema, withProtocolSpelling(body) as Json);
  const mistakes = mistakesInJson(body);
  if (mistakes.length > 0) refuseDryRunField(body, (body as JsonObject).spec);
  return {
    request: message as AllocationRequest,
    keyHeader: headers["idempotency-key"]?.toString(),
    fieldValidation: query.get("fieldValidation") ?? headers["field-validation"]?.toString(),
    dryRun: dryRunValues(query).concat(headers["dry-run"] ?? []),
    mistakes: [...mistakesInHead(query, headers["grpc-timeout"]?.toString()), ...mistakes].slice(0, MAX_MISTAKES),
  };
}

function mistakesInHead(query: URLSearchParams, deadline: string | undefined): Mistake[] {
  const mistakes = [...query.keys()]
    .filter((name) => !PARAMETERS.includes(name) && !isDryRunName(name))
    .slice(0, MAX_MISTAKES)
    .map((name) => misspelled("UnknownParameter", `unknown query parameter ${shown(name)}`, name, PARAMETERS));
  if (deadline === undefined || timeoutMs(deadline) !== undefined) return mistakes;
  const message = `malformed Grpc-Timeout ${shown(deadline)}: ${DEADLINE_RULE}`;
  return [{ type: "MalformedDeadline", message }, ...mistakes];
}

/** For errors of the HTTP request itself. A `StatusError` keeps its HTTP status. */
export function sendError(response: HttpResponse, error: unknown): void {
  sendFailure(response, failureOf(error), error instanceof StatusError ? error.status.code : undefined);
}

export function sendFailure(response: HttpResponse, failure: Failure, status?: number): void {
  const error = toRpcFailure(refused(failure));
  const body = bodyOf(error, hasExtendedHead(response.req) || isMatchRoute(response.req));
  send(response, status ?? HTTP_STATUS[codeName(error.code)], body, failureHeaders(error));
}

export const isMatchRoute = ({ url = "" }: HttpRequest): boolean =>
  /^\/(?:matches|stadion\.matches\.v1\.MatchService)\//.test(url);

const encode = (failure: Parameters<typeof toStatus>[0]): string =>
  JSON.stringify(toJson(StatusSchema, toStatus(failure), { alwaysEmitImplicit: true, registry: DETAIL_TYPES }));
const withReason = encodeOnce(encode);
const withoutReason = encodeOnce((failure) => encode({ ...failure, errorInfo: undefined }));

const bodyOf = (failure: RpcFailure, isExtended: boolean): string =>
  (isExtended || !isRoutine(failure.errorInfo) ? withReason : withoutReason)(failure);

export function send(
  response: HttpResponse,
  status: number,
  text: string,
  headers: Readonly<Record<string, string>>,
): void {
  if (response.headersSent) return;
  response.writeHead(status, {
    ...headers,
    "content-type": "application/json",
    "content-length": Buffer.byteLength(text),
  });
  response.end(text);
}
