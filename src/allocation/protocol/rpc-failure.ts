/** Maps every outcome other than Allocated to a gRPC status. */

import { create } from "@bufbuild/protobuf";
import type { ErrorInfo } from "#api/allocation/error-info.ts";
import type { GameServerAllocationStatus } from "#api/allocation/gameserverallocation.ts";
import { RPC_CODES, type RpcCode } from "#net/grpc/rpc-error.ts";
import { type Status, StatusSchema } from "#proto/gen/google/rpc/status_pb.ts";
import { type Failed, reportedInfo, retryAfterSeconds } from "../outcome.ts";
import { type Details, toDetails } from "./details.ts";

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

export interface RpcFailure extends Details {
  readonly code: number;
  readonly message: string;
  readonly errorInfo: ErrorInfo;
  /** Set if a repeat is safe and can succeed. */
  readonly retryAfterSeconds: number | undefined;
}

/** `unallocatedHttpStatus` chooses the code for UnAllocated by its HTTP equivalent. */
export function toRpcFailure(outcome: Failed, unallocatedHttpStatus = 429): RpcFailure {
  const { code, state, message, clusters, explanation } = outcome.failure;
  const name = (state === "UnAllocated" && UNALLOCATED_CODES[unallocatedHttpStatus]) || code;
  return {
    code: name === "Invalid" ? INVALID_REQUEST : RPC_CODES[name],
    message,
    errorInfo: reportedInfo(outcome),
    retryAfterSeconds: retryAfterSeconds(outcome),
    clusters,
    explanation,
  };
}

export const toStatus = ({ code, message, ...details }: Pick<RpcFailure, "code" | "message"> & Details): Status =>
  create(StatusSchema, { code, message, details: toDetails(details) });

/** For clients that do not read the details. */
export const failureHeaders = ({ errorInfo, retryAfterSeconds }: RpcFailure): Record<string, string> => ({
  "stadion-reason": errorInfo.reason,
  ...(retryAfterSeconds !== undefined && { "retry-after": String(retryAfterSeconds) }),
});

export function codeName(code: number): RpcCode {
  const [name = "Unknown"] = Object.entries(RPC_CODES).find(([, number]) => number === code && number !== 0) ?? [];
  return name as RpcCode;
}

/** The status of a request for which this cluster has no server. */
export function unallocatedStatus(outcome: Failed): GameServerAllocationStatus {
  const { state = "UnAllocated", explanation, clusters, pinnedCluster } = outcome.failure;
  return {
    state,
    gameServerName: "",
    source: "",
    ...(explanation && { explanation }),
    ...(clusters && { clusters }),
    ...(pinnedCluster !== undefined && { pinnedCluster }),
  };
}
