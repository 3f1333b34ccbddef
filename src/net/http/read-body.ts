import type { IncomingMessage } from "node:http";
import { badRequest, statusError } from "#api/meta/status.ts";

/** The same request size limit as in Kubernetes. */
export const MAX_BODY_BYTES = 3 * 1024 * 1024;

/** Reads the body, if any. Rejects with RequestEntityTooLarge or UnsupportedMediaType, or if the client disconnects. */
export async function readBody(request: IncomingMessage, limit = MAX_BODY_BYTES): Promise<Uint8Array | undefined> {
  const encoding = request.headers["content-encoding"];
  if (encoding && encoding !== "identity")
    throw statusError("UnsupportedMediaType", `the content encoding ${JSON.stringify(encoding)} is not supported`);
  if (Number(request.headers["content-length"] ?? 0) > limit) throw tooLarge(limit);
  const chunks: Buffer[] = [];
  let size = 0;
  for await (const chunk of request as AsyncIterable<Buffer>) {
    size += chunk.length;
    if (size > limit) throw tooLarge(limit);
    chunks.push(chunk);
  }
  // HTTP/2 reports a request that was reset as complete.
  if (!request.complete || request.aborted) throw badRequest("the request ended before its body was complete");
  return size === 0 ? undefined : chunks.length === 1 ? chunks[0] : Buffer.concat(chunks, size);
}

const tooLarge = (limit: number) =>
  statusError("RequestEntityTooLarge", `the request is too large: limit is ${limit} bytes`);
