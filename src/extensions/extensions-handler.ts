/** Handles the extensions server's requests: admission reviews and aggregated API groups. */
import type { AdmissionPlugin, ApiGroup } from "#api/meta/admission.ts";
import type { ApiHandler, ApiRequest, ApiResponse, BytesResponse, JsonResponse } from "#api/meta/exchange.ts";
import { MAX_MESSAGE_VALUES, MAX_OBJECT_VALUES } from "#api/meta/input-limits.ts";
import type { JsonObject, JsonValue } from "#api/meta/json.ts";
import { StatusError, statusError } from "#api/meta/status.ts";
import { statusResponse } from "#net/http/api-listener.ts";
import { decodeJson, decodeYaml, JSON_TYPE, mediaTypeOf, YAML_TYPE } from "#net/http/body-text.ts";
import { pageNotFound } from "#net/http/respond.ts";
import { messageOf } from "#runtime/describe-error.ts";
import type { Logger } from "#runtime/logger.ts";
import { handleReview } from "./admission-review.ts";
import { podFieldTracking } from "./field-tracking.ts";
import { negotiated } from "./negotiation.ts";

export interface ExtensionsOptions {
  readonly admission: readonly AdmissionPlugin[];
  readonly groups: readonly ApiGroup[];
  readonly log: Logger;
}

/** A review holds the new object, the old one and a few fields of its own. */
export const MAX_REVIEW_VALUES = 2 * MAX_OBJECT_VALUES + 10_000;

type Review = (body: JsonValue | undefined) => Promise<JsonObject>;

/** Every error is returned as a Status. Unexpected errors are logged and returned as 500. */
export function createExtensionsHandler({ admission, groups, log }: ExtensionsOptions): ApiHandler {
  const reviews = new Map<string, Review>([
    ["/mutate", (body) => handleReview(admission, "mutate", body)],
    ["/validate", (body) => handleReview(admission, "validate", body)],
    ["/clear-managed-fields", (body) => handleReview([podFieldTracking], "mutate", body)],
  ]);
  return async (request) => {
    try {
      const review = reviews.get(request.path);
      if (review) return await serveReview(review, request);
      return negotiated(await serveGroup(groups, request), request.headers.accept);
    } catch (error) {
      if (error instanceof StatusError) return negotiated(statusResponse(error.status), request.headers.accept);
      log.error({ error, method: request.method, path: request.path }, "request failed");
      return statusResponse(statusError("InternalError", messageOf(error)).status);
    }
  };
}

async function serveReview(review: Review, request: ApiRequest): Promise<ApiResponse> {
  if (request.method !== "POST") throw statusError("MethodNotAllowed", "Method not supported");
  let body: JsonValue | undefined;
  try {
    body = decodedBody(request, MAX_REVIEW_VALUES);
  } catch (error) {
    // As in Agones, every invalid review body gets the same status code.
    throw statusError("InternalError", messageOf(error));
  }
  return json(await review(body));
}

async function serveGroup(groups: readonly ApiGroup[], request: ApiRequest): Promise<ApiResponse> {
  const { method, path } = request;
  if (path === "/") return empty(200);
  // A 406 makes the aggregator fall back from aggregated to per-group discovery.
  if (path === "/apis") return empty(406);
  if (path === "/openapi/v2") return json({ info: { title: groups[0]?.group ?? "" }, paths: null });
  if (path === "/openapi/v3") return json({ paths: Object.fromEntries(groups.map(openApiEntry)) });
  for (const group of groups) {
    const place = placeOf(group);
    if (method === "GET" && path === `/openapi/v3/${place}`) return json(group.openApi());
    if (method === "GET" && path === `/${place}`) return json(resourceList(group));
    if (path.startsWith(`/${place}/`))
      return group.handle({ ...request, body: decodedBody(request, MAX_MESSAGE_VALUES) });
  }
  return pageNotFound;
}

const placeOf = ({ group, version }: ApiGroup): string => `apis/${group}/${version}`;

const openApiEntry = (group: ApiGroup): [string, JsonObject] => [
  placeOf(group),
  { serverRelativeURL: `/openapi/v3/${placeOf(group)}` },
];

function resourceList({ group, version, resources }: ApiGroup): JsonObject {
  return {
    kind: "APIResourceList",
    apiVersion: "v1",
    groupVersion: `${group}/${version}`,
    resources: resources as unknown as JsonObject[],
  };
}

/** Throws BadRequest or UnsupportedMediaType. */
function decodedBody({ body, headers }: ApiRequest, maxValues: number): JsonValue | undefined {
  if (!(body instanceof Uint8Array)) return body;
  const mediaType = mediaTypeOf(headers["content-type"]);
  if (mediaType === JSON_TYPE) return decodeJson(body, { findDuplicates: false, maxValues }).value;
  if (mediaType === YAML_TYPE) return decodeYaml(body, maxValues);
  throw statusError("UnsupportedMediaType", `Could not find deserializer for ${JSON.stringify(mediaType)}`);
}

const json = (value: JsonObject): JsonResponse => ({ type: "json", status: 200, value });

const text = (status: number, body: string): BytesResponse => ({
  type: "bytes",
  status,
  contentType: "text/plain; charset=utf-8",
  body: new TextEncoder().encode(body),
});
const empty = (status: number) => text(status, "");
