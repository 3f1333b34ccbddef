import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { readMatch } from "#rules/match/read.ts";

/** True if the server runs the match, or has ended in it. A world keeps its match UID while its game stops. */
export const isLatestMatch = (server: GameServer, matchUid: string): boolean =>
  readMatch(server).uid === matchUid && readMatch(server).isOfThisRun;
