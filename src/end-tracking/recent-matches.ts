import { FLEET_LABEL, GAMESERVERSET_LABEL } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { Ending } from "#api/endings/record.ts";
import { bucketOf, isRecent } from "#rules/allocation/recent-requests.ts";
import { isInMatch } from "#rules/match/read.ts";
import type { Clock } from "#runtime/clock.ts";

interface Counts {
  ended: number;
  failed: number;
}

/** The keys under which a server's matches are counted. */
function groupsOf({ metadata: { namespace, labels } }: GameServer): readonly [fleet: string, set: string] {
  const fleet = `${namespace}/${labels?.[FLEET_LABEL] ?? ""}`;
  return [fleet, `${fleet}/${labels?.[GAMESERVERSET_LABEL] ?? ""}`];
}

/**
 * Counts the recent matches of each fleet and set. The counts go into the records of failed matches, because records are
 * limited in number, and a normal match leaves none.
 */
export class RecentMatches {
  readonly #clock: Clock;
  /** By the server's UID, its groups when the match began. */
  readonly #inMatch = new Map<string | undefined, readonly string[]>();
  readonly #running = new Map<string, number>();
  /** The ended matches, by time and then by group. */
  readonly #buckets = new Map<string, Map<string, Counts>>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Takes every version of every server. */
  observe(server: GameServer, isGone = false): void {
    const { uid } = server.metadata;
    const isRunning = !isGone && isInMatch(server);
    if (isRunning === this.#inMatch.has(uid)) return;
    const groups = this.#inMatch.get(uid) ?? groupsOf(server);
    if (isRunning) this.#inMatch.set(uid, groups);
    else this.#inMatch.delete(uid);
    for (const group of groups) {
      const running = (this.#running.get(group) ?? 0) + (isRunning ? 1 : -1);
      if (running > 0) this.#running.set(group, running);
      else this.#running.delete(group);
      if (!isRunning) this.#current(group).ended++;
    }
  }

  /** Counts the server's match, which has ended, as failed. */
  failed(server: GameServer): NonNullable<Ending["recentMatches"]> {
    const [fleet, set] = groupsOf(server);
    return { ...this.#failedIn(fleet), set: this.#failedIn(set) };
  }

  #failedIn(group: string): { total: number; failed: number } {
    this.#current(group).failed++;
    const sum = (field: keyof Counts): number =>
      this.#buckets.values().reduce((total, groups) => total + (groups.get(group)?.[field] ?? 0), 0);
    const failed = sum("failed");
    // A match that ended under the previous leader was not seen to end.
    return { total: (this.#running.get(group) ?? 0) + Math.max(failed, sum("ended")), failed };
  }

  #current(group: string): Counts {
    const now = this.#clock.now();
    for (const bucket of this.#buckets.keys()) if (!isRecent(bucket, now)) this.#buckets.delete(bucket);
    return this.#buckets
      .getOrInsertComputed(bucketOf(now), () => new Map())
      .getOrInsertComputed(group, () => ({ ended: 0, failed: 0 }));
  }
}
