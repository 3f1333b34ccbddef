/** HTTP requests to one URL, on connections that are kept open. */
import http from "node:http";
import https from "node:https";
import type { SecureContext, TLSSocket } from "node:tls";
import { Activity } from "./activity.ts";
import type { Credentials } from "./credentials.ts";
import type { Body, Response } from "./response.ts";

/** Below the 60 seconds after which common load balancers drop a connection. */
const IDLE_MS = 50_000;
/** Deno sends a request again by itself if a reused connection breaks. */
const CAN_REUSE = !("Deno" in globalThis);
const MAX_RESPONSE_BYTES = 16 * 2 ** 20;

export const ALLOCATION_PATH = "/gameserverallocation";

export const baseOf = (url: string): string => url.replace(/\/(gameserverallocation)?$/, "");

export interface Exchange {
  /** Without a body, the request is a GET, which allocates nothing. */
  readonly body?: string;
  /** With its query. Default: that of allocations. */
  readonly path?: string;
  /** The header Stadion-Call. */
  readonly call?: string;
  readonly limitMs: number;
  readonly signal?: AbortSignal | undefined;
}

/** No complete response arrived. */
export class TransportError extends Error {
  readonly kind: "timeout" | "tls" | "broken";
  /** If false, the request was certainly not sent. */
  readonly wasConnected: boolean;

  constructor(message: string, kind: TransportError["kind"], wasConnected: boolean) {
    super(message);
    this.kind = kind;
    this.wasConnected = wasConnected;
  }

  get isCut(): boolean {
    return this.wasConnected && this.kind === "broken";
  }
}

export class Transport {
  readonly isTls: boolean;
  readonly #url: string;
  readonly #credentials: Credentials;
  readonly #responses = new Activity();
  #agent: http.Agent | undefined;
  #context: SecureContext | undefined;
  #isClosed = false;

  constructor(url: string, credentials: Credentials) {
    this.#url = baseOf(url);
    this.isTls = new URL(url).protocol === "https:";
    this.#credentials = credentials;
  }

  /** An aborted request also gives a `TransportError`. */
  send({ body, path = ALLOCATION_PATH, call, limitMs, signal }: Exchange): Promise<Response | TransportError> {
    const { token, context } = this.#credentials.current();
    if (context !== this.#context) this.#retire();
    this.#context = context;
    const protocol = this.isTls ? https : http;
    this.#agent ??= new protocol.Agent({
      keepAlive: CAN_REUSE && !this.#isClosed,
      timeout: IDLE_MS,
      secureContext: context,
    });
    const headers = {
      "content-type": "application/json",
      // Some firewalls block a request without one.
      "user-agent": "stadion-client",
      // A little less than the limit, so that the allocator's own error still arrives.
      "grpc-timeout": `${Math.ceil(limitMs - Math.min(limitMs / 10, 250))}m`,
      ...(call && { "stadion-call": call }),
      ...(token && { authorization: `Bearer ${token}` }),
    };
    const request = protocol.request(this.#url + path, { method: body ? "POST" : "GET", headers, agent: this.#agent });

    return new Promise((resolve) => {
      const started = performance.now();
      // Cloudflare Workers show no socket, so a request counts as sent until one is seen that has not connected.
      let isConnected = true;
      let isSettled = false;
      const settle = (): void => {
        isSettled = true;
        clearTimeout(timer);
        signal?.removeEventListener("abort", abort);
      };
      const fail = (message: string, kind: TransportError["kind"]): void => {
        if (isSettled) return;
        settle();
        request.destroy();
        // A cut connection, or silence on all of them, suggests that the idle ones are dead too.
        // An allocator that is only slow keeps them, because new handshakes would slow it further.
        const isCut = isConnected && kind !== "timeout";
        if (!signal?.aborted && (isCut || this.#responses.hasStopped(started))) this.#closeIdle();
        resolve(new TransportError(message, kind, isConnected));
      };
      const abort = (): void => fail("cancelled", "broken");
      const broken = ({ message, code = "" }: NodeJS.ErrnoException): void => {
        const isTls =
          /^ERR_(SSL|TLS)_|CERT|VERIFY/.test(code) || (request.socket as TLSSocket | null)?.authorizationError;
        fail(message.trim() || code, isTls ? "tls" : "broken");
      };
      const timer = setTimeout(() => fail(`no response within ${Math.round(limitMs)} ms`, "timeout"), limitMs);
      signal?.addEventListener("abort", abort);
      request.on("error", broken);
      request.on("socket", (socket) => {
        isConnected = request.reusedSocket;
        if (isConnected) return;
        socket.once(this.isTls ? "secureConnect" : "connect", () => {
          isConnected = true;
        });
      });
      request.on("response", (response) => {
        const chunks: Buffer[] = [];
        let bytes = 0;
        response.on("error", broken);
        response.on("data", (chunk: Buffer) => {
          chunks.push(chunk);
          bytes += chunk.length;
          if (bytes > MAX_RESPONSE_BYTES) fail("the response is larger than 16 MiB", "broken");
        });
        response.on("end", () => {
          settle();
          this.#responses.record();
          const { statusCode: status = 0, headers } = response;
          const body = parse(Buffer.concat(chunks).toString(), token);
          resolve({
            status,
            body,
            retryAfter: headers["retry-after"],
            features: headers["stadion-features"]?.toString(),
          });
        });
      });
      request.end(body);
    });
  }

  close(): void {
    this.#isClosed = true;
    this.#retire();
  }

  /** Requests in flight finish, and their connections then close. */
  #retire(): void {
    this.#closeIdle();
    if (this.#agent) this.#agent.maxFreeSockets = 0;
    this.#agent = undefined;
  }

  #closeIdle(): void {
    for (const socket of Object.values(this.#agent?.freeSockets ?? {}).flat()) socket?.destroy();
  }
}

function parse(text: string, token: string | undefined): Body | undefined {
  try {
    const body = JSON.parse(text);
    // A proxy may quote the request's headers in its error.
    if (token && body.message) body.message = String(body.message).replaceAll(token, "[token]");
    return body?.constructor === Object ? body : undefined;
  } catch {
    return undefined;
  }
}
