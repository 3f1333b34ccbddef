/** The loop of `waitForStop`. It runs in the caller's process. */
import { setTimeout as sleep } from "node:timers/promises";
import type { StadionError } from "#operations/errors.ts";
import { FORGOTTEN } from "./ended-matches.ts";
import type { Match, MatchOptions } from "./match-types.ts";

const POLL_MS = 250;

interface Host {
  call<T>(method: "findMatch", params: { match: object }): Promise<T>;
}

export async function waitForStop(host: Host, named: MatchOptions, signal?: AbortSignal): Promise<Match> {
  let match: Match | undefined;
  for (;;) {
    signal?.throwIfAborted();
    // A match that was found once is named exactly, because its ID can start another.
    const last: MatchOptions | Match = match ? { ...match, namespace: named.namespace } : named;
    match = await host.call<Match>("findMatch", { match: last }).catch((error: StadionError) => {
      const { gameServerName, matchUid } = last;
      if (error.reason !== "MATCH_NOT_FOUND" || !gameServerName || !matchUid) throw error;
      return { ...FORGOTTEN, gameServerName, matchUid, ...(match?.outcome && match), ...UNKNOWN_STOP };
    });
    if (match.outcome && match.stopResult !== "Stopping") return match;
    await sleep(POLL_MS, undefined, { signal }).catch(() => {});
  }
}

const UNKNOWN_STOP = { stopResult: "Unknown", stopSecondsLeft: 0 } as const;
