/** The Event for a match that the wrapper ended because it was empty. Such a match leaves no record. */
import type { Event } from "../core/event.ts";
import type { WrapperVerdict } from "../core/wrapper-verdict.ts";
import type { Ending } from "./record.ts";

const SERVER_ENDED = "EmptyMatchEnded";
const RUN_ENDED = "EmptyRunEnded";

type Note = Pick<Event, "reason" | "message">;

/** Undefined for any other end. */
export function emptyMatchEvent(
  { reason, wrapperVerdict, matchStartedAt }: Ending,
  isReused: boolean,
): { reason: string; message: string } | undefined {
  if (reason !== "Completed" || wrapperVerdict?.limit !== "Empty" || !matchStartedAt) return undefined;
  return {
    reason: isReused ? RUN_ENDED : SERVER_ENDED,
    message: `The wrapper ended the match that began at ${matchStartedAt}: it had no players for ${wrapperVerdict.seconds} seconds`,
  };
}

function verdictOf(event: Note | undefined): WrapperVerdict | undefined {
  const seconds = /(\d+) seconds$/.exec(event?.message ?? "")?.[1];
  return seconds ? { limit: "Empty", seconds: Number(seconds) } : undefined;
}

/** About the match with which the server ended. */
export const verdictOfServer = (events: readonly Note[]): WrapperVerdict | undefined =>
  verdictOf(events.find(({ reason }) => reason === SERVER_ENDED));

export const verdictOfMatch = (events: readonly Note[], startedAt: string | undefined): WrapperVerdict | undefined =>
  verdictOf(
    events.find(
      ({ reason, message }) =>
        (reason === SERVER_ENDED || reason === RUN_ENDED) && message?.includes(` ${startedAt}: `),
    ),
  );
