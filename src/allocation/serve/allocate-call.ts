/** `AllocationService.Allocate`, shared by gRPC and REST. */
import type { FeatureGates } from "#api/agones/feature-gates.ts";
import { withIdempotencyKey } from "#api/allocation/defaults.ts";
import { RPC_CODES } from "#net/grpc/rpc-error.ts";
import { warningHeaders } from "#net/http/warning-headers.ts";
import type { AllocationRequest, AllocationResponse } from "#proto/gen/allocation/allocation_pb.ts";
import type { Logger } from "#runtime/logger.ts";
import { isOverload, refusal, toAllocationError, withCodeOf } from "../allocation-error.ts";
import type { Allocate, CallOptions } from "../allocator.ts";
import { type Failure, failureHeaders, failureOfError, failureOfState } from "../protocol/failure.ts";
import type { Mistake } from "../protocol/mistakes.ts";
import { fromRequest } from "../protocol/request.ts";
import { toResponse } from "../protocol/response.ts";
import { type CountMistakes, fieldValidationOf, isDryRun } from "./request-options.ts";

/** Leaves room for the rest of an error in gRPC trailers, and in the 4 KiB that proxies often allow for headers. */
const MAX_WARNING_LENGTH = 1024;

/** A request with its headers and parameters, which are not validated yet. */
export interface Call extends Pick<CallOptions, "signal" | "timeoutMs"> {
  readonly request: AllocationRequest;
  readonly keyHeader?: string | null | undefined;
  readonly fieldValidation?: string | null | undefined;
  readonly dryRun?: readonly string[];
  readonly mistakes?: readonly Mistake[];
}

export type Outcome = { readonly headers: Readonly<Record<string, string>>; readonly isStrict: boolean } & (
  | { readonly response: AllocationResponse; readonly error?: undefined }
  | { readonly error: Failure; readonly response?: undefined }
);

/** Never rejects. */
export type AllocateCall = (call: Call) => Promise<Outcome>;

export interface AllocateCallOptions {
  readonly allocate: Allocate;
  readonly gates: FeatureGates;
  /** The HTTP status when no server matches. It also sets the gRPC code. Default: 429. */
  readonly unallocatedStatus?: number;
  readonly countMistakes?: CountMistakes | undefined;
  readonly log: Logger;
}

export function allocateCall(options: AllocateCallOptions): AllocateCall {
  const { allocate, gates, unallocatedStatus, countMistakes, log } = options;
  return async ({ request, keyHeader, fieldValidation, dryRun = [], mistakes = [], signal, timeoutMs }) => {
    let headers: Outcome["headers"] = {};
    let isStrict = false;
    try {
      const validation = fieldValidationOf(fieldValidation);
      isStrict = validation === "Strict";
      if (mistakes.length > 0 && validation !== "Ignore") {
        countMistakes?.(mistakes);
        const messages = mistakes.map(({ message }) => message);
        if (isStrict) throw refusal("BadRequest", `strict decoding error: ${messages.join(", ")}`);
        headers = warningHeaders(new Set(messages), MAX_WARNING_LENGTH) ?? {};
      }
      const allocation = withIdempotencyKey(fromRequest(request, gates), keyHeader);
      const { status } = await allocate(allocation, { signal, timeoutMs, dryRun: isDryRun(dryRun) });
      if (status?.state === "Allocated") return { response: toResponse(status), headers, isStrict };
      const error = failureOfState(status, unallocatedStatus);
      headers = { ...headers, ...failureHeaders(error) };
      return {
        ...(status && error.code === RPC_CODES.OK ? { response: toResponse(status) } : { error }),
        headers,
        isStrict,
      };
    } catch (cause) {
      const failed = toAllocationError(cause);
      const error = signal.aborted ? withCodeOf(signal.reason, failed) : failed;
      const isExpected = signal.aborted || error.status || error.code === "ResourceExhausted" || isOverload(error);
      if (!isExpected) log.error({ error }, "allocation failed");
      const failure = failureOfError(error);
      return { error: failure, headers: { ...headers, ...failureHeaders(failure) }, isStrict };
    }
  };
}
