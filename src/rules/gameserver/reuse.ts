/** Reuse gives a server a new game process after each match. One process is a *run*. */
import { END_REASON_ANNOTATION, REPLACE_ANNOTATION } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isActive, isBeingDeleted } from "#api/agones/gameserver/predicates.ts";
import { DEFAULT_GRACE_SECONDS } from "#api/core/pod.ts";
import { LAST_RUN_ANNOTATION, RUN_ANNOTATION, RUN_START_ANNOTATION } from "../match/keys.ts";
import { readMatch } from "../match/read.ts";
import { hasUnseenAllocation } from "../match/write-ids.ts";
import { drainWarning } from "./drain.ts";

/** Counted from 1. */
export function runOf({ metadata, spec }: GameServer): number {
  const run = spec.reuse ? Number(metadata.annotations?.[RUN_ANNOTATION]) : 1;
  return Number.isSafeInteger(run) && run > 1 ? run : 1;
}

/** When the last run ended, or else when the server was created, in RFC 3339. */
export const runStartTime = ({ metadata }: GameServer): string | undefined =>
  metadata.annotations?.[RUN_START_ANNOTATION]?.split("/")[0] ?? metadata.creationTimestamp ?? undefined;

/** Like `runStartTime`, in milliseconds since the epoch. */
export function runStart(server: GameServer): number | undefined {
  const time = Date.parse(runStartTime(server) ?? "");
  return Number.isNaN(time) ? undefined : time;
}

/** How long the last run's process may hold up this run's start. Nothing stores when that process exits. */
export const lastStopMs = (server: GameServer): number =>
  runOf(server) > 1
    ? Number(server.spec.template.spec?.terminationGracePeriodSeconds ?? DEFAULT_GRACE_SECONDS) * 1000
    : 0;

/** The value of the last-run mark on a server that was reset, but whose next process never started. */
export const FAILED_STOP = "FailedStop";

/** Such a server ends before Ready through no fault of its new run. */
export const hasFailedToStop = ({ metadata }: GameServer): boolean =>
  metadata.annotations?.[LAST_RUN_ANNOTATION] === FAILED_STOP;

/** An end reason, and a value of the last-run mark. */
export const SLOW_RESTART = "SlowRestart";

/** For a server, or for a set whose servers are not to be reused. */
export const restartsSlowly = ({ metadata }: Pick<GameServer, "metadata">): boolean =>
  metadata.annotations?.[LAST_RUN_ANNOTATION] === SLOW_RESTART;

/** True if the server ended between two runs, so that an exit may be that of its last match's process. */
export const endedBetweenRuns = (server: GameServer): boolean =>
  hasFailedToStop(server) || server.metadata.annotations?.[END_REASON_ANNOTATION] === SLOW_RESTART;

/** Why the current run is the server's last, however it ends. Undefined if another may follow. */
export function whyLastRun(server: GameServer): string | undefined {
  const { reuse } = server.spec;
  const annotations = server.metadata.annotations ?? {};
  if (!reuse) return "it has no spec.reuse";
  if (isBeingDeleted(server) || server.status?.state === "Unhealthy" || annotations[END_REASON_ANNOTATION])
    return "it is ending";
  if (runOf(server) >= reuse.maxMatches) return `it has reached maxMatches (${reuse.maxMatches})`;
  if (restartsSlowly(server)) return `its game is slow to restart or fails to (${SLOW_RESTART})`;
  const mark = drainWarning(server)?.reason ?? annotations[REPLACE_ANNOTATION] ?? annotations[LAST_RUN_ANNOTATION];
  return mark === undefined ? undefined : `it is to be replaced (${mark})`;
}

/**
 * Why a server whose game has just ended normally gets no new process. Undefined if it gets one. `seenAllocation` is the
 * allocation that the game could know of.
 */
export function whyNotReused(server: GameServer, seenAllocation: string | undefined): string | undefined {
  const why = whyLastRun(server);
  if (why) return why;
  // A game that exits by itself would otherwise restart in a loop, without the set's back-off.
  if (!(isActive(server) || server.status?.state === "RequestReady") || !readMatch(server).isOfThisRun)
    return "its run had no match";
  if (hasUnseenAllocation(server, seenAllocation) || readMatch(server).holds.length > 0)
    return "players are still on their way to it";
  return undefined;
}

/** Undefined for a server without `spec.reuse`. */
export function describeReuse(server: GameServer): string | undefined {
  const why = whyLastRun(server);
  const next = why ? `it is not reused, because ${why}` : "it is reused if its match ends normally";
  return server.spec.reuse && `run ${runOf(server)} of at most ${server.spec.reuse.maxMatches}; ${next}`;
}
