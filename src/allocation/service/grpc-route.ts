/** `allocation.AllocationService` over gRPC. */
import { toBinary } from "@bufbuild/protobuf";
import { ConnectError, type ConnectRouter } from "@connectrpc/connect";
import {
  AllocationRequestSchema,
  AllocationResponseSchema,
  AllocationService,
} from "#proto/gen/allocation/allocation_pb.ts";
import type { Status } from "#proto/gen/google/rpc/status_pb.ts";
import type { Clock } from "#runtime/clock.ts";
import type { AllocateCall } from "./allocate-call.ts";
import type { GrpcMetrics } from "./grpc-metrics.ts";

/** Errors travel in trailers, which many clients limit to 8 KiB. Encoding can triple a message and adds a third to details. */
const MAX_MESSAGE_BYTES = 2048;
const MAX_DETAIL_BYTES = 4096;

export function addAllocationService(
  router: ConnectRouter,
  call: AllocateCall,
  { metrics, clock }: { readonly metrics?: GrpcMetrics; readonly clock: Clock },
): void {
  router.service(AllocationService, {
    allocate: async (request, context) => {
      const started = clock.monotonic();
      const options = { signal: context.signal, timeoutMs: context.timeoutMs() };
      const outcome = await call(request, context.requestHeader.get("idempotency-key"), options);
      // Connect's reason says whether the deadline passed or the caller cancelled.
      const reason = outcome.error && context.signal.aborted ? ConnectError.from(context.signal.reason) : undefined;
      const { response, error } = outcome;
      metrics?.({
        code: reason?.code ?? error?.code ?? 0,
        milliseconds: clock.monotonic() - started,
        receivedBytes: toBinary(AllocationRequestSchema, request).length,
        sentBytes: response ? toBinary(AllocationResponseSchema, response).length : 0,
      });
      if (error) throw reason ?? toConnectError(error);
      return response;
    },
  });
}

function toConnectError({ code, message, details }: Status): ConnectError {
  const error = new ConnectError(Buffer.from(message).toString("utf8", 0, MAX_MESSAGE_BYTES), code);
  let bytes = 0;
  for (const { typeUrl, value } of details) {
    bytes += typeUrl.length + value.length;
    if (bytes <= MAX_DETAIL_BYTES) error.details.push({ type: typeUrl.slice(typeUrl.lastIndexOf("/") + 1), value });
  }
  return error;
}
