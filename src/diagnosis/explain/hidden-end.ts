/** Explains the ends whose reason alone would mislead, such as a Completed match that nobody has played. */
import type { Event } from "#api/core/event.ts";
import type { WrapperVerdict } from "#api/core/wrapper-verdict.ts";
import { verdictOfMatch } from "#api/endings/empty-match.ts";
import type { Cause } from "../ends/describe-end.ts";
import { explainLimit, type Limit } from "./players.ts";
import { allSeatsExpired, UNPLAYED } from "./unplayed.ts";

interface Match {
  /** RFC 3339. */
  readonly startedAt?: string | undefined;
  readonly endedAt?: string | undefined;
  readonly wrapperVerdict?: WrapperVerdict | undefined;
}

/** Undefined if the cause says it all. Pass the Events of its server only for a completed match without a record. */
export function explainHiddenEnd(cause: Cause | undefined, match: Match, events: readonly Event[]): Limit | undefined {
  const { startedAt = "", endedAt = "", wrapperVerdict = verdictOfMatch(events, startedAt) } = match;
  const isUnplayed = allSeatsExpired(events, Date.parse(startedAt), Date.parse(endedAt));
  return (cause && explainLimit(cause, wrapperVerdict)) ?? (isUnplayed ? UNPLAYED : undefined);
}
