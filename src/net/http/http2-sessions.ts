/** Adds HTTP/2 to an HTTPS server, so that a burst of requests needs no burst of TLS handshakes. */
import type { IncomingMessage, ServerResponse } from "node:http";
import { createServer, type Http2ServerRequest, type Http2Session, type ServerHttp2Stream } from "node:http2";
import type { Server } from "node:https";
import type { Socket } from "node:net";
import { Duplex } from "node:stream";
import type { TLSSocket } from "node:tls";
import { SESSION_OPTIONS } from "../grpc/session-options.ts";
import type { PeerTimeouts } from "./peer-timeouts.ts";

const MAX_SESSION_MEGABYTES = 128;
/** The Kubernetes API server forwards each of a user's groups as a header. Node.js allows 128 headers by default. */
export const MAX_HEADERS = 2000;
/** A GOAWAY frame without an error and with the highest stream ID: open no more requests, but none is refused (RFC 9113, 6.8). */
const SHUTDOWN_NOTICE = Buffer.from("000008070000000000" + "7fffffff" + "00000000", "hex");

const sockets = new WeakMap<Http2Session, TLSSocket>();
const retiring = new WeakSet<Http2Session>();

export class Http2Sessions {
  readonly #open = new Set<Http2Session>();

  /** `server` must offer `h2` in ALPN. Its HTTP/1.1 connections are served as before. */
  constructor(
    server: Server,
    listener: (request: IncomingMessage, response: ServerResponse) => void,
    timeouts: PeerTimeouts,
  ) {
    const options = { ...SESSION_OPTIONS, maxSessionMemory: MAX_SESSION_MEGABYTES, maxHeaderListPairs: MAX_HEADERS };
    const http2 = createServer(options, (request, response) =>
      // The compatibility API has what the listener uses.
      listener(request as unknown as IncomingMessage, response as unknown as ServerResponse),
    );
    const accept = (socket: TLSSocket): void => {
      http2.once("session", (session) => {
        sockets.set(session, socket);
        this.#open.add(session);
        session.once("close", () => this.#open.delete(session));
        timeouts.watchHttp2(socket, session, () => retire(session));
      });
      http2.emit("connection", inWholeFrames(socket));
    };
    const http1 = server.listeners("secureConnection");
    server.removeAllListeners("secureConnection").on("secureConnection", (socket: TLSSocket) => {
      if (socket.alpnProtocol === "h2") accept(socket);
      else for (const serve of http1) serve.call(server, socket);
    });
  }

  /** Closes every session when its requests have ended. */
  close(): void {
    for (const session of this.#open) retire(session);
  }

  destroy(): void {
    for (const session of this.#open) session.destroy();
  }
}

/** The connection that a request came on, over either version of HTTP. */
export function socketOf(request: IncomingMessage): Socket {
  const session = streamOf(request)?.session;
  return (session && sockets.get(session)) ?? request.socket;
}

/** Makes the client use another connection for its next request. */
export function endConnectionAfter(request: IncomingMessage, response: ServerResponse): void {
  const stream = streamOf(request);
  if (!stream) response.setHeader("connection", "close");
  else if (stream.session) retire(stream.session);
}

/** Call after responding without reading the whole body. An HTTP/2 stream with unread data would keep its session open. */
export function discardBody(request: IncomingMessage): void {
  streamOf(request)?.removeAllListeners("data").resume().close();
}

const streamOf = (request: IncomingMessage): ServerHttp2Stream | undefined =>
  (request as Partial<Pick<Http2ServerRequest, "stream">>).stream;

/**
 * Node.js drops the requests that are on their way when it sends GOAWAY, and the Kubernetes API server cannot repeat a POST.
 * So a notice goes first. Once the client has acknowledged a ping after it, all its requests have arrived.
 */
function retire(session: Http2Session): void {
  if (session.closed || session.destroyed || retiring.has(session)) return;
  retiring.add(session);
  sockets.get(session)?.write(SHUTDOWN_NOTICE);
  session.ping(() => session.close());
}

/** A session writes whole frames in each batch. This passes a batch on at once, so that a frame can be added in between. */
function inWholeFrames(socket: TLSSocket): Duplex {
  const stream = new Duplex({
    allowHalfOpen: false,
    read: () => void socket.resume(),
    writev: (chunks, done) => void socket.write(Buffer.concat(chunks.map(({ chunk }) => chunk)), done),
    final: (done) => void socket.end(done),
    destroy: (error, done) => {
      socket.destroy();
      done(error);
    },
  });
  socket.on("data", (chunk) => stream.push(chunk) || socket.pause());
  socket.on("error", () => {}).once("close", () => stream.destroy());
  return stream;
}
