import { setMaxListeners } from "node:events";
import type { ApiHandler, ApiResponse, UserInfo, WatchResponse } from "#api/meta/exchange.ts";
import { parseJson } from "#api/meta/json.ts";
import type { WatchEvent } from "#api/meta/object.ts";
import { unlessAborted } from "#runtime/runnable.ts";
import { responseError } from "./response-error.ts";
import { type Transport, TransportError, type TransportRequest } from "./transport.ts";
import { wireValue } from "./wire-value.ts";

/**
 * Calls the API handler directly as `user`, without serialization. Returned objects are shared with the server and
 * read-only. An aborted request rejects immediately with the signal's reason, even if the handler continues. An aborted
 * watch ends without an error.
 */
export function inProcessTransport(handler: ApiHandler, user: UserInfo): Transport {
  const never = new AbortController().signal;
  setMaxListeners(0, never);
  const answer = async (request: TransportRequest, accept: string): Promise<ApiResponse> => {
    const signal = request.signal ?? never;
    signal.throwIfAborted();
    const pending = call(handler, request, accept, user, signal);
    const response = await (request.signal ? unlessAborted(pending, request.signal) : pending);
    if (response.status < 400) return response;
    throw responseError(response.status, response.type === "json" ? response.value : undefined);
  };

  return {
    exchange: async (request) => {
      const response = await answer(request, request.accept ?? "application/json");
      if (response.type === "json") return response.value;
      if (response.type === "bytes") return parseJson(await textOf(response.body));
      throw new TransportError(`${request.method} ${request.path} unexpectedly returned a watch`);
    },
    watch: async (request) => {
      const response = await answer(request, request.accept ?? "application/json");
      if (response.type === "watch") return watchEvents(response, request.signal);
      throw new TransportError(`${request.method} ${request.path} did not return a watch`);
    },
    text: async (request) => {
      const response = await answer(request, "*/*");
      if (response.type !== "bytes") throw new TransportError(`${request.method} ${request.path} did not return text`);
      return response.body instanceof Uint8Array ? once(response.body) : response.body;
    },
  };
}

async function call(
  handler: ApiHandler,
  { method, path, query = {}, headers, contentType, body }: TransportRequest,
  accept: string,
  user: UserInfo,
  signal: AbortSignal,
): Promise<ApiResponse> {
  const search = new URLSearchParams();
  for (const [name, value] of Object.entries(query)) if (value !== undefined) search.set(name, value);
  try {
    return await handler({
      method,
      path,
      query: search,
      headers: { ...headers, accept, ...(body !== undefined && { "content-type": contentType ?? "application/json" }) },
      ...(body !== undefined && { body: wireValue(body) }),
      user,
      signal,
    });
  } catch (cause) {
    throw new TransportError(`${method} ${path} failed in the API server`, { cause });
  }
}

async function* watchEvents(response: WatchResponse, signal?: AbortSignal): AsyncGenerator<readonly WatchEvent[]> {
  const batches = response.events[Symbol.asyncIterator]();
  try {
    while (!signal?.aborted) {
      const next = await (signal ? unlessAborted(batches.next(), signal) : batches.next());
      if (next.done) return;
      yield next.value.map(({ event }) => event);
    }
  } catch (error) {
    if (!signal?.aborted) throw error;
  } finally {
    // Not awaited: a generator blocked in `next` would block the reader too.
    batches.return?.()?.catch(() => {});
  }
}

async function* once(bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  yield bytes;
}

async function textOf(body: Uint8Array | AsyncIterable<Uint8Array>): Promise<string> {
  return Buffer.concat(body instanceof Uint8Array ? [body] : await Array.fromAsync(body)).toString("utf8");
}
