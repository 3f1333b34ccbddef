/** How a request divides its time among clusters. All times are in milliseconds, and infinite without a deadline. */

/** A request's own wait is added to both. */
export interface RemoteTimeouts {
  readonly callMs: number;
  /** For all calls to one cluster. */
  readonly totalMs: number;
}

export const DEFAULT_REMOTE_TIMEOUTS: RemoteTimeouts = { callMs: 10_000, totalMs: 30_000 };

/** A call that takes longer is slow. An installation that raised the call timeout has slower clusters. */
export const slowMsOf = ({ callMs }: RemoteTimeouts): number => Math.max(1000, callMs / 10);

/** For a response to travel back. */
const MARGIN_MS = 250;
/** A healthy cluster can take this long. Leaving it earlier would leave a server behind with every request. */
export const MIN_SHARE_MS = 1000;
const FIRST_TURN_SECONDS = 2;
/** A round that ends sooner has not waited, as in a cluster that is overloaded or runs Agones. */
export const MIN_ROUND_MS = 500;
/** Ends the rotation over clusters that ignore the wait, as Agones does. Otherwise the longest wait takes fewer rounds. */
export const MAX_WAIT_ROUNDS = 6;

/** The request ends before its caller leaves, so that the caller learns what became of its key. */
export const responseMs = (remainingMs: number): number => Math.min(remainingMs / 10, MARGIN_MS);

/** The time for a cluster or endpoint that another one follows: its wait, and half of the rest, from a second to three slow calls. */
export const decideShare = (remainingMs: number, waitMs: number, slowMs: number): number =>
  Math.min(remainingMs, waitMs + Math.min(Math.max((remainingMs - waitMs) / 2, MIN_SHARE_MS), 3 * slowMs));

export interface Turn {
  /** What is left of the request's `waitSeconds`. */
  readonly waitMs: number;
  /** What is left of the caller's deadline. */
  readonly remainingMs: number;
  /** Counted from 1. */
  readonly round: number;
  /** The clusters that still have a turn in this round, including the next. */
  readonly turnsLeft: number;
  /** The clusters in this round. */
  readonly clusters: number;
  /** A cluster outside this round may recover. */
  readonly awaitsRecovery?: boolean;
}

/**
 * The seconds to wait in the next cluster. A request waits in one cluster at a time, so that it cannot take two servers. Short
 * turns first let every cluster start a server, and they double in each round to bound the calls.
 */
export function decideWait({ waitMs, remainingMs, round, turnsLeft, clusters, awaitsRecovery }: Turn): number {
  // A wait that the deadline cuts off leaves the outcome unknown. The first is made anyway, because it starts a server.
  const isFirst = round === 1 && turnsLeft === clusters;
  const fitting = Math.max(isFirst ? 1 : 0, Math.floor((remainingMs - MARGIN_MS) / 1000));
  const seconds = Math.min(fitting, Math.max(0, Math.ceil(waitMs / 1000)));
  if (clusters === 1 && !awaitsRecovery) return seconds;
  return Math.min(FIRST_TURN_SECONDS * 2 ** (round - 1), Math.ceil(seconds / turnsLeft));
}
