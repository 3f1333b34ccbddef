/** What the processor and its clients share: limits, and the encoding of results. */
import { create, type MessageInitShape } from "@bufbuild/protobuf";
import type { GameServerAllocation, GameServerAllocationStatus } from "#api/allocation/gameserverallocation.ts";
import {
  type ProcessorMessageSchema,
  type ResponseWrapper,
  ResponseWrapperSchema,
} from "#proto/gen/allocation/processor_pb.ts";
import type { Match } from "#proto/gen/stadion/matches/v1/matches_pb.ts";
import { failure, noServer } from "../failure.ts";
import { allocated, type Failed, failed, type Outcome, refused, withReportedInfo } from "../outcome.ts";
import { fromDetails } from "../protocol/details.ts";
import { fromResponse, toResponse } from "../protocol/response.ts";
import { codeName, INVALID_REQUEST, toRpcFailure, toStatus } from "../protocol/rpc-failure.ts";

/** The gRPC health service name that is SERVING only on the leader. */
export const HEALTH_SERVICE = "processor";
export const MAX_BATCH_BYTES = 16 * 1024 * 1024;

export type Payload = MessageInitShape<typeof ProcessorMessageSchema>["payload"];

export function wrap(requestId: string, outcome: Outcome): ResponseWrapper {
  if (outcome.type !== "allocated") return wrapFailure(requestId, outcome);
  const value = toResponse(outcome.response.status as GameServerAllocationStatus);
  return create(ResponseWrapperSchema, { requestId, result: { case: "response", value } });
}

export const wrapJoin = (requestId: string, value: Match): ResponseWrapper =>
  create(ResponseWrapperSchema, { requestId, result: { case: "match", value } });

function wrapFailure(requestId: string, outcome: Failed): ResponseWrapper {
  const { state, status } = outcome.failure;
  return create(ResponseWrapperSchema, {
    requestId,
    result: { case: "error", value: toStatus(toRpcFailure(outcome)) },
    state,
    kubernetesStatus: status ? JSON.stringify(status) : "",
  });
}

/** The outcome in the processor, so that callers see the same with and without one. */
export const unwrap = (request: GameServerAllocation, response: ResponseWrapper): Outcome =>
  response.result.case === "response"
    ? allocated(fromResponse(request, response.result.value))
    : unwrapFailure(response);

export const unwrapJoin = (response: ResponseWrapper): Outcome<Match> =>
  response.result.case === "match" ? allocated(response.result.value) : unwrapFailure(response);

function unwrapFailure({ result, state, kubernetesStatus }: ResponseWrapper): Failed {
  if (result.case !== "error") return refused(failure("Internal", "empty response from processor"));
  const { code, message } = result.value;
  const { errorInfo, ...details } = fromDetails(result.value.details);
  const pinnedCluster = errorInfo?.reason === "OUTCOME_UNKNOWN" ? errorInfo.metadata?.cluster : undefined;
  const status = kubernetesStatus ? JSON.parse(kubernetesStatus) : undefined;
  const cause =
    state === "UnAllocated" || state === "Contention"
      ? noServer(state)
      : failure(code === INVALID_REQUEST ? "Invalid" : codeName(code), message, { status });
  // Without a reason, only these are known to have allocated nothing.
  return withReportedInfo(failed({ ...cause, ...details, pinnedCluster }, !cause.state && !status), errorInfo);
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
