/** What the end of a match means to its backend. docs/reference/matches.md has the same table. */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { END_REASONS, type EndReason, type Outcome } from "#api/endings/end-reason.ts";
import { isLaunching } from "../gameserver/launch.ts";

/** Why a match ended, as exactly as is known. `Unhealthy` means that no cause was stored. */
export type EndCause = EndReason | "Unhealthy" | "Replaced" | "Unknown";
export type MatchOutcome = Outcome;

export const isEndReason = (text: string): text is EndReason => Object.hasOwn(END_REASONS, text);

/** A newer controller may store a cause that this version does not know. */
export function outcomeOf(cause: string): MatchOutcome {
  // A working game reaches this limit too, if its players stay or never came.
  if (cause === "MaxAllocatedSeconds") return "Cancelled";
  return isEndReason(cause) ? END_REASONS[cause].group : "Unknown";
}

/**
 * The cause of a match's end, given why its server ended. Without sidecar containers, a game that exits with 0 makes its
 * server Unhealthy. Its match gets the cause that it would have with them.
 */
export function causeOf(reason: EndReason, exitCode: number | undefined, server: GameServer): EndReason {
  if (reason !== "Crashed" || exitCode !== 0) return reason;
  return isLaunching(server) ? "LaunchFailed" : "Completed";
}

/** True for the causes outside the game that can make it call `Shutdown()`. */
export const isDisruption = (reason: EndReason): boolean => reason === "Evicted" || outcomeOf(reason) === "Disrupted";
