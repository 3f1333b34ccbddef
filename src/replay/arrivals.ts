/** Turns a trace into random requests. The same seed gives the same requests, whatever the autoscaler does. */
import { xoroshiro128plus } from "pure-rand/generator/xoroshiro128plus";
import type { DemandSample, Scenario } from "./model.ts";

/** The requests per second between two samples. */
export function rateBetween(from: DemandSample, to: DemandSample, scenario: Scenario): number {
  const seconds = (to.time - from.time) / 1000;
  if (scenario.unit === "allocations") return from.value / seconds;
  // Matches start at the rate that sustains the players, plus the rate at which their number changes. New matches also
  // stay for longer than the average running one, which accounts for the other half of the change.
  const sustained = (from.value + to.value) / 2 / scenario.matchSeconds;
  return Math.max(0, sustained + (to.value - from.value) / seconds / 2) / scenario.playersPerMatch;
}

export class Arrivals {
  readonly #scenario: Scenario;
  readonly #generator: ReturnType<typeof xoroshiro128plus>;

  constructor(scenario: Scenario) {
    this.#scenario = scenario;
    this.#generator = xoroshiro128plus(scenario.seed);
    // Similar seeds give similar first numbers.
    this.#generator.jump();
  }

  /** The seconds until the next burst, at a rate in requests per second. */
  nextGap(rate: number): number {
    return (-Math.log(this.#random()) * this.#scenario.burstiness) / rate;
  }

  /** The number of requests in a burst, which is geometrically distributed. */
  nextBurst(): number {
    const { burstiness } = this.#scenario;
    return burstiness > 1 ? 1 + Math.floor(Math.log(this.#random()) / Math.log(1 - 1 / burstiness)) : 1;
  }

  nextMatchSeconds(): number {
    return this.#scenario.matchSeconds * (0.5 + this.#random());
  }

  /** Above 0 and below 1. */
  #random(): number {
    return ((this.#generator.next() >>> 0) + 0.5) / 2 ** 32;
  }
}
