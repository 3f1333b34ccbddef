/** Classifies how a match ended, and whether a failure says anything about the game's build. */
import type { GameServer } from "../agones/gameserver.ts";
import { classifyEnding, hasEnded, type Surroundings, unusedMatch } from "./classify.ts";
import { END_REASONS, type Outcome } from "./end-reason.ts";

/** The outcome of the match that ended between two versions of a server; undefined if none did. */
export function matchOutcome(before: GameServer, after: GameServer, surroundings: Surroundings): Outcome | undefined {
  if (before.status?.state !== "Allocated" || before.metadata.deletionTimestamp) return undefined;
  if (hasEnded(after)) return END_REASONS[classifyEnding(before, after, surroundings)].outcome;
  // A server that returns to Ready outlives its match.
  return after.status?.state === "Allocated" ? undefined : END_REASONS[unusedMatch(before) ?? "Completed"].outcome;
}

/** True if something other than the game explains why a server is Unhealthy. */
export const isDisrupted = (server: GameServer, surroundings: Surroundings): boolean =>
  END_REASONS[classifyEnding(undefined, server, surroundings)].outcome === "Disrupted";
