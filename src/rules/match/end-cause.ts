/** What the controller stores about the end of a match, for allocators. They watch no Pods, and may miss versions of a server. */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { storedEndReason } from "#api/endings/end-reason.ts";
import type { Ending } from "#api/endings/record.ts";
import { ANNOTATIONS_MAX_BYTES, entriesBytes } from "#api/meta/object.ts";
import { classifyEnding, type MatchEnd, type Surroundings } from "../endings/classify.ts";
import { gameExit, previousExit } from "../endings/game-exit.ts";
import { causeOf, type EndCause, isDisruption } from "../endings/match-outcome.ts";
import { type EndedMatch, endOf, lastMatchOf, namesOf, type Query, uidByStart } from "./decide-match.ts";
import { annotate } from "./edit.ts";
import { END_CAUSE_ANNOTATION } from "./keys.ts";
import { isInMatch } from "./read.ts";

/**
 * Adds the cause to a write that is being made anyway, if its server is or was Unhealthy in a match without a stored reason. `stored` is the
 * version that `next` replaces.
 */
export function withEndCause(stored: GameServer, next: GameServer, around: Surroundings): GameServer {
  const unhealthy = [stored, next].find(({ status }) => status?.state === "Unhealthy");
  const before = unhealthy === stored ? lastMatchOf(stored) : stored;
  const { annotations = {} } = next.metadata;
  if (!unhealthy || !before || !isInMatch(before)) return next;
  if (annotations[END_CAUSE_ANNOTATION] || storedEndReason(unhealthy)) return next;
  // The write must not fail for its size.
  if (entriesBytes(annotations) > ANNOTATIONS_MAX_BYTES - 1024) return next;
  const exit = gameExit(unhealthy, around.pod) ?? previousExit(unhealthy, around.pod);
  const cause = causeOf(classifyEnding(before, unhealthy, around), exit?.exitCode, unhealthy);
  return annotate(next, { [END_CAUSE_ANNOTATION]: `${cause},${namesOf(before).matchUids[0]}` });
}

/** Whether the server shows that its game ended the match with `Shutdown()` or `Ready()`. */
const isGamesOwn = ({ reason, cause }: EndedMatch): boolean => cause === "Completed" && reason !== "Unhealthy";

/** The value of `DISRUPTED_MATCH_ANNOTATION`, if the server alone would wrongly show this match as completed. */
export function disruptionOf({ before, after, reason }: MatchEnd): string | undefined {
  if (!isDisruption(reason) || !isInMatch(before)) return undefined;
  const names = namesOf(before);
  return isGamesOwn(endOf({ names, server: before }, after)) ? `${reason},${names.matchUids[0]}` : undefined;
}

type RecordedEnd = Pick<Ending, "matchUid" | "matchEndReason" | "matchEndCause">;

/** The fields of a record that let `GetMatch` report the end. `before` is undefined if the server had ended when it was first seen. */
export function recordedEnd(
  before: GameServer | undefined,
  after: GameServer,
  { reason, exitCode }: Pick<Ending, "reason" | "exitCode">,
): RecordedEnd {
  const last = lastMatchOf(after);
  const server = before ?? last;
  if (!last || !server || !isInMatch(server)) return {};
  const names = namesOf(server);
  const [matchUid] = names.matchUids;
  // After a gap in the watch, the server may have ended in a later match.
  if (namesOf(last).matchUids[0] !== matchUid) return {};
  const end = endOf({ names, server }, after);
  const fields = (matchEndReason: string, matchEndCause: string) => ({ matchUid, matchEndReason, matchEndCause });
  if (end.cause === "Unhealthy") return fields(end.reason, causeOf(reason, exitCode, after));
  if (!isGamesOwn(end) || reason === "Completed" || reason === end.reason) return fields(end.reason, end.cause);
  // An error exit may have followed Shutdown(), or an earlier controller may have hidden a crash behind that state.
  return isDisruption(reason) ? fields(reason, reason) : fields("Unknown", "Unknown");
}

/** The end of the match that a query names by its server and UID, if the record is of that match. */
export function endInRecord(record: Ending, query: Query): EndedMatch | undefined {
  const { matchUid, matchEndReason, matchEndCause, fleetName = "" } = record;
  if (!matchUid || !matchEndReason || (query.fleet && query.fleet !== fleetName)) return undefined;
  const startedAt = Date.parse(record.matchStartedAt ?? "") || undefined;
  // The match may have been listed before a request stored its UID.
  const matchUids = startedAt ? [matchUid, uidByStart(record.gameServerUID, startedAt)] : [matchUid];
  if (!matchUids.includes(query.matchUid)) return undefined;
  const { namespace, gameServerName, matchId, world } = query;
  return {
    names: { namespace, fleet: fleetName, gameServerName, matchUids, matchId, matchLabels: [], world },
    reason: matchEndReason as EndCause,
    cause: matchEndCause ?? matchEndReason,
    endedBy: undefined,
    startedAt,
    endedAt: Date.parse(record.endedAt) || undefined,
    holdMs: 0,
  };
}
