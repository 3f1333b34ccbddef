/** Command errors and their exit codes. */
export const EXIT_CODES = {
  /** Invalid arguments, including a file that cannot be opened. */
  Usage: 2,
  /** The cluster is unreachable. */
  NotRunning: 3,
  /** The API rejected the request, the object does not exist, or a file is not a valid manifest. */
  Refused: 1,
  /** An allocation found no server. */
  NotAllocated: 4,
  /** Waiting took too long. */
  TimedOut: 5,
  /** The connection closed before the response. The request may have been applied. */
  AnswerLost: 6,
  /** A rollout was aborted, or is blocked or paused. */
  RolloutStopped: 7,
  /** `migrate check` found something that blocks the switch. */
  MigrationBlocked: 8,
  /** `check` or `migrate check` found nothing wrong, but could not check everything. */
  CheckIncomplete: 9,
  /** `match wait`: the match has completed, but its game then crashed or was killed. */
  StopFailed: 10,
  /** `notify`: Slack or Discord says that the webhook is deleted. */
  WebhookDeleted: 11,
} as const;

export type StadionErrorCode = keyof typeof EXIT_CODES;

export type AllocationFailure = Partial<Pick<StadionError, "reason" | "pinnedCluster">>;

export class StadionError extends Error {
  override readonly name = "StadionError";
  readonly code: StadionErrorCode;
  /** Why an allocation gave no server, such as NO_SERVER or UNKNOWN_FLEET. */
  readonly reason: string | undefined;
  /** The cluster in which a failed allocation's idempotency key may hold a server. */
  readonly pinnedCluster: string | undefined;

  constructor(code: StadionErrorCode, message: string, options?: ErrorOptions & AllocationFailure) {
    super(message, options);
    this.code = code;
    this.reason = options?.reason;
    this.pinnedCluster = options?.pinnedCluster;
  }

  /** Carries only the exit code, for errors that were already printed. */
  static alreadyReported(code: StadionErrorCode): StadionError {
    return new StadionError(code, "");
  }
}

/** A child process exited. The command exits with the same code and prints nothing. */
export class ProgramEnded extends Error {
  override readonly name = "ProgramEnded";
  readonly code = "ProgramEnded";
  readonly exitCode: number;

  constructor(exitCode: number) {
    super(`the program exited with code ${exitCode}`);
    this.exitCode = exitCode;
  }
}

/** Returns the original error if cleanup threw further ones. */
export const firstOf = (error: unknown): unknown =>
  error instanceof SuppressedError ? firstOf(error.suppressed) : error;
