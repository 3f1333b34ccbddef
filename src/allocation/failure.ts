/** Why a request got no server. Whether it may have taken one nevertheless is part of its `Outcome`. */
import type { ErrorInfo, Reason } from "#api/allocation/error-info.ts";
import type { SelectorExplanation } from "#api/allocation/gameserverallocation.ts";
import type { Routing } from "#api/allocation/placement.ts";
import { type Status, StatusError, type StatusReason, statusError } from "#api/meta/status.ts";
import { type RpcCode, toRpcError } from "#net/grpc/rpc-error.ts";
import { fullAnnotationsInfo } from "#rules/allocation/full-annotations.ts";
import { TIMED_OUT } from "#runtime/deadline.ts";

/** A gRPC code, or `Invalid` for a request that failed validation. */
export type FailureCode = RpcCode | "Invalid";

export interface Failure extends Routing {
  readonly code: FailureCode;
  readonly message: string;
  readonly info: ErrorInfo;
  /** The aggregated API's error, if it is not an internal one. */
  readonly status?: Status | undefined;
  /** This cluster has no server, which the aggregated API reports as a success. Agones makes another cluster's an error. */
  readonly state?: "UnAllocated" | "Contention" | undefined;
  readonly explanation?: readonly SelectorExplanation[] | undefined;
  /** The key is pinned to a cluster that the request does not select, so that cluster was not asked. */
  readonly isPinnedElsewhere?: boolean;
  /** Says that a local cluster's store could not write when the request failed. */
  readonly storeFailure?: string;
  /** For the log. */
  readonly cause?: unknown;
}

/** Ends a request from inside a step. Throw it only where the step has taken no server. */
export class Refusal extends Error {
  override readonly name = "Refusal";
  readonly code: FailureCode;
  readonly failure: Failure;

  constructor(failure: Failure) {
    super(failure.message, { cause: failure.cause });
    this.code = failure.code;
    this.failure = failure;
  }
}

/** Clients of Agones match these messages. */
export const NO_SERVER = "there is no available GameServer to allocate";
export const CONTENTION = "too many concurrent requests have overwhelmed the system";
const NOT_UPDATED = "could not update the selected GameServer";

export const RETRY_AFTER_SECONDS = 1;

const REASONS_BY_CODE: Readonly<Partial<Record<FailureCode, Reason>>> = {
  Invalid: "INVALID_REQUEST",
  InvalidArgument: "INVALID_REQUEST",
  NotFound: "INVALID_REQUEST",
  Unimplemented: "INVALID_REQUEST",
  AlreadyExists: "KEY_REUSED",
  ResourceExhausted: "NO_SERVER",
  Aborted: "CONTENTION",
  Unauthenticated: "UNAUTHENTICATED",
  PermissionDenied: "PERMISSION_DENIED",
};

/** A peer that sends no reasons recognizes these errors by their messages. */
const OVERLOAD_PREFIX = "too many ";
const TOO_MANY_KEYS = `${OVERLOAD_PREFIX}new idempotency keys`;
const NO_KEYS =
  /^could not record the (idempotency key|exclusive key|world name): .*(cannot (create|get) resource|could not find the requested resource|returned 404 without a Status)/;

function usualReason(code: FailureCode, message: string): Reason {
  if (code === "Unavailable" && message.startsWith(OVERLOAD_PREFIX)) return "OVERLOADED";
  return NO_KEYS.test(message) ? "KEYS_UNAVAILABLE" : (REASONS_BY_CODE[code] ?? "UNAVAILABLE");
}

/** By default, the reason follows from the code. */
export const failure = (code: FailureCode, message: string, more: Partial<Failure> = {}): Failure => ({
  ...more,
  code,
  message,
  info: more.info ?? { reason: usualReason(code, message) },
});

const CODES_BY_REASON: Readonly<Partial<Record<StatusReason, FailureCode>>> = {
  Invalid: "Invalid",
  BadRequest: "InvalidArgument",
  RequestEntityTooLarge: "InvalidArgument",
  UnsupportedMediaType: "InvalidArgument",
  Unauthorized: "Unauthenticated",
  Forbidden: "PermissionDenied",
  NotFound: "NotFound",
  Conflict: "AlreadyExists",
  Gone: "FailedPrecondition",
  Timeout: "DeadlineExceeded",
  // ResourceExhausted would tell callers that there is no server.
  TooManyRequests: "Unavailable",
  ServiceUnavailable: "Unavailable",
};

/** Describes anything that was thrown. */
export function failureOf(error: unknown): Failure {
  if (error instanceof Refusal) return error.failure;
  if (error instanceof StatusError)
    return failure(CODES_BY_REASON[error.code] ?? "Unknown", error.message, { status: error.status });
  if (error === TIMED_OUT) return failure("DeadlineExceeded", TIMED_OUT.message);
  const { code, message } = toRpcError(error);
  return failure(code, message, { cause: error });
}

export const statusFailure = (...status: Parameters<typeof statusError>): Failure => failureOf(statusError(...status));

export const noServer = (state: NonNullable<Failure["state"]>, info?: ErrorInfo): Failure =>
  state === "Contention"
    ? failure("Aborted", CONTENTION, { state, info })
    : failure("ResourceExhausted", NO_SERVER, { state, info });

export const notUpdated = (cause: unknown): Failure =>
  failure("Unknown", NOT_UPDATED, { cause, info: fullAnnotationsInfo(cause) });

export const pluginFailed = (why: string): Failure =>
  failure("Unknown", `could not apply the Wasm plugin to the selected GameServer: ${why}`, {
    info: { reason: "PLUGIN_FAILED" },
  });

/** The request may be sent again. */
export const overloaded = (what: string, retryAfterSeconds = RETRY_AFTER_SECONDS): Failure =>
  statusFailure("TooManyRequests", OVERLOAD_PREFIX + what, { retryAfterSeconds });

export const isOverload = ({ info }: Failure): boolean => info.reason === "OVERLOADED";

/** The cluster cannot store AllocationKeys, as under Agones' roles, or has reached its limit. */
export const refusesKeys = ({ info, message }: Failure): boolean =>
  info.reason === "KEYS_UNAVAILABLE" || message.startsWith(TOO_MANY_KEYS);

/** A multi-cluster policy is missing or unusable. Agones has no code for that. */
export const badPolicy = (message: string, metadata?: ErrorInfo["metadata"]): Refusal =>
  new Refusal(failure("Unknown", message, { info: { reason: "BAD_POLICY", ...(metadata && { metadata }) } }));

/** The abort reason of waiting requests in a process that is stopping. */
export const SHUTTING_DOWN = new Refusal(statusFailure("ServiceUnavailable", "the allocator is shutting down"));
