/** Judges each revision by how its matches end. The result is only recorded: it aborts no rollout. */
import type { GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { EarlierRevision, RevisionMatches, RolloutStatus } from "#api/agones/fleet/fleet-rollout.ts";
import { type MatchEnd, matchOutcome } from "#rules/endings/classify.ts";
import { readMatch } from "#rules/match/read.ts";
import { earlierRevisionOf } from "./decide-outcomes.ts";
import type { Revisions } from "./decide-revision.ts";

export type EndedMatches = Pick<RevisionMatches, "completed" | "failed" | "failedStops">;

/** All the matches that have ended in a set, including the `stored` ones. Those that are `waiting` have no outcome yet. */
type TotalOf = (set: GameServerSet, stored: EndedMatches | undefined) => EndedMatches & { readonly waiting?: number };

/** Fewer failures may be chance. */
const MIN_FAILED = 3;
/** Counting stops once this many matches have completed, so that a later outage is not blamed on the build. */
const ENOUGH_COMPLETED = 10;

/** A world may never end other than by a failure. */
const LONG_MATCH_MS = 3_600_000;

/**
 * How a match counts, if it does. Unlike in a canary, there is no other
 * build to compare with, so any way in which a working game may end all its matches counts as completed.
 */
export function countsAs(end: MatchEnd, now: number): "completed" | "failed" | undefined {
  const { before, reason, exitCode } = end;
  const outcome = matchOutcome(end);
  if (outcome === "Completed" || reason === "MaxAllocatedSeconds") return "completed";
  // Without another build, nothing shows whether the caller's `loadSeconds` can be met.
  if (outcome !== "Failed" || reason === "LoadTimeout") return undefined;
  const isLong = now - (readMatch(before).startedAt ?? Infinity) >= LONG_MATCH_MS;
  // Without sidecar containers, even an exit with 0 makes a server Unhealthy.
  return isLong || (reason === "Crashed" && exitCode === 0) ? "completed" : "failed";
}

/** The status with the matches of every revision that still has a set. */
export function decideMatches({ current, old, rollout }: Revisions, totalOf: TotalOf): RolloutStatus {
  const matches = current ? judged(current, rollout.matches, totalOf) : rollout.matches;
  const earlierRevisions = rollout.earlierRevisions?.map((record) => {
    const set = old.find((each) => earlierRevisionOf(rollout, each) === record);
    const counts = set && judged(set, record.matches, totalOf);
    return counts ? withMatches(rollout, record, counts) : record;
  });
  return { ...rollout, ...(matches && { matches }), ...(earlierRevisions && { earlierRevisions }) };
}

function judged(
  set: GameServerSet,
  stored: RevisionMatches | undefined,
  totalOf: TotalOf,
): RevisionMatches | undefined {
  if (stored && stored.completed >= ENOUGH_COMPLETED && stored.completed >= stored.failed) return stored;
  const { completed, failed, failedStops, waiting = 0 } = totalOf(set, stored);
  if (completed + failed === 0) return undefined;
  // Crashes end matches early, so running matches count as completed until the revision is known to fail.
  const running = stored?.failing ? 0 : (set.status?.allocatedReplicas ?? 0) + waiting;
  const failing = failed >= MIN_FAILED && failed > completed + running;
  return { completed, failed, failedStops, ...(failing && { failing }) };
}

/**
 * An earlier revision that has failed is stored as Blocked, which Stadion 0.3 and its CRD understand. Only the fallback
 * can recover, because no other gets enough new matches to show that the cause is gone.
 */
function withMatches(rollout: RolloutStatus, record: EarlierRevision, matches: RevisionMatches): EarlierRevision {
  const { wasStable: _, outcome, ...rest } = record;
  if (matches.failing) return { ...rest, outcome: outcome === "Aborted" ? outcome : "Blocked", matches };
  if (!record.matches?.failing) return { ...record, matches };
  if (record.revision !== rollout.stableRevision) return record;
  const isUndo = rollout.restoredRevision !== undefined;
  return isUndo ? { ...rest, outcome: "Undone", wasStable: true, matches } : { ...rest, outcome: "Stable", matches };
}
