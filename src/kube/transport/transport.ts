import type { ClientRequest, RequestOptions } from "node:http";
import type { Method } from "#api/meta/exchange.ts";
import type { JsonValue } from "#api/meta/json.ts";
import type { WatchEvent } from "#api/meta/object.ts";

export interface TransportRequest {
  readonly method: Method;
  /** Percent-encoded path, without the query. */
  readonly path: string;
  readonly query?: Readonly<Record<string, string | undefined>>;
  readonly contentType?: string;
  /** The response media type, if not plain JSON; for example a Table. */
  readonly accept?: string;
  /** Further headers, by their names in lower case. */
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: JsonValue;
  /** Replaces the usual serialization of the body in HTTP transports. */
  readonly encode?: (body: JsonValue) => string;
  readonly signal?: AbortSignal;
  /** Checked whenever the request has been held back, before it is sent. If false, it is not sent, and fails as throttled. */
  readonly isWanted?: (() => boolean) | undefined;
  /** Replaces the time limit for the response, for a request that the server may hold. */
  readonly timeoutMs?: number;
  /** Called by HTTP transports as each attempt gets its connection. If it aborts `signal`, nothing is sent. */
  readonly beforeSend?: () => void;
  /** Called with the status code and warnings of a successful response, if the transport has them. */
  readonly onResponse?: (code: number, warnings: readonly string[]) => void;
  /** Called by HTTP transports with the headers of every response, also of an error. */
  readonly onHeaders?: (headers: Readonly<Record<string, string | string[] | undefined>>) => void;
  /** Creates each attempt's HTTP request, to upgrade its connection. After the upgrade, `text` gives an empty stream. */
  readonly upgrade?: (options: RequestOptions) => ClientRequest;
}

/**
 * Sends requests to an API server: in process, over HTTP on a Unix socket or loopback port, or over HTTPS with
 * credentials. Callers do not depend on which. An error response rejects with `StatusError`, and a connection failure
 * with `TransportError`.
 */
export interface Transport {
  /** Sends a request and returns its JSON response. */
  exchange(request: TransportRequest): Promise<JsonValue>;
  /** Opens a watch: events in order until the server or the signal ends it. Rejects on open, or throws on iteration. */
  watch(request: TransportRequest): Promise<AsyncIterable<readonly WatchEvent[]>>;
  /** A text stream, such as a pod's log. */
  text(request: TransportRequest): Promise<AsyncIterable<Uint8Array>>;
}

/** The API server was unreachable or the connection broke. A write may or may not have taken effect. */
export class TransportError extends Error {
  override readonly name = "TransportError";
  readonly code = "TransportFailed";
}
