/** The errors of `JoinMatch`. Each has a Kubernetes status, so that the aggregated API can send it too. */
import type { ErrorInfo, Reason } from "#api/allocation/error-info.ts";
import type { MatchRequest } from "#proto/gen/stadion/matches/v1/matches_pb.ts";
import { Refusal, statusFailure } from "../failure.ts";
import type { Failed } from "../outcome.ts";
import { describeMatch, refusal } from "./service.ts";

/** For a match whose server does not take the party. */
export function refusedBy(name: MatchRequest, { reason, metadata: { message, ...details } = {} }: ErrorInfo): Refusal {
  const text = `${describeMatch(name)} ${message}`;
  if (reason === "SERVER_ENDED") return refusal("Gone", reason, text);
  return reason === "INVALID_REQUEST" ? refusal("BadRequest", reason, text) : noSeats(reason, text, details);
}

/** It has the code of an allocation without a server, except on the Kubernetes API, whose clients would repeat a 429. */
export const noSeats = (reason: Reason, message: string, details?: ErrorInfo["metadata"]): Refusal =>
  new Refusal({ ...refusal("Conflict", reason, message, details).failure, code: "ResourceExhausted" });

const MAY_BE_HELD = "the seats may be held, so repeat the call: ";

/** `why` may be this error from another process. */
export const seatsMayBeHeld = (why: string): Refusal =>
  refusal("ServiceUnavailable", "OUTCOME_UNKNOWN", MAY_BE_HELD + why.replace(MAY_BE_HELD, ""));

/** For a join that the engine or the processor has failed. */
export function joinFailure({ type, failure }: Failed): Refusal {
  const { status, message, info } = failure;
  if (type === "unknown") return seatsMayBeHeld(message);
  if (status) return new Refusal(failure);
  const code = info.reason === "CONTENTION" ? "Aborted" : "Unavailable";
  return new Refusal({ ...statusFailure("ServiceUnavailable", message), code, info });
}
