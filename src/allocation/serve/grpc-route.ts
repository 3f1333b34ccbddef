/** `allocation.AllocationService` over gRPC. */
import { create, toBinary } from "@bufbuild/protobuf";
import { type Any, anyPack } from "@bufbuild/protobuf/wkt";
import {
  ConnectError,
  type ConnectRouter,
  type ContextValues,
  createContextKey,
  createContextValues,
  encodeBinaryHeader,
  type HandlerContext,
} from "@connectrpc/connect";
import {
  AllocationRequestSchema,
  AllocationResponseSchema,
  AllocationService,
} from "#proto/gen/allocation/allocation_pb.ts";
import { RetryInfoSchema } from "#proto/gen/google/rpc/error_details_pb.ts";
import { StatusSchema } from "#proto/gen/google/rpc/status_pb.ts";
import type { Clock } from "#runtime/clock.ts";
import { toDetails } from "../protocol/details.ts";
import { mistakesInMessage } from "../protocol/mistakes.ts";
import { failureHeaders, type RpcFailure, toStatus } from "../protocol/rpc-failure.ts";
import type { AllocateCall, Arrival, Reply } from "./allocate-call.ts";
import { encodeOnce } from "./encode-once.ts";
import type { GrpcMetrics } from "./grpc-metrics.ts";

/** Errors travel in trailers, which many clients limit to 8 KiB. Encoding can triple a message and adds a third to details. */
export const MAX_MESSAGE_BYTES = 2048;
export const MAX_DETAIL_BYTES = 4096;

const ARRIVAL = createContextKey<Arrival | undefined>(undefined);

/** Every call of the service needs this. */
export const contextOf = (arrival: Arrival): ContextValues => createContextValues().set(ARRIVAL, arrival);

export const arrivalOf = ({ values }: HandlerContext): Arrival => values.get(ARRIVAL) as Arrival;

export function addAllocationService(
  router: ConnectRouter,
  call: AllocateCall,
  { metrics, clock }: { readonly metrics?: GrpcMetrics; readonly clock: Clock },
): void {
  router.service(AllocationService, {
    allocate: async (request, context) => {
      const started = clock.monotonic();
      const { requestHeader: metadata, signal } = context;
      const dryRun = metadata.get("dry-run");
      const reply = await call({
        request,
        keyHeader: metadata.get("idempotency-key"),
        fieldValidation: metadata.get("field-validation"),
        dryRun: dryRun === null ? [] : [dryRun],
        mistakes: mistakesInMessage(request),
        arrival: arrivalOf(context),
        signal,
      });
      // Connect's reason says whether the deadline passed or the caller cancelled.
      const reason = reply.error && context.signal.aborted ? ConnectError.from(context.signal.reason) : undefined;
      const { response, error, headers } = reply;
      metrics?.({
        code: reason?.code ?? error?.code ?? 0,
        milliseconds: clock.monotonic() - started,
        receivedBytes: toBinary(AllocationRequestSchema, request).length,
        sentBytes: response ? toBinary(AllocationResponseSchema, response).length : 0,
      });
      if (error) throw reason ?? toConnectError(error, headers);
      for (const [name, value] of Object.entries(headers)) context.responseHeader.set(name, value);
      return response;
    },
  });
}

/** `grpc-retry-pushback-ms` is not used, because it would replace the jittered delays of a client's retry policy. */
const detailsOf = encodeOnce(({ errorInfo, retryAfterSeconds, clusters, explanation }): Any[] => {
  const retry = retryAfterSeconds && create(RetryInfoSchema, { retryDelay: { seconds: BigInt(retryAfterSeconds) } });
  return [
    ...toDetails({ errorInfo }),
    ...(retry ? [anyPack(RetryInfoSchema, retry)] : []),
    ...toDetails({ clusters, explanation }),
  ];
});

/** The trailers of a call that is refused unread. */
export const trailersOf = encodeOnce((failure): Record<string, string> => {
  const status = toBinary(StatusSchema, { ...toStatus(failure), details: detailsOf(failure) });
  return { ...failureHeaders(failure), "grpc-status-details-bin": encodeBinaryHeader(status) };
});

export function toConnectError(failure: RpcFailure, headers: Reply["headers"]): ConnectError {
  const message = Buffer.from(failure.message).toString("utf8", 0, MAX_MESSAGE_BYTES);
  const error = new ConnectError(message, failure.code, headers);
  // A warning takes room from the details, but not from the reason.
  let bytes = 2 * (headers.warning?.length ?? 0);
  for (const { typeUrl, value } of detailsOf(failure)) {
    bytes += typeUrl.length + value.length;
    if (bytes <= MAX_DETAIL_BYTES) error.details.push({ type: typeUrl.slice(typeUrl.lastIndexOf("/") + 1), value });
  }
  return error;
}
