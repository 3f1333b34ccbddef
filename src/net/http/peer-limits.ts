/** How long each kind of listener waits for a peer, and the requests that may wait longer. */
import type { IncomingMessage, ServerResponse } from "node:http";
import type { ServerHttp2Stream } from "node:http2";

export interface PeerLimits {
  /** For the TLS handshake, for the HTTP/2 preface, and for a request's headers from their first byte. */
  readonly headersMs: number;
  /** For a request's body, or for each message of a request stream. */
  readonly bodyMs: number;
  /** For the peer to read what has been written. */
  readonly readMs: number;
  /** For the first request on an HTTP/1.1 connection. */
  readonly firstRequestMs: number;
  /** For a connection without a running request. Pings do not count as requests. */
  readonly idleMs: number;
  /** No limit applies while the listener has at most this many connections. */
  readonly exemptConnections: number;
}

/** The Kubernetes API and the extensions. Go's clients close an idle connection first, after 90 seconds. */
export const API_LIMITS: PeerLimits = {
  headersMs: 10_000,
  bodyMs: 30_000,
  readMs: 120_000,
  firstRequestMs: 10_000,
  idleMs: 120_000,
  exemptConnections: 0,
};

/**
 * A matchmaker may connect ahead of time, so that no player waits for a handshake. Google's Application Load Balancers reuse an idle
 * connection for 600 seconds, and can respond with 502 if the backend closes it first.
 */
export const ALLOCATOR_LIMITS: PeerLimits = { ...API_LIMITS, firstRequestMs: 300_000, idleMs: 620_000 };

/** For listeners whose clients gain little from keeping a connection, such as probes. */
export const BRIEF_LIMITS: PeerLimits = { ...API_LIMITS, idleMs: 5_000 };

/**
 * A game may be paused at any byte, for any time, and may not reconnect. So only a game that leaks connections loses any, and never
 * one that holds a watch.
 */
export const SDK_LIMITS: PeerLimits = { ...API_LIMITS, readMs: Number.POSITIVE_INFINITY, exemptConnections: 16 };

/** Identifies the incomplete message of a request stream. Returns `undefined` between messages. */
type PartialMessage = () => object | undefined;

const requestStreams = new WeakMap<IncomingMessage | ServerHttp2Stream, PartialMessage>();
const pausable = new WeakSet<ServerResponse>();

/** Lets a request's body stay open. With `partial`, the body limit applies to each of its messages instead. */
export function allowOpenBody(
  request: IncomingMessage | ServerHttp2Stream,
  partial: PartialMessage = () => undefined,
): void {
  requestStreams.set(request, partial);
}

/** The input that the body limit applies to, for a request whose body has not ended. */
export function awaitedInput(request: IncomingMessage | ServerHttp2Stream): object | undefined {
  const partial = requestStreams.get(request);
  return partial ? partial() : request;
}

/** Lets the peer stop reading an HTTP/1.1 response, as a pager does with a log. The writer must apply backpressure. */
export function allowPausedReader(response: ServerResponse): void {
  pausable.add(response);
}

export const mayPauseReading = (response: ServerResponse): boolean => pausable.has(response);
