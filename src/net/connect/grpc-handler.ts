/** Serves Connect routes over the gRPC protocol, with server reflection. */

import type { Http2ServerRequest, Http2ServerResponse } from "node:http2";
import { Code, type ConnectRouter, type ContextValues, createConnectRouter } from "@connectrpc/connect";
import {
  compressionGzip,
  universalRequestFromNodeRequest,
  universalResponseToNodeResponse,
} from "@connectrpc/connect-node";
import { MAX_MESSAGE_VALUES } from "#api/meta/input-limits.ts";
import { timeoutMs } from "../grpc/grpc-timeout.ts";
import { MessageMemory } from "../grpc/partial-message.ts";
import { checkedMessages } from "./checked-messages.ts";
import type { HttpHandler, HttpRequest, HttpResponse } from "./dual-protocol-server.ts";
import { addReflection } from "./grpc-reflection.ts";

/** Clients send years to mean "no deadline". That would overflow Connect's timer, which then fires at once. */
const MAX_TIMEOUT_MS = 7 * 86_400_000;
/** For all calls together. A message that arrives in one piece, as most do, does not count. */
export const MAX_INCOMPLETE_BYTES = 64 * 1024 * 1024;

export function isGrpcRequest({ httpVersionMajor, headers }: HttpRequest): boolean {
  return httpVersionMajor === 2 && /^application\/grpc(?:[+;]|$)/i.test(headers["content-type"] ?? "");
}

/** Requests that are not gRPC get 415. */
export function grpcHandler(...options: Parameters<typeof grpcServer>): HttpHandler {
  const serve = grpcServer(...options);
  return (request, response) => serve(request, response);
}

/** The same, for a listener that passes values to the routes. */
export function grpcServer(
  routes: (router: ConnectRouter) => void,
  maxBytes: number,
  maxValues = MAX_MESSAGE_VALUES,
): (request: HttpRequest, response: HttpResponse, values?: ContextValues) => void {
  const checks = { maxBytes, maxValues, memory: new MessageMemory(MAX_INCOMPLETE_BYTES) };
  const router = createConnectRouter({
    connect: false,
    grpcWeb: false,
    readMaxBytes: maxBytes,
    acceptCompression: [compressionGzip],
    // Responses are small, and compressing them would add latency.
    compressMinBytes: Number.POSITIVE_INFINITY,
  });
  routes(router);
  addReflection(router);
  const handlers = new Map(router.handlers.map((handler) => [handler.requestPath, handler]));

  const serve = async (
    request: Http2ServerRequest,
    response: Http2ServerResponse,
    values?: ContextValues,
  ): Promise<void> => {
    // The two versions of reflection have the same messages.
    const handler = handlers.get(request.url.replace("/grpc.reflection.v1alpha.", "/grpc.reflection.v1."));
    if (!handler) return refuseGrpc(response, Code.Unimplemented, `unknown method ${request.url.slice(0, 200)}`);
    const call = universalRequestFromNodeRequest(request, response, undefined, values);
    if ((timeoutMs(request.headers["grpc-timeout"]) ?? 0) > MAX_TIMEOUT_MS) call.header.delete("grpc-timeout");
    const takesStream = ["client_streaming", "bidi_streaming"].includes(handler.method.methodKind);
    const requestStream = takesStream ? request.stream : undefined;
    const received = { body: call.body as AsyncIterable<Uint8Array>, headers: call.header, response, requestStream };
    const body = checkedMessages(received, handler.method.input, checks);
    const result = await handler({ ...call, body });
    if (result.trailer && result.trailer.get("grpc-status") !== "0")
      trailersOnly(response, Object.fromEntries(result.trailer));
    else await universalResponseToNodeResponse(result, response);
  };
  return (request, response, values) => {
    if (!isGrpcRequest(request)) response.writeHead(415).end();
    else serve(request as Http2ServerRequest, response as Http2ServerResponse, values).catch(() => response.destroy());
  };
}

/** Fails a gRPC call without reading its messages. */
export function refuseGrpc(response: HttpResponse, code: Code, message: string, trailers = {}): void {
  const call = response as Http2ServerResponse;
  if (call.stream.destroyed || call.stream.closed) return;
  trailersOnly(call, { ...trailers, "grpc-status": String(code), "grpc-message": encodeURIComponent(message) });
}

/**
 * Sends an error as a single HEADERS frame. Connect's own adapter sends response headers first, after which gRPC clients
 * no longer apply their retry policy.
 */
function trailersOnly(response: Http2ServerResponse, trailers: Readonly<Record<string, string>>): void {
  const { stream, req } = response;
  // Connect also escapes punctuation, which grpc-js does not decode.
  const message = encodeURI(decodeURIComponent(trailers["grpc-message"] ?? ""));
  stream.respond(
    {
      ...response.getHeaders(),
      ":status": 200,
      "content-type": "application/grpc",
      ...trailers,
      "grpc-message": message,
    },
    { endStream: true },
  );
  req.resume();
}
