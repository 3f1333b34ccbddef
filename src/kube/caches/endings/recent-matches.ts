import { FLEET_LABEL } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { Ending } from "#api/endings/record.ts";
import { bucketOf, isRecent } from "#rules/allocation/recent-requests.ts";
import { hasEnded } from "#rules/endings/classify.ts";
import type { Clock } from "#runtime/clock.ts";

interface Counts {
  ended: number;
  failed: number;
}

const fleetOf = ({ metadata }: GameServer): string => `${metadata.namespace}/${metadata.labels?.[FLEET_LABEL] ?? ""}`;

const isInMatch = (server: GameServer): boolean => server.status?.state === "Allocated" && !hasEnded(server);

/**
 * Counts each fleet's matches of the last minutes. The counts go into the records of failed matches, because records are
 * limited in number, and a normal match leaves none.
 */
export class RecentMatches {
  readonly #clock: Clock;
  /** By the server's UID, its fleet when the match began. */
  readonly #inMatch = new Map<string | undefined, string>();
  readonly #running = new Map<string, number>();
  /** By time and then by fleet. */
  readonly #buckets = new Map<string, Map<string, Counts>>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Takes every version of every server. */
  observe(server: GameServer, isGone = false): void {
    const { uid } = server.metadata;
    const isRunning = !isGone && isInMatch(server);
    if (isRunning === this.#inMatch.has(uid)) return;
    const fleet = this.#inMatch.get(uid) ?? fleetOf(server);
    const running = (this.#running.get(fleet) ?? 0) + (isRunning ? 1 : -1);
    if (running > 0) this.#running.set(fleet, running);
    else this.#running.delete(fleet);
    if (isRunning) this.#inMatch.set(uid, fleet);
    else {
      this.#inMatch.delete(uid);
      this.#current(fleet).ended++;
    }
  }

  /** Counts the server's match, which has ended, as failed. */
  failed(server: GameServer): NonNullable<Ending["recentMatches"]> {
    const fleet = fleetOf(server);
    this.#current(fleet).failed++;
    const sum = (field: keyof Counts): number =>
      this.#buckets.values().reduce((total, fleets) => total + (fleets.get(fleet)?.[field] ?? 0), 0);
    const failed = sum("failed");
    // A match that ended under the previous leader was not seen to end.
    return { total: (this.#running.get(fleet) ?? 0) + Math.max(failed, sum("ended")), failed };
  }

  #current(fleet: string): Counts {
    const now = this.#clock.now();
    for (const bucket of this.#buckets.keys()) if (!isRecent(bucket, now)) this.#buckets.delete(bucket);
    return this.#buckets
      .getOrInsertComputed(bucketOf(now), () => new Map())
      .getOrInsertComputed(fleet, () => ({ ended: 0, failed: 0 }));
  }
}
