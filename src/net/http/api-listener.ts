/** Adapts an HTTP server to an `ApiHandler`. */
import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import {
  createServer as createTlsServer,
  type ServerOptions as TlsOptions,
  type Server as TlsServer,
} from "node:https";
import type { Socket } from "node:net";
import { addAbortSignal } from "node:stream";
import type { ApiHandler, ApiRequest, JsonResponse, Method, UserInfo } from "#api/meta/exchange.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { badRequest, type Status, StatusError, statusError } from "#api/meta/status.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Logger } from "#runtime/logger.ts";
import { discardBody, endConnectionAfter, Http2Sessions, MAX_HEADERS } from "./http2-sessions.ts";
import { API_LIMITS } from "./peer-limits.ts";
import { PeerTimeouts } from "./peer-timeouts.ts";
import { readBody } from "./read-body.ts";
import { refuseMalformed } from "./refuse-malformed.ts";
import { respond } from "./respond.ts";
import { serveUpgrades } from "./upgrades.ts";

/** Authenticates a request before its body is read. Returns the user or a rejection. */
export type Guard = (request: IncomingMessage) => UserInfo | StatusError;

export interface ApiListenerOptions {
  readonly guard: Guard;
  /** Absent: plain HTTP. */
  readonly tls?: TlsOptions;
  /** With `tls`, also serves HTTP/2. It suits handlers whose responses are not streams. */
  readonly http2?: boolean;
  /** The requests for another protocol that the handler may accept. Others are served as ordinary requests. */
  readonly mayUpgrade?: (request: IncomingMessage) => boolean;
  /** Maximum body size. Defaults to 3 MiB, as in Kubernetes. */
  readonly maxBodyBytes?: number;
  /** Once aborted, each connection closes after its next response, so that clients move before the listener closes. */
  readonly draining?: AbortSignal;
  readonly clock: Clock;
  readonly log: Logger;
}

export interface ApiListener {
  /** Not yet listening. An HTTPS server if `tls` was given. */
  readonly server: Server;
  /** Stops accepting connections, ends watches and log streams cleanly, and waits for other requests. */
  close(): Promise<void>;
}

/** Connections still open after this grace period are destroyed. */
const CLOSE_GRACE_MS = 5_000;

/** Room for `MAX_HEADERS` over HTTP/1.1, which a listener with both protocols prefers while it is draining. */
const MAX_HEADER_BYTES = 256 * 1024;

const methods: readonly string[] = ["GET", "POST", "PUT", "PATCH", "DELETE", "HEAD", "OPTIONS"];

/** Errors are returned as a Kubernetes Status. A client disconnect aborts the request's signal, ending any stream. */
export function createApiListener(handler: ApiHandler, options: ApiListenerOptions): ApiListener {
  const { tls, http2, draining, clock, log } = options;
  const streams = new Streams();
  const answer = (request: IncomingMessage, response: ServerResponse): void => {
    exchange({ ...options, handler, streams }, request, response).catch((error: unknown) => {
      log.error({ error }, "failed to send the response");
      response.destroy();
    });
  };
  const bothProtocols = { ALPNCallback: protocolChooser(draining), maxHeaderSize: MAX_HEADER_BYTES };
  const shared = { shouldUpgradeCallback: options.mayUpgrade };
  const server = tls
    ? // Trust only explicitly configured client CAs. Loading the default CAs would take 25 ms.
      createTlsServer({ minVersion: "TLSv1.2", ca: [], ...shared, ...(http2 && bothProtocols), ...tls }, answer)
    : createServer(shared, answer);
  if (options.mayUpgrade) serveUpgrades(server);
  if (http2) server.maxHeadersCount = MAX_HEADERS;
  server.on("clientError", refuseMalformed);
  const timeouts = new PeerTimeouts(API_LIMITS, clock);
  if (tls) server.on("connection", (socket: Socket) => timeouts.watchHandshake(socket));
  timeouts.watchHttp1(server, tls ? "secureConnection" : "connection");
  const sessions = tls && http2 ? new Http2Sessions(server as TlsServer, answer, timeouts) : undefined;
  return {
    server,
    close: async () => {
      const closed = closeServer(server, sessions, clock);
      streams.close();
      await closed;
    },
  };
}

/**
 * Prefers HTTP/2, or HTTP/1.1 while draining. Clients reconnect for as long as the Service routes here, and each GOAWAY can fail
 * a POST that the Kubernetes API server is about to send.
 */
