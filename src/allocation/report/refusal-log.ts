import type { MatchTimes } from "#api/allocation/match-times.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Logger } from "#runtime/logger.ts";
import { TokenBucket } from "#runtime/token-bucket.ts";

export const REFUSAL_LINES = { burst: 100, refillMs: 200 } as const;
const MAX_TEXT_LENGTH = 128;

/** The log line of a refused call. It has no message, because that can name a world or a parameter's value. */
export interface RefusalLine extends Pick<MatchTimes, "waitMs" | "traceId"> {
  readonly namespace?: string | undefined;
  readonly fleet?: string | undefined;
  readonly matchId?: string | undefined;
  readonly cause: string;
}

/** Logs refused calls at a bounded rate. A line says how many were left out before it. */
export function refusalLog(log: Logger, clock: Clock): (refused: RefusalLine) => void {
  const lines = new TokenBucket(REFUSAL_LINES, clock);
  let omitted = 0;
  return ({ waitMs, ...refused }) => {
    if (!lines.take()) return void omitted++;
    // The request may be invalid.
    const fields = Object.entries(refused).flatMap(([key, text]) =>
      typeof text === "string" ? [[key, text.slice(0, MAX_TEXT_LENGTH).toWellFormed()]] : [],
    );
    log.info({ ...Object.fromEntries(fields), waitMs, ...(omitted > 0 && { omitted }) }, "Allocation refused");
    omitted = 0;
  };
}
