/** What the processor and its clients share: limits, and the encoding of results. */
import { create, type MessageInitShape } from "@bufbuild/protobuf";
import type { GameServerAllocation } from "#api/allocation/gameserverallocation.ts";
import { errorInfoOf, unallocated } from "#api/allocation/response.ts";
import {
  type ProcessorMessageSchema,
  type ResponseWrapper,
  ResponseWrapperSchema,
} from "#proto/gen/allocation/processor_pb.ts";
import { AllocationError, fromReported } from "../allocation-error.ts";
import { fromDetails } from "../protocol/details.ts";
import { codeName, failureOfError, failureOfState, INVALID_REQUEST, toStatus } from "../protocol/failure.ts";
import { fromResponse, toResponse } from "../protocol/response.ts";

/** The gRPC health service name that is SERVING only on the leader. */
export const HEALTH_SERVICE = "processor";
export const MAX_BATCH_BYTES = 16 * 1024 * 1024;

export type Payload = MessageInitShape<typeof ProcessorMessageSchema>["payload"];

export function wrapResult(requestId: string, { status }: GameServerAllocation): ResponseWrapper {
  return create(
    ResponseWrapperSchema,
    status?.state === "Allocated"
      ? { requestId, result: { case: "response", value: toResponse(status) } }
      : { requestId, result: { case: "error", value: toStatus(failureOfState(status)) }, state: status?.state },
  );
}

export function wrapError(requestId: string, error: AllocationError): ResponseWrapper {
  return create(ResponseWrapperSchema, {
    requestId,
    result: { case: "error", value: toStatus(failureOfError(error)) },
    kubernetesStatus: error.status ? JSON.stringify(error.status) : "",
  });
}

/** Returns or throws what the processor's allocator did, so that callers see the same with and without a processor. */
export function unwrap(request: GameServerAllocation, wrapper: ResponseWrapper): GameServerAllocation {
  const { result, state, kubernetesStatus } = wrapper;
  if (result.case === "response") return fromResponse(request, result.value);
  if (result.case === undefined) throw new AllocationError("Internal", "empty response from processor");
  const { code, message } = result.value;
  const { errorInfo, ...details } = fromDetails(result.value.details);
  const pinnedCluster = errorInfo?.reason === "OUTCOME_UNKNOWN" ? errorInfo.metadata?.cluster : undefined;
  const routing = { ...details, ...(pinnedCluster !== undefined && { pinnedCluster }) };
  if (state === "UnAllocated" || state === "Contention") {
    const isImplied = !errorInfo?.metadata && errorInfo?.reason === errorInfoOf({ state }).reason;
    const { status } = unallocated(request, state, isImplied ? undefined : errorInfo);
    return { ...request, status: { ...status, ...routing } };
  }
  throw new AllocationError(code === INVALID_REQUEST ? "Invalid" : codeName(code), message, {
    // Without a reason, only a refusal is known to have allocated nothing.
    ...(kubernetesStatus ? { status: JSON.parse(kubernetesStatus) } : { outcomeUnknown: true }),
    ...fromReported(errorInfo),
    routing,
  });
}

/** The outgoing half of a stream. */
export class Outbox {
  readonly #queue: Payload[] = [];
  #wake = (): void => {};
  #ended = false;

  get isEmpty(): boolean {
    return this.#queue.length === 0;
  }

  send(payload: Payload): void {
    if (!this.#ended) this.#queue.push(payload);
    this.#wake();
  }

  /** Messages that are already queued are still sent. */
  end(): void {
    this.#ended = true;
    this.#wake();
  }

  async *messages(clientId = ""): AsyncIterable<MessageInitShape<typeof ProcessorMessageSchema>> {
    while (!this.#ended || !this.isEmpty) {
      if (this.isEmpty) {
        const { promise, resolve } = Promise.withResolvers<void>();
        this.#wake = resolve;
        await promise;
      }
      for (const payload of this.#queue.splice(0)) yield { clientId, payload };
    }
  }
}
