/** Plays one trace to the simulations of all autoscalers, and stays responsive to Ctrl-C. */

import { setImmediate } from "node:timers/promises";
import { StadionError } from "#operations/errors.ts";
import { inputName } from "#operations/manifests.ts";
import {
  DemandError,
  type DemandSample,
  type MissesAtLimit,
  type Scenario,
  SimulationError,
  type SimulationResult,
} from "#replay/model.ts";
import { Simulation } from "#replay/simulate.ts";
import type { Candidate } from "./candidates.ts";
import { DAY_MS } from "./trace/times.ts";
import type { Point, Trace } from "./trace/trace.ts";

/** A simulation step cannot be interrupted, so a long or busy interval is played in parts. */
const MAX_STEP_REQUESTS = 50_000;
const YIELD_EVERY_MS = 50;

/** The number of requests for a `Trace.volume`. */
export const expectedRequests = (volume: number, { unit, matchSeconds, playersPerMatch }: Scenario): number =>
  unit === "players" ? volume / matchSeconds / playersPerMatch : volume;

/** One candidate's simulation, whose errors name its file. */
export class Run {
  readonly #file: string;
  readonly #simulation: Simulation;

  constructor({ file, autoscaler, fleet }: Candidate, scenario: Scenario) {
    this.#file = file;
    this.#simulation = this.#explained(() => new Simulation(autoscaler, fleet, scenario));
  }

  play(step: DemandSample | "gap"): void {
    this.#explained(() => (step === "gap" ? this.#simulation.gap() : this.#simulation.add(step)));
  }

  finish(): SimulationResult {
    return this.#explained(() => this.#simulation.finish());
  }

  get missesAtLimit(): MissesAtLimit {
    return this.#simulation.missesAtLimit;
  }

  #explained<T>(act: () => T): T {
    try {
      return act();
    } catch (cause) {
      if (!(cause instanceof SimulationError) || cause instanceof DemandError) throw cause;
      throw new StadionError("Refused", `${this.#file}: ${cause.message}`, { cause });
    }
  }
}

/** Rejects when the signal aborts. */
export async function replay(
  trace: Trace,
  runs: readonly Run[],
  scenario: Scenario,
  signal: AbortSignal,
): Promise<void> {
  let yieldedAt = performance.now();
  for (const step of stepsOf(trace, scenario))
    for (const run of runs) {
      try {
        run.play(step);
      } catch (cause) {
        if (!(cause instanceof DemandError) || step === "gap") throw cause;
        throw new StadionError("Refused", `${inputName(trace.summary.file)}: line ${step.line}: ${cause.message}`, {
          cause,
        });
      }
      if (performance.now() - yieldedAt < YIELD_EVERY_MS) continue;
      await setImmediate(undefined, { signal });
      yieldedAt = performance.now();
    }
}

function* stepsOf(trace: Trace, scenario: Scenario): Generator<Point | "gap"> {
  const isPlayers = scenario.unit === "players";
  let from: Point | undefined;
  for (const to of trace.points()) {
    if (to === "gap") {
      from = undefined;
      yield to;
      continue;
    }
    if (from) {
      const ms = to.time - from.time;
      const volume = isPlayers ? (Math.max(from.value, to.value) * ms) / 1000 : from.value;
      const needed = Math.ceil(Math.max(expectedRequests(volume, scenario) / MAX_STEP_REQUESTS, ms / DAY_MS));
      // A simulation lets its last count of allocations last as long as the one before. With at least two equal parts,
      // that is exactly where the interval ends.
      const parts = isPlayers ? needed : Math.max(2, needed);
      for (let part = 0; part < parts; part++) {
        const share = (isPlayers ? part + 1 : part) / parts;
        const value = isPlayers ? from.value + (to.value - from.value) * share : from.value / parts;
        yield { line: isPlayers && to.value > from.value ? to.line : from.line, time: from.time + ms * share, value };
      }
    } else if (isPlayers) yield to;
    from = to;
  }
}
