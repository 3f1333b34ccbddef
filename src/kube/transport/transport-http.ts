import { attempt } from "#api/meta/attempt.ts";
import { parseJson, stringifyJson } from "#api/meta/json.ts";
import type { WatchEvent } from "#api/meta/object.ts";
import { messageOf } from "#runtime/describe-error.ts";
import { Semaphore } from "#runtime/semaphore.ts";
import { type ConnectionPool, openPool, type PoolResponse, type ServerAddress } from "./connection-pool.ts";
import { responseError } from "./response-error.ts";
import { type Transport, TransportError, type TransportRequest } from "./transport.ts";
import { watchLines } from "./watch-lines.ts";

/** A path in the address is prepended to every request path. */
export type HttpTransportOptions = ServerAddress & {
  /** A bearer token, or a function that supplies one for each request. */
  readonly token?: string | (() => Promise<string | undefined>);
  /** Maximum concurrent requests, excluding watches and text streams. Further requests queue. Default 32. */
  readonly connections?: number;
  /** Idle timeout before and during a response. Default 30 s. */
  readonly requestTimeoutMs?: number;
  /**
   * Longest silence of a watch that asked for bookmarks. Default 150 s. It catches a stalled proxy, which TCP keep-alive cannot.
   * A healthy watch can also be this quiet, so the caller should simply resume it.
   */
  readonly watchTimeoutMs?: number;
};

export interface HttpTransport extends Transport {
  /** Closes watches and idle connections, waits for in-flight requests, and rejects new ones. */
  close(): Promise<void>;
}

interface Pools {
  readonly requests: ConnectionPool;
  /** Watches and text streams get one connection each, so that they never block other requests. */
  readonly streams: ConnectionPool;
}

/**
 * An HTTP/1.1 transport that preserves 64-bit integers. A broken or timed-out connection throws `TransportError`, with
 * details in `cause`. Aborting a watch or text stream ends it without an error.
 */
export function httpTransport(options: HttpTransportOptions): HttpTransport {
  const { token, connections = 32, requestTimeoutMs = 30_000, watchTimeoutMs = 150_000 } = options;
  const headers = {
    accept: "application/json",
    "user-agent": "stadion",
  };
  const prefix = "socketPath" in options ? "" : new URL(options.origin).pathname.replace(/\/+$/, "");
  // A socket refuses connections once its accept backlog of a few hundred is full.
  const opening = new Semaphore(connections);
  let pools: Promise<Pools> | undefined;
  let closing: Promise<unknown> | undefined;

  const send = async (kind: keyof Pools, request: TransportRequest, bodyTimeoutMs: number): Promise<PoolResponse> => {
    request.signal?.throwIfAborted();
    if (closing) throw new TransportError("the transport is closed");
    const encoded = request.body === undefined ? undefined : (request.encode ?? stringifyJson)(request.body);
    return failing(request, async () => {
      pools ??= openPools(options, connections);
      const bearer = typeof token === "function" ? await token() : token;
      const response = await (await pools)[kind].request({
        method: request.method,
        path: `${prefix}${request.path}${queryText(request.query)}`,
        headers: {
          ...headers,
          ...request.headers,
          ...(bearer !== undefined && { authorization: `Bearer ${bearer}` }),
          ...(request.accept !== undefined && { accept: request.accept }),
          ...(encoded !== undefined && { "content-type": request.contentType ?? "application/json" }),
        },
        body: encoded,
        signal: request.signal,
        beforeSend: request.beforeSend,
        upgrade: request.upgrade,
        responseTimeoutMs: request.timeoutMs ?? requestTimeoutMs,
        bodyTimeoutMs,
      });
      request.onHeaders?.(response.headers);
      if (response.code >= 400) {
        const text = await response.text();
        throw responseError(
          response.code,
          attempt(() => parseJson(text)),
          response.headers["retry-after"],
        );
      }
      request.onResponse?.(response.code, response.warnings);
      return response;
    });
  };
  const openStream = (message: TransportRequest, bodyTimeoutMs: number) =>
    opening.run(() => send("streams", message, bodyTimeoutMs), message.signal);

  return {
    exchange: async (message) => {
      const answer = await send("requests", message, requestTimeoutMs);
      const text = await failing(message, () => answer.text());
      try {
        return parseJson(text);
      } catch (cause) {
        throw new TransportError(`${message.method} ${message.path} did not return JSON`, { cause });
      }
    },
    watch: async (message) => {
      const bookmarks = message.query?.allowWatchBookmarks === "true";
      const { body } = await openStream(message, bookmarks ? watchTimeoutMs : 0);
      return untilAborted<readonly WatchEvent[]>(message, watchLines(body));
    },
    text: async (message) => {
      const { body } = await openStream(message, 0);
      return untilAborted<Uint8Array>(message, body);
    },
    close: async () => {
      closing ??= (async () => {
        const open = await pools;
        open?.streams.destroy();
        await open?.requests.close();
      })();
      await closing;
    },
  };
}

async function openPools(address: ServerAddress, connections: number): Promise<Pools> {
  const [requests, streams] = await Promise.all([openPool(address, connections), openPool(address, undefined)]);
  return { requests, streams };
}

/** Wraps failures in `TransportError`, except for aborts and error responses. */
async function failing<T>({ method, path, signal }: TransportRequest, step: () => Promise<T>): Promise<T> {
  try {
    return await step();
  } catch (cause) {
    if (signal?.aborted) throw signal.reason;
    if (cause instanceof Error && cause.name === "StatusError") throw cause;
    throw new TransportError(`${method} ${path} failed: ${messageOf(cause)}`, { cause });
  }
}

async function* untilAborted<T>(request: TransportRequest, items: AsyncIterable<T>): AsyncGenerator<T> {
  try {
    yield* items;
  } catch (error) {
    if (request.signal?.aborted) return;
    if (error instanceof TransportError) throw error;
    throw new TransportError(`${request.method} ${request.path} was interrupted`, { cause: error });
  }
}

function queryText(query: TransportRequest["query"] = {}): string {
  const given = Object.entries(query).filter((entry): entry is [string, string] => entry[1] !== undefined);
  return given.length === 0 ? "" : `?${new URLSearchParams(given)}`;
}
