/** Tells from a game server's Events how it ended, for one that has no record. */
import type { Event } from "#api/core/event.ts";
import { type EndReason, KILLS, STOP_FAILURES } from "#api/endings/end-reason.ts";
import type { Ending } from "#api/endings/record.ts";
import { knownReason } from "./describe-end.ts";

type Note = Pick<Event, "reason" | "message">;

/** The first rule that an event meets decides, because what follows an ending, such as the deletion, is not its cause. */
const RULES: readonly ((note: Note) => string | false | undefined)[] = [
  ({ message = "" }) => /^Deletion started \((\w+)\)$/.exec(message)?.[1],
  // The limits also announce themselves, under the same reason.
  ({ reason, message = "" }) => (reason === "MaxStartingSeconds" || message.endsWith("; shutting down")) && reason,
  ({ reason, message }) => reason === "Unhealthy" && message === "Health check failure" && "HealthTimeout",
  ({ reason }) => reason === "Error" && "CreateFailed",
  ({ reason }) => reason === "Unhealthy" && reason,
  ({ reason, message = "" }) => reason === "Shutdown" && !message.startsWith("Delet") && "Completed",
  // This event's reason is the state in which the server was deleted.
  ({ reason, message = "" }) =>
    message.startsWith("Deleting Pod ") && reason !== "Shutdown" && reason !== "Unhealthy" && "Deleted",
];

/** Undefined if the events do not show the reason. Then `problem` is what made the server Unhealthy, if anything did. */
export function endingOfEvents(events: readonly Note[]): { reason?: EndReason; problem?: string } {
  for (const rule of RULES) {
    const event = events.find(rule);
    if (!event) continue;
    const reason = knownReason(rule(event) || undefined);
    return reason ? { reason } : { problem: event.reason === "Unhealthy" ? event.message : undefined };
  }
  return {};
}

type FailedStop = Pick<Ending, "stopFailure" | "gracePeriodEnded">;

/** The failed stops, by the text of their events. */
const FAILED_STOPS = new Map<string | undefined, FailedStop>([
  [STOP_FAILURES.Crashed, { stopFailure: "Crashed" }],
  [STOP_FAILURES.Killed, { stopFailure: "Killed" }],
  [KILLS.late, { stopFailure: "Killed", gracePeriodEnded: true }],
  [KILLS.early, { stopFailure: "Killed", gracePeriodEnded: false }],
]);

/** What a `FailedStop` event says. It can outlast the record, and needs no CRD. */
export function failedStopIn(events: readonly Note[]): (FailedStop & Pick<Ending, "exitCode" | "signal">) | undefined {
  const message = events.find(({ reason }) => reason === "FailedStop")?.message ?? "";
  const [, text, code, signal] = /^The game (.+) \(exit code (\d+)(?:, (\w+))?\)$/.exec(message) ?? [];
  const stop = FAILED_STOPS.get(text);
  return stop && { ...stop, exitCode: Number(code), signal };
}
