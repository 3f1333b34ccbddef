/**
 * The REST listener. It calls the gRPC handlers directly, and matches grpc-gateway's routes, error messages and JSON.
 * Routes come from the `google.api.http` rules in the descriptors.
 */

import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { Duplex } from "node:stream";
import type { DescMethod, DescService, Message } from "@bufbuild/protobuf";
import type { Clock } from "#runtime/clock.ts";
import { type AllowedHosts, refusedHost } from "../http/allowed-hosts.ts";
import { allowOpenBody, type PeerLimits, SDK_LIMITS } from "../http/peer-limits.ts";
import { PeerTimeouts } from "../http/peer-timeouts.ts";
import type { BoundMethod, BoundMethods } from "./handlers.ts";
import { type Match, Router } from "./http-rule.ts";
import { jsonObjects } from "./json-sequence.ts";
import { type Endpoint, type Listener, type ListenerOptions, OpenSockets, openServer } from "./listener.ts";
import { messageFromJson, messageToJson, parseRequestJson } from "./message-json.ts";
import { MessageMemory } from "./partial-message.ts";
import { CallScope, readBodyText } from "./rest-call.ts";
import { requestMessage } from "./rest-request.ts";
import { HTTP_STATUS, RPC_CODES, RpcError, toRpcError } from "./rpc-error.ts";
import { acceptWebSocket, wantsWebSocket } from "./web-socket.ts";

/** The same request size limit as for gRPC. */
export const MESSAGE_LIMIT = 4 * 1024 * 1024;

/** Headers of a handler's response. As in grpc-gateway, gRPC metadata is returned with a prefix. */
const RESPONSE_HEADERS = { "Content-Type": "application/json", "Grpc-Metadata-Content-Type": "application/grpc" };

/** Handles a request before routing. Returns false to pass it on. */
export type Page = (request: IncomingMessage, response: ServerResponse) => boolean;

type Found = Extract<Match, { kind: "found" }>;

interface RestOptions {
  readonly methods: BoundMethods;
  readonly page?: Page;
  /** If set, a request whose `Host` or `Origin` is neither loopback nor one of these is refused. */
  readonly allowedHosts?: AllowedHosts;
}

/** Opens listeners for a fixed set of services; the routes are compiled once and shared by all of them. */
export class RestListeners {
  readonly #router: Router;
  readonly #clock: Clock;
  readonly #limits: PeerLimits;

  constructor(services: readonly DescService[], clock: Clock, limits = SDK_LIMITS) {
    this.#limits = limits;
    this.#router = new Router(services);
    this.#clock = clock;
  }

  /** Rejects with `PortInUseError` when the port is taken. */
  async open({ methods, page, allowedHosts, ...at }: ListenerOptions & RestOptions): Promise<Listener> {
    const { server, closeIdle, close } = this.endpoint(methods, { page, allowedHosts });
    return { port: await openServer(server, at, closeIdle), close };
  }

