/** The words for the end of a server or a match. */
import { EXIT_CODE_LOST, RECOVERY_SKIPPED } from "#api/core/container-exit.ts";
import { failureLine } from "#api/core/pod-failure.ts";
import { READER_KILLED } from "#api/core/supervision.ts";
import { describeFailedStop, END_REASONS, type EndReason } from "#api/endings/end-reason.ts";
import type { Ending } from "#api/endings/record.ts";
import { signalOf } from "#rules/endings/game-exit.ts";
import { isEndReason } from "#rules/endings/match-outcome.ts";
import type { MatchEnd } from "./decide-match-end.ts";

/** What is known of an end. `stopExitCode` is that of a game that did not stop cleanly. */
export type Cause = Pick<Ending, "reason"> & Partial<Ending> & Pick<MatchEnd, "stopExitCode">;

export const knownReason = (text: string | undefined): EndReason | undefined =>
  text !== undefined && isEndReason(text) ? text : undefined;

/** A start script or an error handler may call `Shutdown()` after a crash. That looks the same as a crash while stopping. */
export const mayHideCrash = (cause: Cause): boolean =>
  cause.reason === "Completed" && cause.inMatch === true && cause.stopFailure === "Crashed" && !skippedRecovery(cause);

export const skippedRecovery = ({ stopExitCode, exitCode }: Cause): boolean =>
  (stopExitCode || exitCode) === RECOVERY_SKIPPED;

/** Reasons whose summaries already speak of the match, or after which the clause would mislead. */
const WITHOUT_MATCH_CLAUSE = [
  "Completed",
  "MatchEnded",
  "MaxAllocatedSeconds",
  "ClaimTimeout",
  "Abandoned",
  "Restored",
  "ExitCodeLost",
];

export const lostItsReader = ({ output }: Pick<Ending, "output">): boolean =>
  output?.trimEnd().endsWith(READER_KILLED) === true;

function summaryOf({ reason, inMatch, lastState, signal, output }: Cause): string {
  if (reason === "Crashed" && lostItsReader({ output })) return "The reader of the game's output was killed";
  // Below a script, the game itself may have saved and exited with 0.
  if (reason === "Crashed" && signal === "SIGTERM") return "The run was stopped from outside";
  if (reason === "Completed" && inMatch) return "The match finished";
  // Agones stores no reason for a scale-down, so this is not attributed to the game.
  if (reason === "Completed" && lastState === "Ready") return "The server shut down while Ready";
  if (isEndReason(reason)) return END_REASONS[reason].summary;
  if (reason === "Unknown") return "It has ended, and nothing shows why";
  // A newer controller may know more reasons.
  return reason === "Unhealthy" ? "The server became Unhealthy" : reason;
}

/** Undefined if the game did not stop after the match. */
export const describeStop = ({ stopResult, stopFailure }: MatchEnd): string | undefined =>
  stopResult === "None" ? undefined : stopFailure ? `${stopResult} (${stopFailure})` : stopResult;

function exitClause({ reason, exitCode, signal, stopExitCode }: Cause): string {
  const [code, name] = stopExitCode ? [stopExitCode, signalOf({ exitCode: stopExitCode })] : [exitCode, signal];
  // These only show that a game obeyed its stop for memory.
  if (reason === "OutOfMemory" && !stopExitCode && (code === 0 || name === "SIGTERM")) return "";
  return code === undefined ? "" : ` (exit code ${code}${name ? `, ${name}` : ""})`;
}

function stopClause(cause: Cause): string {
  const { stopExitCode, stopFailure } = cause;
  if (skippedRecovery(cause)) return `, and the start script was ended before its crash recovery${exitClause(cause)}`;
  // The host may have run low before the grace period ended.
  if (cause.reason === "OutOfMemory" && stopFailure === "Killed")
    return `, and was killed before it had stopped${exitClause(cause)}`;
  if (!stopExitCode || stopFailure) return describeFailedStop(stopFailure, cause.gracePeriodEnded) + exitClause(cause);
  return stopExitCode === EXIT_CODE_LOST
    ? ", but a start script hid the game's exit code, so the game may have crashed or not saved"
    : `, and the run ended on a stop signal${exitClause(cause)}, so the game may not have saved`;
}

export function describeCause(cause: Cause): string {
  if (mayHideCrash(cause))
    return `The game called Shutdown() and then exited with an error${exitClause(cause)}, so it may have crashed during the match`;
  const when = cause.inMatch && !WITHOUT_MATCH_CLAUSE.includes(cause.reason) ? " during a match" : "";
  return summaryOf(cause) + when + stopClause(cause);
}

/** The usage and the limit of a local game that was stopped for its memory. */
export const memoryAtEnd = (ending: Ending | undefined): string | undefined =>
  ending?.reason === "OutOfMemory" ? ending.message : undefined;

/** What a shell adds after a signal. It repeats the exit code, and would hide the game's own last line. */
const SIGNAL_NOTICE = /\n(?:Segmentation fault|Killed|Aborted|Bus error|Illegal instruction)(?: \(core dumped\))?$/;

/** The line of a game's output that best explains a failure. */
export const lastLineOf = (output = ""): string | undefined =>
  failureLine(output.trimEnd().replace(SIGNAL_NOTICE, "")) || undefined;

/** The cause with its details, in up to three sentences. */
export function describeFailure(ending: Ending): string {
  const line = lastLineOf(ending.output);
  const sentences = [describeCause(ending), ending.message?.replace(/\.$/, ""), line && `From its log: ${line}`];
  return sentences.filter(Boolean).join(". ");
}

/** Undefined if the match's cause is not known. `ending` is that of its server. */
export function causeOfMatch(end: MatchEnd, ending: Ending | undefined): Cause | undefined {
  const { endReason, endCause, stopFailure, stopExitCode } = end;
  const hadNoPlayers = endReason === "ClaimTimeout" || endReason === "Abandoned";
  const reason = knownReason(hadNoPlayers ? endReason : endCause) ?? (ending?.inMatch ? ending.reason : undefined);
  return reason && { ...ending, reason, inMatch: true, stopFailure, stopExitCode };
}

export function describeMatchEnd(end: MatchEnd, ending: Ending | undefined): string {
  const cause = causeOfMatch(end, ending);
  if (cause?.reason === "MatchEnded") return `It was ended by ${end.endedBy ?? "a backend"}${stopClause(cause)}`;
  if (cause) return describeCause(cause);
  if (end.endReason === "Replaced") return "A caller asked for another server, and none is running";
  return end.endReason === "Unhealthy" ? "Its server failed, and has no record" : "It has ended, and nothing shows why";
}
