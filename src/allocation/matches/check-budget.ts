import { LRUCache } from "lru-cache";
import type { Clock } from "#runtime/clock.ts";
import { overloaded, Refusal } from "../failure.ts";

/** How many matches one caller may check in a second, and at once. All callers together get twice as many. */
export const CHECKS_PER_SECOND = 50_000;
/** The least that a call costs, in matches. */
const CALL_COST = 50;
const BURST_MS = 1000;
const MAX_CALLERS = 1000;

/** Limits the share of a replica's time that checks take. It never delays a call, because its caller asks again soon. */
export class CheckBudget {
  readonly #clock: Clock;
  /** The monotonic times up to which the budgets are spent. */
  readonly #callers = new LRUCache<string, number>({ max: MAX_CALLERS });
  #all = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Throws `Refusal` if the budget is spent. */
  spend(caller: string, matches: number): void {
    const now = this.#clock.monotonic();
    const ms = (1000 * Math.max(matches, CALL_COST)) / CHECKS_PER_SECOND;
    const own = Math.max(now, this.#callers.get(caller) ?? 0) + ms;
    const all = Math.max(now, this.#all) + ms / 2;
    if (Math.max(own, all) > now + BURST_MS)
      throw new Refusal(overloaded(`matches checked: a caller gets ${CHECKS_PER_SECOND} a second from each replica`));
    this.#callers.set(caller, own);
    this.#all = all;
  }
}
