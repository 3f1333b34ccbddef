import type { GameServerSet } from "#api/agones/fleet/fleet.ts";
import { controllerOf } from "#api/meta/object.ts";
import type { EndingTracker, ServerEnd } from "#end-tracking/tracker.ts";
import { type MatchEnd, matchOutcome } from "#rules/endings/classify.ts";
import type { Clock } from "#runtime/clock.ts";
import type { LaunchBlame } from "./launch-blame.ts";

/** How long a match waits for its game's exit. A game that is slow to stop must not hold up a canary's steps or its abort. */
const MAX_WAIT_MS = 10_000;

/**
 * Passes each match's end to the rollouts, once the ending tracker has seen the Pod's final status. That can show that a
 * game was evicted, or lost its node. Launches that failed because of their caller are left out.
 */
export class MatchEnds {
  readonly #listeners: ((end: MatchEnd) => void)[] = [];
  /** The ends that wait for their outcome, by the set's UID. */
  readonly #waiting = new Map<string | undefined, Set<ServerEnd>>();

  constructor(endings: Pick<EndingTracker, "onFirstSeen">, blame: LaunchBlame, clock: Clock) {
    endings.onFirstSeen((end) => {
      if (end.before.status?.state !== "Allocated") return;
      const set = controllerOf(end.after)?.uid;
      const waiting = this.#waiting.getOrInsertComputed(set, () => new Set()).add(end);
      const report = (): void => {
        if (!waiting.delete(end)) return;
        if (waiting.size === 0) this.#waiting.delete(set);
        cancel();
        const result = end.current();
        if (matchOutcome(result) === "Failed" && blame.isCallersFault(end.after)) return;
        for (const listener of this.#listeners) listener(result);
      };
      const cancel = clock.after(MAX_WAIT_MS, report);
      void end.settled.then(report);
    });
  }

  subscribe(listener: (end: MatchEnd) => void): void {
    this.#listeners.push(listener);
  }

  /** The set's matches that have ended, and were not passed on yet. */
  waitingIn(set: GameServerSet | undefined): ReadonlySet<ServerEnd> {
    return (set && this.#waiting.get(set.metadata.uid)) ?? new Set();
  }
}
