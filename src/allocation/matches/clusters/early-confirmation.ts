import type { MatchServer, ResolveMatchResponse } from "#proto/gen/stadion/matches/v1/matches_pb.ts";
import type { Clock } from "#runtime/clock.ts";
import { Deadline } from "#runtime/deadline.ts";
import type { Place } from "./places.ts";

/** Shorter than the clients' delay, because the connections to other clusters are already open. */
const DELAY_MS = 500;

type Confirm = (server: MatchServer, place: Place) => Promise<unknown>;

/** Confirms the best servers so far while a lookup waits for a slow cluster, so that their claims do not expire. */
export class EarlyConfirmation {
  readonly #due: Deadline;
  readonly #confirm: Confirm;
  readonly #cancels: (() => void)[] = [];
  #highest: number;
  #isStopped = false;

  /** `generation` is the highest that the caller knows. Failures of `confirm` are ignored, because the confirmation by ID follows. */
  constructor(clock: Clock, generation: number, confirm: Confirm) {
    this.#due = Deadline.after(clock, DELAY_MS);
    this.#highest = generation;
    this.#confirm = confirm;
  }

  /** Takes one cluster's reply to the lookup. */
  add({ servers }: ResolveMatchResponse, place: Place): void {
    const running = servers.filter(({ state }) => state === "Running");
    // The cluster will refuse an ID that several of its fleets use.
    if (this.#isStopped || new Set(running.map(({ fleet }) => fleet)).size > 1) return;
    for (const server of running) {
      this.#highest = Math.max(this.#highest, server.generation);
      const confirmIfBest = (): void => {
        if (server.generation === this.#highest) this.#confirm(server, place).catch(() => {});
      };
      this.#cancels.push(this.#due.onExpiry(confirmIfBest));
    }
  }

  /** Requests that have begun go on. */
  stop(): void {
    this.#isStopped = true;
    for (const cancel of this.#cancels) cancel();
  }
}
