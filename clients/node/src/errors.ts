export interface ErrorDetails {
  readonly reason?: string | undefined;
  readonly endpoint?: string | undefined;
  readonly cluster?: string | undefined;
  readonly retryAfterMs?: number | undefined;
  readonly parameters?: readonly string[] | undefined;
}

/** The base class of every error of the client. */
export class AllocatorError extends Error {
  /** The exact cause, such as `UNKNOWN_FLEET` or `WORLD_FULL`, if it is known. */
  readonly reason: string | undefined;
  /** The URL that the error came from. */
  readonly endpoint: string | undefined;
  /** The cluster that may hold a server, after a multi-cluster request. */
  readonly cluster: string | undefined;
  /** How long the allocator asked callers to pause. */
  readonly retryAfterMs: number | undefined;
  /** After a `LOAD_TIMEOUT`: the launch parameters whose values the game may not accept. */
  readonly parameters: readonly string[];

  constructor(message: string, details: ErrorDetails = {}) {
    super(details.endpoint ? `${details.endpoint}: ${message}` : message);
    this.reason = details.reason;
    this.endpoint = details.endpoint;
    this.cluster = details.cluster;
    this.retryAfterMs = details.retryAfterMs;
    this.parameters = details.parameters ?? [];
  }
}

/** No server matches or loads in time, the world does not exist, or the world or match cannot take the players. */
export class NoServerError extends AllocatorError {
  override readonly name = "NoServerError";
}

/** The allocator was too busy until the deadline. Nothing was allocated. */
export class OverloadedError extends AllocatorError {
  override readonly name = "OverloadedError";
}

/** An endpoint could not be reached. Nothing was allocated. */
export class UnavailableError extends AllocatorError {
  override readonly name = "UnavailableError";
}

/** The request or the client's options are wrong, or the endpoint lacks a feature. A repeat fails too. */
export class InvalidRequestError extends AllocatorError {
  override readonly name = "InvalidRequestError";
}

/** The token or a certificate was refused, by either side. */
export class NotAuthorizedError extends AllocatorError {
  override readonly name = "NotAuthorizedError";
}

/** The request may have taken effect. */
export class OutcomeUnknownError extends AllocatorError {
  override readonly name = "OutcomeUnknownError";
}

/** A confirmation or a join came too late, or the match was ended while it loaded. */
export class ServerEndedError extends AllocatorError {
  override readonly name = "ServerEndedError";
}

/** No cluster has the match, or remembers its end. */
export class MatchNotFoundError extends AllocatorError {
  override readonly name = "MatchNotFoundError";
}
