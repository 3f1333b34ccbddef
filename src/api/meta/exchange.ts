/** Transport-independent request and response types, shared by the embedded API server and the `kube` transports. */
import type { Duplex } from "node:stream";
import type { JsonObject, JsonValue } from "./json.ts";
import type { WatchEvent } from "./object.ts";

export type Method = "GET" | "POST" | "PUT" | "PATCH" | "DELETE" | "HEAD" | "OPTIONS";

/** The caller's identity. Groups follow Kubernetes: `system:masters` has full access. */
export interface UserInfo {
  readonly username: string;
  readonly groups: readonly string[];
  readonly uid?: string;
}

export interface ApiRequest {
  readonly method: Method;
  /** Path alone, percent-encoded as sent, without the query. */
  readonly path: string;
  readonly query: URLSearchParams;
  /** Lower-case names. */
  readonly headers: Readonly<Record<string, string | undefined>>;
  /**
   * The decoded body: a JSON value when the caller is in this process, bytes when it came over a socket
   * (then `content-type` says what they are). Absent for none.
   */
  readonly body?: JsonValue | Uint8Array;
  readonly user: UserInfo;
  /** Aborted when the caller went away; ends watches and long reads. */
  readonly signal: AbortSignal;
}

/** A JSON response. `encoded` returns the store's cached encoding, if there is one. */
export interface JsonResponse {
  readonly type: "json";
  readonly status: number;
  readonly headers?: Readonly<Record<string, string>>;
  readonly value: JsonObject;
  readonly encoded?: () => Uint8Array;
  /** The same text in parts, for lists too long to be put together at once; a writer may pause between them. */
  readonly parts?: () => Iterable<Uint8Array>;
}

/** A watch: events in order, ending when the caller goes away or the server's time limit passes. */
export interface WatchResponse {
  readonly type: "watch";
  readonly status: 200;
  /** Each batch holds the events that were ready together; a socket writes a batch at once. */
  readonly events: AsyncIterable<readonly WatchFrame[]>;
}

export interface WatchFrame {
  readonly event: WatchEvent;
  /** The event as one line of JSON with its newline, in parts: the text of its object is shared by all watchers. */
  readonly parts: () => readonly Uint8Array[];
}

/** Raw bytes: logs, health responses and pre-encoded documents. */
export interface BytesResponse {
  readonly type: "bytes";
  readonly status: number;
  readonly contentType: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body: Uint8Array | AsyncIterable<Uint8Array>;
}

/** The connection continues in another protocol, whose bytes go to and come from `stream`. */
export interface UpgradeResponse {
  readonly type: "upgrade";
  readonly status: 101;
  readonly headers: Readonly<Record<string, string>>;
  readonly stream: Duplex;
}

export type ApiResponse = JsonResponse | WatchResponse | BytesResponse | UpgradeResponse;

/** The embedded API server's request handler. Errors are returned as `Status` responses, never thrown. */
export type ApiHandler = (request: ApiRequest) => Promise<ApiResponse>;
