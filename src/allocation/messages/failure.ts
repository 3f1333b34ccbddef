/** Maps every outcome other than Allocated to a gRPC status. */
import { create } from "@bufbuild/protobuf";
import type { GameServerAllocationStatus } from "#api/allocation/gameserverallocation.ts";
import { RPC_CODES, type RpcCode } from "#net/grpc/rpc-error.ts";
import { type Status, StatusSchema } from "#proto/gen/google/rpc/status_pb.ts";
import type { AllocationError } from "../allocation-error.ts";
import { toDetails } from "./details.ts";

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

/** `unallocatedHttpStatus` chooses the code for UnAllocated by its HTTP equivalent. */
export function statusOfState(status: GameServerAllocationStatus | undefined, unallocatedHttpStatus = 429): Status {
  const details = toDetails(status);
  if (status?.state === "Contention")
    return create(StatusSchema, { code: RPC_CODES.Aborted, message: CONTENTION, details });
  const code = RPC_CODES[UNALLOCATED_CODES[unallocatedHttpStatus] ?? "ResourceExhausted"];
  return create(StatusSchema, { code, message: NO_SERVER, details });
}

export const statusOfError = ({ code, message, routing }: AllocationError): Status =>
  create(StatusSchema, {
    code: code === "Invalid" ? INVALID_REQUEST : RPC_CODES[code],
    message,
    details: toDetails(routing),
  });

export function codeName(code: number): RpcCode {
  const [name = "Unknown"] = Object.entries(RPC_CODES).find(([, number]) => number === code && number !== 0) ?? [];
  return name as RpcCode;
}
