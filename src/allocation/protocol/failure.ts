/** Maps every outcome other than Allocated to a gRPC status. */
import { create } from "@bufbuild/protobuf";
import { type ErrorInfo, isRetryable } from "#api/allocation/error-info.ts";
import type { GameServerAllocationStatus } from "#api/allocation/gameserverallocation.ts";
import { errorInfoOf } from "#api/allocation/response.ts";
import { RPC_CODES, type RpcCode } from "#net/grpc/rpc-error.ts";
import { type Status, StatusSchema } from "#proto/gen/google/rpc/status_pb.ts";
import { type AllocationError, RETRY_AFTER_SECONDS } from "../allocation-error.ts";
import { type Details, toDetails } from "./details.ts";

export const NO_SERVER = "there is no available GameServer to allocate";
export const CONTENTION = "too many concurrent requests have overwhelmed the system";
/** Not a gRPC code, but the one that Agones sends for an invalid request. */
export const INVALID_REQUEST = 422;

const UNALLOCATED_CODES: Readonly<Record<number, keyof typeof RPC_CODES>> = {
  200: "OK",
  400: "InvalidArgument",
  401: "Unauthenticated",
  403: "PermissionDenied",
  404: "NotFound",
  409: "AlreadyExists",
  499: "Canceled",
  500: "Internal",
  501: "Unimplemented",
  503: "Unavailable",
  504: "DeadlineExceeded",
};

export interface Failure extends Details {
  readonly code: number;
  readonly message: string;
  readonly errorInfo: ErrorInfo;
  /** Set if a repeat is safe and can succeed. */
  readonly retryAfterSeconds: number | undefined;
}

/** `unallocatedHttpStatus` chooses the code for UnAllocated by its HTTP equivalent. */
export function failureOfState(status: GameServerAllocationStatus | undefined, unallocatedHttpStatus = 429): Failure {
  const errorInfo = errorInfoOf(status);
  const isContention = status?.state === "Contention";
  return {
    code: RPC_CODES[isContention ? "Aborted" : (UNALLOCATED_CODES[unallocatedHttpStatus] ?? "ResourceExhausted")],
    message: isContention ? CONTENTION : NO_SERVER,
    errorInfo,
    retryAfterSeconds: isRetryable(errorInfo) ? RETRY_AFTER_SECONDS : undefined,
    clusters: status?.clusters,
    explanation: status?.explanation,
  };
}

export const failureOfError = ({ code, message, reported, retryAfterSeconds, routing }: AllocationError): Failure => ({
  code: code === "Invalid" ? INVALID_REQUEST : RPC_CODES[code],
  message,
  errorInfo: reported,
  retryAfterSeconds,
  clusters: routing.clusters,
});

export const toStatus = ({ code, message, ...details }: Pick<Failure, "code" | "message"> & Details): Status =>
  create(StatusSchema, { code, message, details: toDetails(details) });

/** For clients that do not read the details. */
export const failureHeaders = ({ errorInfo, retryAfterSeconds }: Failure): Record<string, string> => ({
  "stadion-reason": errorInfo.reason,
  ...(retryAfterSeconds !== undefined && { "retry-after": String(retryAfterSeconds) }),
});

export function codeName(code: number): RpcCode {
  const [name = "Unknown"] = Object.entries(RPC_CODES).find(([, number]) => number === code && number !== 0) ?? [];
  return name as RpcCode;
}
