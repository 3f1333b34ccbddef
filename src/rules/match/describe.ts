/** What tools remember of a match once its server has moved on. */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { LoggedMatch, MatchEnd } from "#api/core/logged-match.ts";
import { isFailure } from "#api/endings/end-reason.ts";
import { runOf } from "../gameserver/reuse.ts";
import { endOf, goesOn, namesOf } from "./decide-match.ts";
import { readMatch } from "./read.ts";
import { resetAsShutdown } from "./transition.ts";
import { verdictIn } from "./wrapper-verdict.ts";

export function describeMatch(server: GameServer): LoggedMatch {
  const { namespace, gameServerName, fleet, matchId, matchLabels, matchUids } = namesOf(server);
  const { sharesOutput, startedAt } = readMatch(server);
  const [matchUid = "", run] = [matchUids[0], server.spec.reuse && runOf(server)];
  return { namespace, gameServerName, fleet, matchUid, matchId, matchLabels, run, sharesOutput, startedAt };
}

/** The UID of the server's latest match, if the current run of its game has printed for no other. */
export function onlyMatchOfRun(server: GameServer): string | undefined {
  const { isOfThisRun, isFirstOfRun, sharesOutput } = readMatch(server);
  return isOfThisRun && isFirstOfRun && !sharesOutput ? namesOf(server).matchUids[0] : undefined;
}

/** When and why the match of `server` ended. Undefined if it goes on in the `later` version. */
export function matchEnd(server: GameServer, later: GameServer | undefined, time: number): MatchEnd | undefined {
  const match = { names: namesOf(server), server };
  if (goesOn(match, later)) return undefined;
  const { reason, endedBy, endedAt: storedTime } = endOf(match, later);
  const failed = reason === "Unhealthy" || (reason !== "Unknown" && reason !== "Replaced" && isFailure(reason));
  const last = later && later.metadata.uid === server.metadata.uid ? resetAsShutdown(server, later) : server;
  return { time, storedTime, reason, endedBy, failed, wrapperVerdict: verdictIn(last.metadata.annotations) };
}

/** Extracts the server's UID, with which a match UID starts. */
export const serverUidOf = (matchUid: string): string => matchUid.split("/", 1)[0] ?? "";