  endpoint(methods: BoundMethods, { page, allowedHosts }: Omit<RestOptions, "methods"> = {}): Endpoint {
    const refusalOf = ({ headers }: IncomingMessage): string | undefined =>
      allowedHosts && refusedHost(headers, allowedHosts);
    const server = createServer({
      // Also turns off the limit for headers. `PeerTimeouts` applies its own.
      requestTimeout: 0,
      noDelay: true,
      // A refused handshake is served as an ordinary request.
      shouldUpgradeCallback: (request) => wantsWebSocket(request) && !refusalOf(request),
    });
    const timeouts = new PeerTimeouts(this.#limits, this.#clock);
    timeouts.watchHttp1(server);
    const memory = new MessageMemory();
    server.on("request", (request, response) => {
      const refusal = refusalOf(request);
      if (refusal) refuse(response, new RpcError("PermissionDenied", refusal));
      else if (!page?.(request, response)) void this.#serve(methods, memory, request, response);
    });
    server.on("upgrade", (request, socket, head) => {
      timeouts.release(socket);
      void this.#converse(methods, request, socket, head);
    });
    const sockets = new OpenSockets(this.#clock);
    server.on("connection", (socket) => sockets.add(socket, undefined));
    return { server, closeIdle: () => server.closeIdleConnections(), close: () => sockets.close(server) };
  }

  async #serve(
    methods: BoundMethods,
    memory: MessageMemory,
    request: IncomingMessage,
    response: ServerResponse,
  ): Promise<void> {
    const scope = new CallScope(response, this.#clock, memory);
    try {
      const { path, query } = targetOf(request);
      const verb = request.method ?? "GET";
      const match = this.#router.match(verb, path);
      if (isBodyless(request) && takesStream(match)) {
        response.writeHead(400).end();
        return;
      }
      const route = found(match);
      scope.query = query;
      scope.limit(request.headers["grpc-timeout"]);
      await answer(methods, route, query, request, response, scope);
    } catch (error) {
      refuse(response, error);
    } finally {
      scope.end();
    }
  }

  /** Streams the response over a WebSocket, one text message per line. `?method=` overrides the GET verb. */
  async #converse(methods: BoundMethods, request: IncomingMessage, socket: Duplex, head: Buffer): Promise<void> {
    const sender = await acceptWebSocket(request, socket, head, this.#clock);
    if (!sender) return;
    let isStream = false;
    try {
      const { path, query } = targetOf(request);
      const { route, variables } = found(this.#router.match(query.get("method") ?? "GET", path));
      const bound = boundOf(methods, route.method);
      if (bound.kind === "client_streaming")
        throw new RpcError("Unimplemented", "this method is not available over WebSocket");
      const message = requestMessage(route, { variables, query, body: "" });
      if (bound.kind === "unary") {
        const result = await bound.call(message, { signal: sender.signal });
        await sender.send(JSON.stringify(messageToJson(route.method.output, result)));
      } else {
        isStream = true;
        for await (const line of streamResults(bound, route.method, message, sender.signal)) await sender.send(line);
      }
    } catch (error) {
      const rpcError = errorBody(toRpcError(error));
      await sender.send(JSON.stringify(isStream ? { error: rpcError } : rpcError));
    } finally {
      sender.close();
    }
  }
}

function found(match: Match): Found {
  if (match.kind === "unknown") throw new RpcError("NotFound", "Not Found");
  if (match.kind === "wrong-verb") throw new RpcError("Unimplemented", "Method Not Allowed");
  return match;
}

function boundOf(methods: BoundMethods, method: DescMethod): BoundMethod {
  const bound = methods.get(method);
  if (!bound) throw new RpcError("Unimplemented", `${method.parent.typeName}/${method.name} is not served`);
  return bound;
}

async function answer(
  methods: BoundMethods,
  { route, variables }: Found,
  query: URLSearchParams,
  request: IncomingMessage,
  response: ServerResponse,
  scope: CallScope,
): Promise<void> {
  const { method } = route;
  const bound = boundOf(methods, method);
  if (bound.kind === "client_streaming") {
    allowOpenBody(request);
    const pings = messagesOf(method, request, scope.memory);
    return send(response, method, await scope.bounded(bound.call(pings, scope)));
  }
  const body = await readBodyText(request, MESSAGE_LIMIT, scope.memory);
  const message = requestMessage(route, { variables, query, body });
  if (bound.kind === "unary") return send(response, method, await scope.bounded(bound.call(message, scope)));
  await stream(bound, method, message, response, scope);
}

async function* messagesOf(
  method: DescMethod,
  request: IncomingMessage,
  memory: MessageMemory,
): AsyncGenerator<Message> {
  for await (const text of jsonObjects(request, MESSAGE_LIMIT, memory))
    yield messageFromJson(method.input, parseRequestJson(text));
}

function send(response: ServerResponse, method: DescMethod, message: Message): void {
  const body = JSON.stringify(messageToJson(method.output, message));
  response
    .writeHead(200, {
      ...RESPONSE_HEADERS,
      "Content-Length": Buffer.byteLength(body),
    })
    .end(body);
}

/** Yields a server stream's responses as JSON strings. The caller adds the framing. */
async function* streamResults(
  bound: Extract<BoundMethod, { kind: "server_streaming" }>,
  method: DescMethod,
  message: Message,
  signal: AbortSignal,
): AsyncGenerator<string> {
  for await (const result of bound.call(message, { signal }))
    yield JSON.stringify({ result: messageToJson(method.output, result) });
}

async function stream(
  bound: Extract<BoundMethod, { kind: "server_streaming" }>,
  method: DescMethod,
  message: Message,
  response: ServerResponse,
  scope: CallScope,
): Promise<void> {
  try {
    for await (const line of streamResults(bound, method, message, scope.signal)) {
      if (scope.signal.aborted) break;
      if (!response.headersSent) response.writeHead(200, RESPONSE_HEADERS);
      // Apply backpressure instead of buffering for a slow reader.
      if (!response.write(`${line}\n`)) await scope.drained();
    }
  } catch (error) {
    if (response.destroyed) return;
    const rpcError = toRpcError(error);
    if (!response.headersSent) response.writeHead(HTTP_STATUS[rpcError.code], { "Content-Type": "application/json" });
    response.write(`${JSON.stringify({ error: errorBody(rpcError) })}\n`);
  }
  response.end();
}

function refuse(response: ServerResponse, error: unknown): void {
  if (response.destroyed || response.headersSent) {
    response.destroy();
    return;
  }
  const rpcError = toRpcError(error);
  // The rest of the request is not read. Closing the connection after the response also ends any pending read.
  const { req: request } = response;
  const unread = !request.complete && !isBodyless(request);
  if (unread) response.once("close", () => request.destroy());
  response
    .writeHead(HTTP_STATUS[rpcError.code], {
      "Content-Type": "application/json",
      ...(unread && { Connection: "close" }),
    })
    .end(JSON.stringify(errorBody(rpcError)));
}

const errorBody = ({ code, message }: RpcError) => ({ code: RPC_CODES[code], message, details: [] });

function targetOf(request: IncomingMessage): { path: string; query: URLSearchParams } {
  // A proxy may forward the request target in absolute form.
  const target = (request.url ?? "/").replace(/^https?:\/\/[^/?]*/i, "");
  const mark = target.indexOf("?");
  try {
    return {
      path: decodeURIComponent(mark < 0 ? target : target.slice(0, mark)),
      query: new URLSearchParams(mark < 0 ? "" : target.slice(mark + 1)),
    };
  } catch (error) {
    throw new RpcError("InvalidArgument", "the path is not percent-encoded UTF-8", { cause: error });
  }
}

const isBodyless = ({ headers }: IncomingMessage): boolean =>
  headers["transfer-encoding"] === undefined && Number(headers["content-length"] ?? 0) === 0;

/** True when the path belongs to a client stream, whatever the verb. */
function takesStream(match: Match): boolean {
  const routes = match.kind === "found" ? [match.route] : match.kind === "wrong-verb" ? match.routes : [];
  return routes.some(({ method }) => method.methodKind === "client_streaming");
}
