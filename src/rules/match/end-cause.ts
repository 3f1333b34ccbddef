/** What is stored about the end of a match, for allocators. They watch no running Pods, and may miss versions of a server. */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { Pod } from "#api/core/pod.ts";
import { storedEndReason } from "#api/endings/end-reason.ts";
import type { Ending } from "#api/endings/record.ts";
import { ANNOTATIONS_MAX_BYTES, entriesBytes } from "#api/meta/object.ts";
import { parseTime } from "#api/meta/time.ts";
import { classifyEnding, hasEnded, type MatchEnd, type Surroundings } from "../endings/classify.ts";
import { gameExit, previousExit } from "../endings/game-exit.ts";
import { causeOf, type EndCause, isDisruption } from "../endings/match-outcome.ts";
import { hostExit, stopResultOf } from "../endings/stop-result.ts";
import { hasFailedToStop, runOf } from "../gameserver/reuse.ts";
import { type EndedMatch, endOf, goesOn, lastMatchOf, namesOf, type Query, uidByStart } from "./decide-match.ts";
import { type Stop, UNKNOWN_STOP } from "./decide-stop.ts";
import { annotate } from "./edit.ts";
import { causeOfReset, storedEnd } from "./end-time.ts";
import { END_CAUSE_ANNOTATION, MATCH_END_ANNOTATION } from "./keys.ts";
import { isInMatch, readMatch } from "./read.ts";
import { transition } from "./transition.ts";

/** A write must not fail for its size. */
const isFull = ({ metadata }: GameServer): boolean =>
  entriesBytes(metadata.annotations ?? {}) > ANNOTATIONS_MAX_BYTES - 1024;

/** Adds the time to a write that ends a match, and leaves any other as it is. `stored` is the version that `next` replaces. */
export function withEndTime(stored: GameServer, next: GameServer, time: number): GameServer {
  if (!isInMatch(stored)) return next;
  const names = namesOf(stored);
  // Without a UID or a start time, the server's next match could be taken for this one.
  const { uid, startedAt } = readMatch(stored);
  if (!(uid || startedAt) || goesOn({ names, server: stored }, next) || isFull(next)) return next;
  const run = hasEnded(next) || runOf(next) > runOf(stored) ? [runOf(stored)] : [];
  return annotate(next, { [MATCH_END_ANNOTATION]: [new Date(time).toISOString(), names.matchUids[0], ...run].join() });
}

/** The time for a match that the controller ends. Its game may have exited long before, while no controller was running. */
export function endTimeByPod(server: GameServer, pod: Pod | undefined, now: number): number {
  const exited = Date.parse((gameExit(server, pod) ?? previousExit(server, pod))?.finishedAt ?? "");
  // The Pod's time has only whole seconds.
  return now - exited > 5000 && exited + 1000 > (readMatch(server).startedAt ?? 0) ? exited : now;
}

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
  if (isFull(next)) return next;
  const exit = gameExit(unhealthy, around.pod) ?? previousExit(unhealthy, around.pod);
  const cause = causeOf(classifyEnding(before, unhealthy, around), exit?.exitCode, unhealthy);
  const explained = annotate(next, { [END_CAUSE_ANNOTATION]: `${cause},${namesOf(before).matchUids[0]}` });
  // Without sidecar containers, the kubelet restarts the game, and soon forgets this exit.
  const hasFinished = cause === "Completed" && around.pod && hostExit(around.pod, next.spec.container)?.exitCode === 0;
  return hasFinished ? transition(explained, { type: "MarkRunExit", run: runOf(next), exitCode: 0 }) : explained;
}

/** Whether the server shows that its game ended the match with `Shutdown()` or `Ready()`. */
const isGamesOwn = ({ reason, cause }: EndedMatch): boolean => cause === "Completed" && reason !== "Unhealthy";

/** The value of `DISRUPTED_MATCH_ANNOTATION`, if the server alone would wrongly show this match as completed. */
export function disruptionOf({ before, after, reason }: MatchEnd): string | undefined {
  if (!isDisruption(reason) || !isInMatch(before)) return undefined;
  const names = namesOf(before);
  return isGamesOwn(endOf({ names, server: before }, after)) ? `${reason},${names.matchUids[0]}` : undefined;
}

type RecordedEnd = Pick<Ending, "matchUid" | "matchEndReason" | "matchEndCause" | "matchEndedAt">;

/** The fields of a record that let `GetMatch` report the end. `before` is undefined if the server had ended when it was first seen. */
export function recordedEnd(
  before: GameServer | undefined,
  after: GameServer,
  { reason, exitCode }: Pick<Ending, "reason" | "exitCode">,
): RecordedEnd {
  if (hasFailedToStop(after)) return endBeforeFailedStop(after);
  const last = lastMatchOf(after);
  const server = before ?? last;
  if (!last || !server || !isInMatch(server)) return {};
  const names = namesOf(server);
  const [matchUid] = names.matchUids;
  // After a gap in the watch, the server may have ended in a later match.
  if (namesOf(last).matchUids[0] !== matchUid) return {};
  const end = endOf({ names, server }, after);
  const fields = (matchEndReason: string, matchEndCause: string) => ({
    ...{ matchUid, matchEndReason, matchEndCause },
    ...(end.endedAt && { matchEndedAt: new Date(end.endedAt).toISOString() }),
  });
  if (end.cause === "Unhealthy") return fields(end.reason, causeOf(reason, exitCode, after));
  if (!isGamesOwn(end) || reason === "Completed" || reason === end.reason) return fields(end.reason, end.cause);
  // An error exit may have followed Shutdown(), or an earlier controller may have hidden a crash behind that state.
  return isDisruption(reason) ? fields(reason, reason) : fields("Unknown", "Unknown");
}

/** A reused server was reset when its match ended, and has ended since because that match's process failed to stop. */
function endBeforeFailedStop(server: GameServer): RecordedEnd {
  const end = storedEnd(server);
  if (end?.run !== runOf(server) - 1) return {};
  const cause = causeOfReset(server, end);
  const matchEndedAt = new Date(end.time).toISOString();
  return { matchUid: end.matchUid, matchEndReason: cause, matchEndCause: cause, matchEndedAt };
}

/** An error code without a `stopFailure` may be one that the kubelet has invented. */
function stopInRecord({ stopFailure, exitCode }: Ending): Stop {
  if (stopFailure) return { stopResult: "Failed", stopFailure, stopExitCode: exitCode };
  const stop = exitCode === undefined ? UNKNOWN_STOP : stopResultOf({ exitCode });
  return stop.stopResult === "Failed" ? UNKNOWN_STOP : stop;
}

/** The end of the match that a query names by its server and UID, if the record is of that match. */
export function endInRecord(record: Ending, query: Query): EndedMatch | undefined {
  const { matchUid, matchEndReason, matchEndCause, fleetName = "" } = record;
  if (!matchUid || !matchEndReason || (query.fleet && query.fleet !== fleetName)) return undefined;
  const startedAt = parseTime(record.matchStartedAt);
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
    endedAt: parseTime(record.matchEndedAt),
    seenAt: undefined,
    recordedAt: Date.parse(record.endedAt) || undefined,
    holdMs: 0,
    stop: stopInRecord(record),
  };
}
