/** The Kubernetes `Status` response, and the error class that carries it. */
import { type FieldError, lengthOfError } from "./field.ts";
import { reportable } from "./input-limits.ts";
import { quoted } from "./quote.ts";

export type StatusReason =
  | "BadRequest"
  | "Unauthorized"
  | "Forbidden"
  | "NotFound"
  | "AlreadyExists"
  | "Conflict"
  | "Gone"
  | "Expired"
  | "Invalid"
  | "Timeout"
  | "TooManyRequests"
  | "MethodNotAllowed"
  | "NotAcceptable"
  | "RequestEntityTooLarge"
  | "UnsupportedMediaType"
  | "InternalError"
  | "ServiceUnavailable"
  | "Unknown";

export interface StatusCause {
  readonly reason?: string;
  readonly message?: string;
  readonly field?: string;
}

export interface StatusDetails {
  readonly name?: string;
  readonly group?: string;
  readonly kind?: string;
  readonly uid?: string;
  readonly causes?: readonly StatusCause[];
  readonly retryAfterSeconds?: number;
}

export interface Status {
  readonly kind: "Status";
  readonly apiVersion: "v1";
  readonly metadata: Record<string, never>;
  readonly status: "Success" | "Failure";
  readonly message?: string;
  readonly reason?: StatusReason;
  readonly details?: StatusDetails;
  readonly code: number;
}

const codes: Record<StatusReason, number> = {
  BadRequest: 400,
  Unauthorized: 401,
  Forbidden: 403,
  NotFound: 404,
  AlreadyExists: 409,
  Conflict: 409,
  Gone: 410,
  Expired: 410,
  Invalid: 422,
  Timeout: 504,
  TooManyRequests: 429,
  MethodNotAllowed: 405,
  NotAcceptable: 406,
  RequestEntityTooLarge: 413,
  UnsupportedMediaType: 415,
  InternalError: 500,
  ServiceUnavailable: 503,
  Unknown: 500,
};

/**
 * An error response from an API server, embedded or real. `code` is the status reason, and `status` the full response.
 */
export class StatusError extends Error {
  override readonly name = "StatusError";
  readonly code: StatusReason;
  readonly status: Status;

  constructor(status: Status, options?: ErrorOptions) {
    super(status.message ?? status.reason ?? "unknown error", options);
    this.status = status;
    this.code = status.reason ?? "Unknown";
  }
}

/** Names the resource in a message: `gameservers.agones.dev` or, in the core group, `pods`. */
export function qualify(group: string, name: string): string {
  return group ? `${name}.${group}` : name;
}

export function statusError(
  reason: StatusReason,
  message: string,
  details?: StatusDetails,
  code = codes[reason],
): StatusError {
  return new StatusError({
    kind: "Status",
    apiVersion: "v1",
    metadata: {},
    status: "Failure",
    message,
    reason,
    ...(details && { details }),
    code,
  });
}

export const notFound = (group: string, resource: string, name: string): StatusError =>
  statusError("NotFound", `${qualify(group, resource)} ${quoted(name)} not found`, {
    name,
    ...(group && { group }),
    kind: resource,
  });

export const alreadyExists = (group: string, resource: string, name: string): StatusError =>
  statusError("AlreadyExists", `${qualify(group, resource)} ${quoted(name)} already exists`, {
    name,
    ...(group && { group }),
    kind: resource,
  });

export const conflict = (group: string, resource: string, name: string, why: string): StatusError =>
  statusError("Conflict", `Operation cannot be fulfilled on ${qualify(group, resource)} ${quoted(name)}: ${why}`, {
    name,
    ...(group && { group }),
    kind: resource,
  });

/** The message for an update with a stale resourceVersion. */
export const staleVersion =
  "the object has been modified; please apply your changes to the latest version and try again";

export const badRequest = (message: string): StatusError => statusError("BadRequest", message);

/** Limits the errors reported per object, so that a malicious object cannot cause a response of many megabytes. */
export const MAX_REPORTED_ERRORS = 100;

/**
 * A 422 with one cause per error. The message joins them without duplicates, as Kubernetes does. Beyond 100, the rest
 * are only counted.
 */
export function invalidObject(
  group: string,
  kind: string,
  name: string,
  fieldErrors: readonly FieldError[],
): StatusError {
  const errors = reportable(fieldErrors.slice(0, MAX_REPORTED_ERRORS), lengthOfError);
  const texts = [...new Set(errors.map((error) => `${error.field}: ${error.body}`))];
  if (fieldErrors.length > errors.length) texts.push(`and ${fieldErrors.length - errors.length} more`);
  const joined = texts.length === 1 ? texts[0] : `[${texts.join(", ")}]`;
  return statusError("Invalid", `${qualify(group, kind)} ${quoted(name)} is invalid: ${joined}`, {
    ...(name && { name }),
    ...(group && { group }),
    ...(kind && { kind }),
    causes: errors.map(({ field, reason, body }) => ({ reason, message: body, field })),
  });
}

const hasReason =
  (...reasons: StatusReason[]) =>
  (error: unknown): error is StatusError =>
    error instanceof StatusError && reasons.includes(error.code);

export const isNotFound = hasReason("NotFound");
export const isAlreadyExists = hasReason("AlreadyExists");
export const isConflict = hasReason("Conflict");
export const isExpired = hasReason("Gone", "Expired");
export const isInvalid = hasReason("Invalid");
export const isForbidden = hasReason("Forbidden");
export const isUnavailable = hasReason("ServiceUnavailable");

export const isThrottled = (error: unknown): error is StatusError =>
  error instanceof StatusError && error.status.code === 429;

/** A 404 that names an object. Other 404s come from a proxy or a restarting API server and say nothing about the object. */
export const isObjectNotFound = (error: unknown): boolean => isNotFound(error) && Boolean(error.status.details?.name);

/** A creation was refused because its namespace is being deleted. */
export const isNamespaceTerminating = (error: unknown): boolean =>
  isForbidden(error) && (error.status.details?.causes ?? []).some(({ reason }) => reason === "NamespaceTerminating");

/**
 * True if the write was definitely rejected and will never be applied. After any other error, its outcome is unknown.
 */
export const isRejected = (error: unknown): error is StatusError =>
  error instanceof StatusError && error.status.code < 500;

/** A `catch` handler that turns these errors into `undefined`. Other errors propagate. */
export const ignoring =
  (...expected: readonly ((error: unknown) => boolean)[]) =>
  (error: unknown): undefined => {
    if (!expected.some((isExpected) => isExpected(error))) throw error;
  };

export const unlessNotFound = <T>(request: Promise<T>): Promise<T | undefined> => request.catch(ignoring(isNotFound));

/** Like `unlessNotFound`, but a 404 from a proxy or a restarting API server is still an error. */
export const unlessDeleted = <T>(request: Promise<T>): Promise<T | undefined> =>
  request.catch(ignoring(isObjectNotFound));
