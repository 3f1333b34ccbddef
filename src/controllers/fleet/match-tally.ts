import type { GameServerSet } from "#api/agones/fleet/fleet.ts";
import { controllerOf } from "#api/meta/object.ts";
import type { EndingTracker } from "#end-tracking/tracker.ts";
import type { Clock } from "#runtime/clock.ts";
import type { ControllerInformers } from "../informers.ts";
import { countsAs, type EndedMatches } from "./decide-matches.ts";
import type { MatchEnds } from "./match-ends.ts";

interface TallyOptions {
  readonly informers: ControllerInformers;
  readonly endings: Pick<EndingTracker, "onEnding">;
  readonly clock: Clock;
}

/** Counts the matches that end in each set. It misses those that end while no controller runs. */
export class MatchTally {
  /** The ended matches, by the set's UID. */
  readonly #totals = new Map<string | undefined, EndedMatches>();
  readonly #ends: MatchEnds;

  constructor({ informers, endings, clock }: TallyOptions, ends: MatchEnds) {
    this.#ends = ends;
    ends.subscribe((end) => {
      const field = countsAs(end, clock.now());
      if (field) this.#add(controllerOf(end.after)?.uid, field);
    });
    endings.onEnding(({ namespace, ending: { reason, stopFailure, inMatch, lastState, run, gameServerSetName } }) => {
      // With reuse, the server has been reset by the time its last process fails.
      const followsMatch = lastState !== undefined && (inMatch || (!!run && lastState !== "Ready"));
      if (reason === "Completed" && stopFailure === "Crashed" && followsMatch)
        this.#add(
          informers.gameServerSets.lister.get(`${namespace}/${gameServerSetName}`)?.metadata.uid,
          "failedStops",
        );
    });
    informers.gameServerSets.addHandler({ delete: ({ metadata }) => void this.#totals.delete(metadata.uid) });
  }

  /**
   * Counting begins with the first call for a set, and continues from `stored`. The result is absolute, so a repeated
   * status write counts nothing twice.
   */
  totalOf(set: GameServerSet, stored: EndedMatches | undefined): EndedMatches & { readonly waiting: number } {
    const { uid } = set.metadata;
    const known = this.#totals.get(uid);
    const most = (field: keyof EndedMatches): number => Math.max(known?.[field] ?? 0, stored?.[field] ?? 0);
    // Controllers up to 0.5 did not count failed stops, and a partial count would be a false baseline.
    const failedStops = stored && stored.failedStops === undefined ? undefined : most("failedStops");
    const total = { completed: most("completed"), failed: most("failed"), failedStops };
    this.#totals.set(uid, total);
    return { ...total, waiting: this.#ends.waitingIn(set).size };
  }

  #add(set: string | undefined, field: keyof EndedMatches): void {
    const total = this.#totals.get(set);
    if (total) this.#totals.set(set, { ...total, [field]: (total[field] ?? 0) + 1 });
  }
}
