/** What a cache of servers shows about one match that a backend believes to be running. */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isNewerVersion } from "#api/meta/object-order.ts";
import { hasEnded } from "../endings/classify.ts";
import { type EndCause, outcomeOf } from "../endings/match-outcome.ts";
import { type EndedMatch, isFinal, namesOf, revised, storedFacts } from "./decide-match.ts";
import { UNKNOWN_STOP } from "./decide-stop.ts";
import { causeOfReset, storedEnd } from "./end-time.ts";
import { isInMatch, readMatch } from "./read.ts";

/** `SERVER_UID/VERSION`, with the server's version before the allocation, or `SERVER_UID/tMILLISECONDS`. */
const MATCH_UID = /^([\w-]{1,64})\/(?:(\d{1,64})|t(\d{1,16}))$/;

export const isMatchUid = (text: string): boolean => MATCH_UID.test(text);

export interface CheckSnapshot {
  readonly matchUid: string;
  /** The server with the match's name, whatever its UID. */
  readonly server: GameServer | undefined;
  /** The match's end, if it is remembered. */
  readonly ended: EndedMatch | undefined;
  readonly now: number;
}

/** `open`: nothing can be concluded yet. `missing`: only the API server can tell. */
export type Check = EndedMatch | "open" | "missing";

/** Decides about a match that is not running in the cache. */
export function decideCheck({ matchUid, server, ended, now }: CheckSnapshot): Check {
  if (ended && !isFinal(ended, now)) return "open";
  if (ended) return outcomeOf(ended.cause) === "Unknown" ? "missing" : ended;
  const [, serverUid, resourceVersion, startedAt] = MATCH_UID.exec(matchUid) ?? [];
  if (!server || server.metadata.uid !== serverUid) return "missing";
  // The cache has not seen the allocation yet.
  if (resourceVersion && !isNewerVersion(server, { ...server, metadata: { resourceVersion } })) return "open";
  if (hasEnded(server)) return "missing";
  // The controller has yet to see that this call came from the process that hosted the match.
  if (server.status?.state === "RequestReady") return "open";
  if (isInMatch(server) && namesOf(server).matchUids.includes(matchUid)) return "open";
  // Times have no order, so the server must show that it was Ready after this very allocation.
  if (startedAt && Number(startedAt) !== readMatch(server).readyAfter) return "missing";
  // A server that fails is never used again, so one that goes on has ended its match normally.
  const stored = storedEnd(server);
  return earlierEnd(server, matchUid, stored?.matchUid === matchUid ? causeOfReset(server, stored) : "Completed");
}

/** The end of a match that the server has left behind, with its time and stop if those are still stored. */
export function earlierEnd(server: GameServer, matchUid: string, cause: EndCause): EndedMatch {
  const past = { ...namesOf(server), matchUids: [matchUid], matchId: "", matchLabels: [], world: "", marks: undefined };
  const unseen = { endedBy: undefined, startedAt: undefined, seenAt: undefined, holdMs: 0 };
  const facts = storedFacts(past, server) ?? { endedAt: undefined, stop: UNKNOWN_STOP };
  return revised({ names: past, reason: cause, cause, ...unseen, ...facts }, server);
}
