/** What the dashboard's two servers have in common: the page's files, JSON bodies, and the form of responses. */
import { existsSync, readFileSync } from "node:fs";
import type { IncomingMessage, RequestListener, Server } from "node:http";
import { join } from "node:path";
import type { BytesResponse } from "#api/meta/exchange.ts";
import { checkJsonLimits, MAX_MESSAGE_VALUES } from "#api/meta/input-limits.ts";
import { isJsonObject, type JsonObject } from "#api/meta/json.ts";
import { badRequest, StatusError } from "#api/meta/status.ts";
import { decoding } from "#net/http/body-text.ts";
import { readBody } from "#net/http/read-body.ts";
import { respond } from "#net/http/respond.ts";
import { StadionError } from "#operations/errors.ts";
import { SECURITY_HEADERS } from "./access.ts";
import { explain } from "./errors.ts";

export const MAX_BODY_BYTES = 64 * 1024;
/** The page is always served from the build, even when this file runs from source. */
const ASSET_FOLDER = join(import.meta.dirname, import.meta.filename.endsWith(".ts") ? "../../dist" : ".");

/** The static files, by route. They hold no cluster data, so they need no session. */
export function loadAssets(): ReadonlyMap<string, BytesResponse> {
  if (!existsSync(join(ASSET_FOLDER, "dashboard.html")))
    throw new StadionError("Usage", 'the dashboard\'s page has not been built: run "npm run build" in the checkout');
  const asset = (name: string, type: string): BytesResponse => ok(type, readFileSync(join(ASSET_FOLDER, name)));
  return new Map([
    ["GET /", asset("dashboard.html", "text/html")],
    ["GET /dashboard.js", asset("dashboard.js", "text/javascript")],
    ["GET /dashboard.css", asset("dashboard.css", "text/css")],
  ]);
}

/** `signal` aborts when the response is complete, or its connection has closed. */
export type Handler = (request: IncomingMessage, signal: AbortSignal) => Promise<BytesResponse>;

export const listenerOf =
  (handle: Handler): RequestListener =>
  (request, response) => {
    const closed = new AbortController();
    response.setHeaders(SECURITY_HEADERS).once("close", () => closed.abort());
    handle(request, closed.signal)
      .catch((error: unknown) => ({
        ...json({ message: explain(error) }),
        status: error instanceof StatusError ? error.status.code : error instanceof StadionError ? 409 : 502,
      }))
      .then((result) => respond(response, result))
      .catch(() => response.destroy());
  };

/** Streams never end by themselves, so their connections are closed too. */
export async function closeServer(server: Server): Promise<void> {
  const closed = server[Symbol.asyncDispose]();
  server.closeAllConnections();
  await closed;
}

export const ok = (type: string, body: BytesResponse["body"]): BytesResponse => ({
  type: "bytes",
  status: 200,
  contentType: `${type}; charset=utf-8`,
  body,
});

export const json = (value: unknown): BytesResponse => ok("application/json", Buffer.from(JSON.stringify(value)));

export async function readJson(request: IncomingMessage): Promise<JsonObject> {
  const text = new TextDecoder().decode(await readBody(request, MAX_BODY_BYTES));
  const body: unknown = decoding("JSON", () => {
    checkJsonLimits(text, MAX_MESSAGE_VALUES);
    return JSON.parse(text);
  });
  if (!isJsonObject(body)) throw badRequest("The body must be a JSON object");
  return body;
}
