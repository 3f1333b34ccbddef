/** The lines in an SDK server's log that divide its game's output among matches. maintainers/adr/0028-the-node-divides-a-log-among-matches.md has the reasons. */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { runOf } from "../gameserver/reuse.ts";
import { goesOn, namesOf } from "./decide-match.ts";
import { isBetweenMatches, isInMatch, readMatch } from "./read.ts";
import { allocationIdOf } from "./write-ids.ts";

/** The message of such a line. It must not change, because commands of other releases look for it. */
export const BOUNDARY_MESSAGE = "Game log boundary";

export interface Boundary {
  /** What has happened. After `MatchLeft`, the same process waits for another match. */
  readonly boundary: "RunStarted" | "RunExited" | "MatchSeen" | "MatchLeft";
  readonly run: number;
  readonly matchUid?: string | undefined;
  readonly isFirstOfRun?: boolean;
  readonly sharesOutput?: boolean;
}

/** The boundary between two versions of a server, if there is one. */
export function boundaryBetween(last: GameServer | undefined, server: GameServer): Boundary | undefined {
  const run = runOf(server);
  const before = last && isInMatch(last) ? last : undefined;
  if (before && isBetweenMatches(server))
    // Omit `MatchLeft` if the watch missed an allocation, whose output would otherwise count as this match's.
    return runOf(before) === run &&
      allocationIdOf(before.metadata.annotations) === allocationIdOf(server.metadata.annotations)
      ? { boundary: "MatchLeft", run }
      : undefined;
  if (!isInMatch(server)) return undefined;
  const { uid, isFirstOfRun, sharesOutput } = readMatch(server);
  const isKnown = before && goesOn({ names: namesOf(before), server: before }, server);
  if (isKnown && readMatch(before).uid === uid && readMatch(before).sharesOutput === sharesOutput) return undefined;
  return { boundary: "MatchSeen", run, matchUid: uid, isFirstOfRun, sharesOutput };
}
