/** Repeats a lookup until a match's stop has a result. The allocator limits how long a stop takes. */
import { setTimeout as sleep } from "node:timers/promises";
import { MatchNotFoundError } from "./errors.ts";
import { toMatch } from "./matches.ts";
import type { Match, MatchName } from "./types.ts";

const POLL_MS = 250;

export async function waitForStop(
  get: (match: MatchName) => Promise<Match>,
  named: MatchName & { readonly namespace: string },
  signal: AbortSignal | undefined,
): Promise<Match> {
  // A match that was found once is named by that result, because its ID can start another.
  for (let last: Match | undefined; ;) {
    const asked = last ?? named;
    let match: Match;
    try {
      match = await get(asked);
    } catch (error) {
      if (!(error instanceof MatchNotFoundError && asked.name && asked.matchUid)) throw error;
      const { fleet, matchId, world, region, name: gameServerName, matchUid, endpoint = "" } = asked;
      const end = { fleet, matchId, world, region, gameServerName, matchUid, endReason: "Unknown" };
      match = toMatch({ ...end, outcome: "Unknown", stopResult: "Unknown" }, named.namespace, endpoint);
    }
    if (match.stopResult && match.stopResult !== "Stopping")
      // A replica that has restarted may no longer know the outcome.
      return last?.outcome && match.outcome === "Unknown" ? { ...last, stopResult: "Unknown" } : match;
    last = match;
    await sleep(POLL_MS, undefined, { signal }).catch(() => signal?.throwIfAborted());
  }
}
