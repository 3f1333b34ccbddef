/** Writes HTTP responses. */
import { once } from "node:events";
import type { ServerResponse } from "node:http";
import type { ApiResponse, BytesResponse, JsonResponse, WatchResponse } from "#api/meta/exchange.ts";
import { stringifyJson } from "#api/meta/json.ts";
import { allowPausedReader } from "./peer-limits.ts";
import { respondUpgrade } from "./upgrades.ts";

/** The response for an unknown path. */
export const pageNotFound: BytesResponse = {
  type: "bytes",
  status: 404,
  contentType: "text/plain; charset=utf-8",
  headers: { "x-content-type-options": "nosniff" },
  body: new TextEncoder().encode("404 page not found\n"),
};

const JSON_TYPE = "application/json";
/** Long lists and event batches are written in chunks of this size, yielding to other requests in between. */
const CHUNK_BYTES = 256 * 1024;

/** Sends a response until it is complete or the client disconnects. */
export async function respond(response: ServerResponse, apiResponse: ApiResponse): Promise<void> {
  switch (apiResponse.type) {
    case "json":
      return respondJson(response, apiResponse);
    case "bytes":
      return respondBytes(response, apiResponse);
    case "watch":
      return respondWatch(response, apiResponse);
    case "upgrade":
      return respondUpgrade(response, apiResponse);
  }
}

async function respondJson(response: ServerResponse, apiResponse: JsonResponse): Promise<void> {
  const headers = { "content-type": JSON_TYPE, "cache-control": "no-cache, private", ...apiResponse.headers };
  if (!apiResponse.parts) {
    const body = apiResponse.encoded?.() ?? Buffer.from(stringifyJson(apiResponse.value));
    response.writeHead(apiResponse.status, { ...headers, "content-length": body.length });
    response.end(body);
    return;
  }
  response.writeHead(apiResponse.status, headers);
  if (await sendParts(response, apiResponse.parts())) response.end();
}

/** Returns false if the client disconnected. */
async function sendParts(response: ServerResponse, parts: Iterable<Uint8Array>): Promise<boolean> {
  let gathered: Uint8Array[] = [];
  let size = 0;
  for (const part of parts) {
    gathered.push(part);
    size += part.length;
    if (size < CHUNK_BYTES) continue;
    if (!(await send(response, Buffer.concat(gathered, size)))) return false;
    gathered = [];
    size = 0;
    await new Promise<void>((resolve) => setImmediate(resolve));
  }
  return send(response, Buffer.concat(gathered, size));
}

async function respondBytes(response: ServerResponse, apiResponse: BytesResponse): Promise<void> {
  const headers = { "content-type": apiResponse.contentType, ...apiResponse.headers };
  const { body } = apiResponse;
  if (body instanceof Uint8Array) {
    response.writeHead(apiResponse.status, { ...headers, "content-length": body.length });
    response.end(body);
    return;
  }
  allowPausedReader(response);
  response.writeHead(apiResponse.status, headers);
  response.flushHeaders();
  for await (const chunk of body) if (!(await send(response, chunk))) return;
  response.end();
}

async function respondWatch(response: ServerResponse, apiResponse: WatchResponse): Promise<void> {
  response.writeHead(apiResponse.status, { "content-type": JSON_TYPE, "cache-control": "no-cache, private" });
  response.flushHeaders();
  for await (const frames of apiResponse.events) {
    const parts = frames.flatMap((frame) => frame.parts());
    if (!(await sendParts(response, parts))) return;
  }
  response.end();
}

/** Returns false if the client disconnected. */
async function send(response: ServerResponse, chunk: Uint8Array): Promise<boolean> {
  if (response.destroyed) return false;
  return response.write(chunk) || drained(response);
}

async function drained(response: ServerResponse): Promise<boolean> {
  if (!response.writableNeedDrain) return !response.destroyed;
  const gone = new AbortController();
  const close = () => gone.abort();
  response.once("close", close);
  try {
    if (response.destroyed) return false;
    await once(response, "drain", { signal: gone.signal });
    return true;
  } catch {
    return false;
  } finally {
    response.off("close", close);
  }
}
