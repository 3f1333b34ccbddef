/** Tells the log and `stadion why` of each call that has ended with a refusal. */
import type { RefusedCall } from "#api/allocation/coordination.ts";
import { storedIdOf } from "#rules/match/history.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Logger } from "#runtime/logger.ts";
import { type RefusalLine, refusalLog } from "./refusal-log.ts";

/** A request that was refused unread has only its cause, its time and its headers. */
export interface Refused extends RefusalLine, Pick<RefusedCall, "waitInexact" | "passedOn"> {
  /** Milliseconds since the epoch. */
  readonly refusedAt: number;
  /** What `matchesOf` gave at that time. */
  readonly matches?: readonly string[] | undefined;
}

export interface RefusedCallsOptions {
  /** The UIDs of the running matches that have an ID, from this process's cache. */
  readonly matchesOf?: ((namespace: string, matchId: string) => readonly string[]) | undefined;
  readonly clock: Clock;
  readonly log: Logger;
}

/** Call the result once no further request of the call is expected. `keep` publishes the refusal. */
export function refusedCalls(
  { matchesOf, clock, log }: RefusedCallsOptions,
  keep: (namespace: string, refusal: RefusedCall) => void,
): (refused: Refused) => void {
  const logLine = refusalLog(log, clock);
  return ({ refusedAt, matches = [], waitInexact, passedOn, ...line }) => {
    const { namespace, matchId, ...facts } = line;
    if (namespace && matchId) {
      // Another replica has served the call's next request.
      if (matchesOf?.(namespace, matchId).some((uid) => !matches.includes(uid))) return;
      const time = new Date(refusedAt).toISOString();
      keep(namespace, { matchId: storedIdOf(matchId).toWellFormed(), ...facts, time, waitInexact, passedOn });
    }
    // Only the last cluster that a call tries knows that it was refused.
    if (!passedOn) logLine(line);
  };
}
