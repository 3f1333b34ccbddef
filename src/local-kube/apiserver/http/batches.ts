import { BATCH_PATH, type BatchedWrite, isWriteMethod, MAX_BATCHED_WRITES, WRITE_METHODS } from "#api/meta/batch.ts";
import type { ApiHandler, ApiRequest, ApiResponse } from "#api/meta/exchange.ts";
import { isJsonObject, type JsonValue, stringifyJson } from "#api/meta/json.ts";
import { badRequest, StatusError } from "#api/meta/status.ts";
import { statusResponse } from "#net/http/api-listener.ts";
import { decodeJson, JSON_TYPE } from "#net/http/body-text.ts";

/** Adds batch support (`api/meta/batch.ts`) to a handler. The writes run concurrently, each with the batch's query. */
export function withBatches(handler: ApiHandler): ApiHandler {
  return (request) =>
    request.path === BATCH_PATH && request.method === "POST" ? serveBatch(handler, request) : handler(request);
}

async function serveBatch(handler: ApiHandler, { body, query, user, signal }: ApiRequest): Promise<ApiResponse> {
  let writes: readonly BatchedWrite[];
  try {
    writes = writesOf(body instanceof Uint8Array ? decodeJson(body, { findDuplicates: false }).value : body);
  } catch (error) {
    if (error instanceof StatusError) return statusResponse(error.status);
    throw error;
  }
  const responses = await Promise.all(
    writes.map(({ method, path, contentType = JSON_TYPE, body }) =>
      handler({ method, path, query, headers: { "content-type": contentType }, body, user, signal }),
    ),
  );
  return { type: "bytes", status: 200, contentType: JSON_TYPE, body: encoded(responses) };
}

/** Throws BadRequest. */
function writesOf(batch: JsonValue | undefined): readonly BatchedWrite[] {
  if (!Array.isArray(batch)) throw badRequest("a batch must be a list of writes");
  if (batch.length > MAX_BATCHED_WRITES)
    throw badRequest(`a batch must have at most ${MAX_BATCHED_WRITES} writes, got ${batch.length}`);
  for (const [position, write] of batch.entries()) {
    const wrong = (field: string, rule: string, value: unknown) =>
      badRequest(`[${position}]${field} must be ${rule}, not ${stringifyJson(value ?? null)}`);
    if (!isJsonObject(write)) throw wrong("", "an object", write);
    const { method, path, contentType = JSON_TYPE } = write;
    if (!isWriteMethod(method)) throw wrong(".method", `one of ${WRITE_METHODS.join(", ")}`, method);
    if (typeof path !== "string" || !/^\/[^?]*$/.test(path)) throw wrong(".path", "a path without a query", path);
    if (typeof contentType !== "string") throw wrong(".contentType", "a string", contentType);
  }
  return batch;
}

/** Reuses the store's cached JSON for objects. */
function encoded(responses: readonly ApiResponse[]): Uint8Array {
  const parts = responses.flatMap((response, position) => [
    `${position === 0 ? "" : ","}{"code":${response.status},"body":`,
    response.type === "json" ? (response.encoded?.() ?? stringifyJson(response.value)) : "null",
    "}",
  ]);
  return Buffer.concat(
    ['{"answers":[', ...parts, "]}"].map((part) => (typeof part === "string" ? Buffer.from(part) : part)),
  );
}