function protocolChooser(draining: AbortSignal | undefined): TlsOptions["ALPNCallback"] {
  return ({ protocols }) =>
    (draining?.aborted ? ["http/1.1", "h2"] : ["h2", "http/1.1"]).find((protocol) => protocols.includes(protocol));
}

/** Wraps a Status in a response. */
export function statusResponse(status: Status, headers?: JsonResponse["headers"]): JsonResponse {
  // Kubernetes clients repeat a request only if it has this header.
  const seconds = status.details?.retryAfterSeconds;
  const all = seconds === undefined ? headers : { ...headers, "retry-after": `${seconds}` };
  return { type: "json", status: status.code, ...(all && { headers: all }), value: status as unknown as JsonObject };
}

interface Exchange extends ApiListenerOptions {
  readonly handler: ApiHandler;
  readonly streams: Streams;
}

/** Tracks requests with open-ended responses. */
class Streams {
  readonly #open = new Set<AbortController>();
  #closed = false;

  get closed(): boolean {
    return this.#closed;
  }

  add(stream: AbortController): void {
    if (stream.signal.aborted) return;
    if (this.#closed) {
      stream.abort();
      return;
    }
    this.#open.add(stream);
  }

  remove(stream: AbortController): void {
    this.#open.delete(stream);
  }

  /** Ends all streams. Any opened later end immediately. */
  close(): void {
    this.#closed = true;
    for (const stream of [...this.#open]) stream.abort();
  }
}

async function exchange(listener: Exchange, incoming: IncomingMessage, response: ServerResponse): Promise<void> {
  const gone = new AbortController();
  response.once("close", () => {
    listener.streams.remove(gone);
    if (incoming.httpVersionMajor === 2 ? !response.writableEnded : !response.writableFinished) gone.abort();
  });
  response.on("error", () => gone.abort());
  // A client that reuses its connection would either delay shutdown or be cut off by it.
  const partWhenClosing = (): void => {
    if (listener.streams.closed || listener.draining?.aborted) endConnectionAfter(incoming, response);
  };
  partWhenClosing();
  const user = listener.guard(incoming);
  if (user instanceof StatusError) return refuse(incoming, response, user);
  let request: ApiRequest;
  try {
    request = await apiRequest(incoming, { user, signal: gone.signal, limit: listener.maxBodyBytes });
  } catch (error) {
    if (response.destroyed) return;
    return refuse(incoming, response, error instanceof StatusError ? error : badRequest("the request was aborted"));
  }
  const answer = await listener.handler(request);
  partWhenClosing();
  if (answer.type === "bytes" ? !(answer.body instanceof Uint8Array) : answer.type !== "json")
    listener.streams.add(gone);
  if (answer.type === "upgrade") for (const side of [answer.stream, incoming.socket]) addAbortSignal(gone.signal, side);
  if (!response.destroyed) await respond(response, answer);
}

async function apiRequest(
  incoming: IncomingMessage,
  { user, signal, limit }: { user: UserInfo; signal: AbortSignal; limit: number | undefined },
): Promise<ApiRequest> {
  const { method = "", url = "" } = incoming;
  if (!methods.includes(method)) throw statusError("MethodNotAllowed", `the method ${method} is not supported`);
  if (!url.startsWith("/")) throw badRequest("the request target must be a path");
  const mark = url.indexOf("?");
  const headers = Object.entries(incoming.headers).map(([name, value]) => [
    name,
    Array.isArray(value) ? value.join(", ") : value,
  ]);
  return {
    method: method as Method,
    path: mark < 0 ? url : url.slice(0, mark),
    query: new URLSearchParams(mark < 0 ? "" : url.slice(mark + 1)),
    headers: Object.fromEntries(headers),
    body: await readBody(incoming, limit),
    user,
    signal,
  };
}

/** Responds without reading the body, so the connection cannot be reused. */
async function refuse(incoming: IncomingMessage, response: ServerResponse, error: StatusError): Promise<void> {
  endConnectionAfter(incoming, response);
  if (error.code === "Unauthorized") response.setHeader("www-authenticate", "Bearer");
  incoming.resume();
  await respond(response, statusResponse(error.status));
  discardBody(incoming);
}

async function closeServer(server: Server, sessions: Http2Sessions | undefined, clock: Clock): Promise<void> {
  const closed = new Promise<void>((resolve) => {
    server.close(() => resolve());
  });
  server.closeIdleConnections();
  sessions?.close();
  const keep = clock.after(CLOSE_GRACE_MS, () => {
    server.closeAllConnections();
    sessions?.destroy();
  });
  await closed;
  keep();
}
