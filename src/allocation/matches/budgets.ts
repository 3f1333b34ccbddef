/** Limits the shares of a replica's time that checks and lists take. */
import { LRUCache } from "lru-cache";
import type { Clock } from "#runtime/clock.ts";
import { overloaded, Refusal } from "../failure.ts";
import type { MatchCall, Method, Output } from "./service.ts";

/** How many matches one caller may check in a second, and at once. */
export const CHECKS_PER_SECOND = 50_000;
/** The least that a check costs, in matches. */
const CHECK_COST = 50;
const CHECK_BURST_MS = 1000;

/** How many matches one caller may list. */
export const MATCHES_PER_SECOND = 2000;
/** The fixed cost of a page, in matches: finding its matches takes about as long as encoding this many. */
const PAGE_COST = 20;
/** A caller that has been idle may use this much of its time at once. */
const LIST_BURST_MS = 2000;
const MAX_LIST_DELAY_MS = 2000;

const MAX_CALLERS = 1000;

/**
 * Records how far callers are ahead of a rate. Each caller gets `perSecond` matches, and all together get twice as many.
 * It refuses nothing, and forgets the least recent caller beyond `MAX_CALLERS`.
 */
export class Ledger {
  readonly #perSecond: number;
  readonly #clock: Clock;
  /** The monotonic times up to which the budgets are spent. */
  readonly #callers = new LRUCache<string, number>({ max: MAX_CALLERS });
  #all = 0;

  constructor(perSecond: number, clock: Clock) {
    this.#perSecond = perSecond;
    this.#clock = clock;
  }

  /** What these matches add to a caller's debt. They add half as much to that of all callers. */
  costMs(matches: number): number {
    return (1000 * matches) / this.#perSecond;
  }

  debtMs(caller: string): { own: number; all: number } {
    const now = this.#clock.monotonic();
    return { own: Math.max(0, (this.#callers.get(caller) ?? 0) - now), all: Math.max(0, this.#all - now) };
  }

  /** A negative number is a refund. */
  charge(caller: string, matches: number): void {
    const [now, ms] = [this.#clock.monotonic(), this.costMs(matches)];
    this.#callers.set(caller, Math.max(now, this.#callers.get(caller) ?? 0) + ms);
    this.#all = Math.max(now, this.#all) + ms / 2;
  }
}

/** Admits checks. It never delays one, because its caller asks again soon. A refused check costs nothing. */
export class CheckBudget {
  readonly #ledger: Ledger;

  constructor(clock: Clock) {
    this.#ledger = new Ledger(CHECKS_PER_SECOND, clock);
  }

  /** Throws `Refusal` if the budget is spent. */
  spend(caller: string, matches: number): void {
    const cost = Math.max(matches, CHECK_COST);
    const [{ own, all }, ms] = [this.#ledger.debtMs(caller), this.#ledger.costMs(cost)];
    if (Math.max(own + ms, all + ms / 2) > CHECK_BURST_MS)
      throw new Refusal(overloaded(`matches checked: a caller gets ${CHECKS_PER_SECOND} a second from each replica`));
    this.#ledger.charge(caller, cost);
  }
}

/** Admits lists. It slows a caller that reads page after page, and refuses a flood. A list that fails costs `PAGE_COST`. */
export class ListBudget {
  readonly #ledger: Ledger;
  readonly #clock: Clock;

  constructor(clock: Clock) {
    this.#ledger = new Ledger(MATCHES_PER_SECOND, clock);
    this.#clock = clock;
  }

  /**
   * Runs `list` once the budget allows it, or rejects if that would take too long. A full page is charged first and the
   * rest refunded, because lists that arrive together would otherwise all find the budget unspent.
   */
  async spend<T extends Output<Method>>(call: MatchCall, pageSize: number, list: () => Promise<T>): Promise<T> {
    const { callerName, signal } = call;
    const { own, all } = this.#ledger.debtMs(callerName);
    const delayMs = Math.max(own, all) - LIST_BURST_MS;
    if (delayMs + this.#ledger.costMs(PAGE_COST + pageSize) > MAX_LIST_DELAY_MS)
      throw new Refusal(
        overloaded(`matches listed: a caller gets about ${MATCHES_PER_SECOND} a second from each replica`),
      );
    this.#ledger.charge(callerName, PAGE_COST + pageSize);
    let listed = 0;
    try {
      if (delayMs > 0) await this.#clock.sleep(delayMs, signal);
      const page = await list();
      if ("matches" in page) listed = page.matches.length;
      return page;
    } finally {
      this.#ledger.charge(callerName, listed - pageSize);
    }
  }
}
