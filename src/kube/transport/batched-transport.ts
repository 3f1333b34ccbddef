import { LEASES } from "#api/core/resources.ts";
import {
  BATCH_PATH,
  type BatchedResponse,
  type BatchedWrite,
  isWriteMethod,
  MAX_BATCHED_WRITES,
} from "#api/meta/batch.ts";
import { isJsonObject, type JsonValue, stringifyJson } from "#api/meta/json.ts";
import { isRejected } from "#api/meta/status.ts";
import { responseError } from "./response-error.ts";
import { type Transport, TransportError, type TransportRequest } from "./transport.ts";

interface Waiting {
  readonly write: BatchedWrite;
  readonly resolve: (answer: JsonValue | Promise<JsonValue>) => void;
  readonly reject: (error: unknown) => void;
}

/** A batch responds only when all its writes are on disk, and a Lease must never wait for the disk. */
const LEASES_PREFIX = `/apis/${LEASES.group}/`;
/** In characters of JSON: a full batch of such bodies stays below the 3 MiB that a request may carry. */
const MAX_BODY_LENGTH = 8 * 1024;

/**
 * Combines the writes of one event loop turn into a single request to the embedded API server. Each write succeeds or
 * fails independently. If the connection breaks, all fail with its `TransportError` and none is retried.
 */
export function batchedTransport(transport: Transport): Transport {
  const waiting: Waiting[] = [];
  const sendAll = (): void => {
    while (waiting.length > 0) void send(transport, waiting.splice(0, MAX_BATCHED_WRITES));
  };
  return {
    exchange: async (request) => {
      if (!mayBeBatched(request)) return transport.exchange(request);
      if (waiting.length === 0) setImmediate(sendAll);
      return new Promise((resolve, reject) => waiting.push({ write: request, resolve, reject }));
    },
    watch: (request) => transport.watch(request),
    text: (request) => transport.text(request),
  };
}

function mayBeBatched(request: TransportRequest): request is BatchedWrite {
  const { method, path, body = null, query, accept, signal, onResponse } = request;
  if (query || accept || signal || onResponse) return false;
  return isWriteMethod(method) && !path.startsWith(LEASES_PREFIX) && stringifyJson(body).length <= MAX_BODY_LENGTH;
}

async function send(transport: Transport, batch: readonly Waiting[]): Promise<void> {
  try {
    const responses = batch.length > 1 ? await sendBatch(transport, batch) : undefined;
    for (const [position, { write, resolve, reject }] of batch.entries()) {
      const answer = responses?.[position];
      if (!answer) resolve(transport.exchange(write));
      else if (answer.code < 400) resolve(answer.body);
      else reject(responseError(answer.code, answer.body));
    }
  } catch (error) {
    for (const { reject } of batch) reject(error);
  }
}

/** Returns `undefined` if the batch itself is rejected, as by an older server. The individual writes may still be valid. */
async function sendBatch(
  transport: Transport,
  batch: readonly Waiting[],
): Promise<readonly BatchedResponse[] | undefined> {
  try {
    const reply = await transport.exchange({ method: "POST", path: BATCH_PATH, body: batch.map(({ write }) => write) });
    const responses = isJsonObject(reply) && reply.answers;
    if (Array.isArray(responses) && responses.length === batch.length) return responses;
    throw new TransportError(`wrong number of responses to a batch of ${batch.length} writes`);
  } catch (error) {
    if (isRejected(error)) return undefined;
    throw error;
  }
}
