/** The ends that one version of a server shows to a process that has not watched them. */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { CHECK_LABEL } from "#api/stadion/check.ts";
import { hasEnded } from "../endings/classify.ts";
import type { EndCause } from "../endings/match-outcome.ts";
import { runOf } from "../gameserver/reuse.ts";
import { decideCheck, earlierEnd } from "./decide-check.ts";
import { type EndedMatch, endOfUnseen, lastMatchOf } from "./decide-match.ts";
import { causeOfReset, type StoredEnd, storedEnd } from "./end-time.ts";
import { isInMatch, readMatch } from "./read.ts";

/** The matches of `stadion check` are left out. */
export const isKeptInHistory = ({ metadata }: GameServer): boolean => !metadata.labels?.[CHECK_LABEL];

export interface ShownEnds {
  /** At most two ends: the match in which the server has ended, and an earlier one whose end it has stored. */
  readonly ends: readonly EndedMatch[];
  /** The UID of a match whose end is stored, but whose cause only the server's next version can show. */
  readonly undecided?: string;
}

export function shownEnds(server: GameServer, now: number): ShownEnds {
  const stored = storedEnd(server);
  if (hasEnded(server)) {
    const ends = lastMatchOf(server) ? [endOfUnseen(server, now)] : [];
    if (!stored || ends[0]?.names.matchUids.includes(stored.matchUid)) return { ends };
    const earlier = earlierEnd(server, stored.matchUid, causeBeforeEnd(server, stored));
    return { ends: [{ ...earlier, seenAt: now }, ...ends] };
  }
  if (!stored) return { ends: [] };
  const check = decideCheck({ matchUid: stored.matchUid, server, ended: undefined, now });
  if (check === "open" && !isInMatch(server)) return { ends: [], undecided: stored.matchUid };
  return { ends: typeof check === "string" ? [] : [{ ...check, seenAt: now }] };
}

/** Why a match ended whose server has ended later, as when it was too slow to restart. A server that fails is never used again. */
function causeBeforeEnd(server: GameServer, stored: StoredEnd): EndCause {
  const { run } = stored;
  const wasReset = run !== undefined && run < runOf(server);
  if (wasReset) return causeOfReset(server, stored);
  // A Ready() that the controller has not accepted may have come from a process that was restarted after a crash.
  const wasReadyAgain = readMatch(server).readySince !== undefined || lastMatchOf(server) !== undefined;
  return run === undefined && wasReadyAgain ? "Completed" : "Unknown";
}
