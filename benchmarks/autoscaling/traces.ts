/** Generated demand. The constants of the adaptive buffer were chosen on `TUNING` only, and are judged on `SCORING`. */
import type { DemandSample, Scenario } from "#replay/model.ts";

export interface Case {
  readonly name: string;
  readonly samples: readonly DemandSample[];
  readonly scenario: Scenario;
}

const START = Date.UTC(2026, 0, 5);
const HOUR_MS = 3_600_000;

/** Players as a function of the hour, sampled every five minutes. */
const sampled = (hours: number, players: (hour: number) => number): DemandSample[] =>
  Array.from({ length: hours * 12 + 1 }, (_, step) => ({
    time: START + (step * HOUR_MS) / 12,
    value: players(step / 12),
  }));

/** A daily cycle between two numbers of players. A higher `sharpness` gives a shorter peak. */
const daily = (low: number, high: number, sharpness: number) => (hour: number) =>
  low + (high - low) * Math.sin((Math.PI * hour) / 24) ** (2 * sharpness);

/** A quiet day, then a rise to `peak` players within `minutes`, which halves every `halfLife` hours. */
const launch = (before: number, peak: number, minutes: number, halfLife: number) => (hour: number) =>
  before +
  (peak - before) * Math.min(1, Math.max(0, ((hour - 12) * 60) / minutes)) * 0.5 ** (Math.max(0, hour - 13) / halfLife);

export const SCENARIO: Scenario = {
  unit: "players",
  playersPerMatch: 10,
  matchSeconds: 900,
  serverStartSeconds: 30,
  serversPerNode: 20,
  nodeStartSeconds: 0,
  waitSeconds: 0,
  burstiness: 1,
  seed: 1,
};

const tuning = (name: string, samples: DemandSample[], scenario: Partial<Scenario>): Case => ({
  name,
  samples,
  scenario: { ...SCENARIO, ...scenario },
});

export const TUNING: readonly Case[] = [
  tuning(
    "steady",
    sampled(48, () => 2000),
    {},
  ),
  tuning("daily", sampled(48, daily(500, 5000, 1)), {}),
  tuning("daily-small", sampled(96, daily(20, 300, 2)), { playersPerMatch: 4, serverStartSeconds: 15 }),
  tuning("daily-bursty", sampled(48, daily(1000, 10_000, 2)), { burstiness: 3 }),
  tuning("daily-nodes", sampled(48, daily(500, 5000, 1)), { nodeStartSeconds: 120 }),
  tuning("launch", sampled(36, launch(200, 10_000, 20, 6)), {}),
  tuning("launch-bursty", sampled(36, launch(200, 10_000, 20, 6)), { burstiness: 4, serverStartSeconds: 60 }),
];

const scoring = (name: string, samples: DemandSample[], scenario: Partial<Scenario>): Case =>
  tuning(name, samples, { seed: 2, playersPerMatch: 8, matchSeconds: 1200, serverStartSeconds: 45, ...scenario });

const EVENING = sampled(72, daily(300, 6000, 3));
const WORLDWIDE = sampled(72, daily(4000, 8000, 1));
const LAUNCH = sampled(48, launch(100, 20_000, 10, 4));

export const SCORING: readonly Case[] = [
  scoring(
    "steady",
    sampled(72, () => 3000),
    {},
  ),
  scoring(
    "steady-bursty",
    sampled(72, () => 3000),
    { burstiness: 5 },
  ),
  scoring("shallow-cycle", WORLDWIDE, {}),
  scoring("shallow-cycle-bursty", WORLDWIDE, { burstiness: 5 }),
  scoring("evening-peak", EVENING, {}),
  scoring("evening-peak-bursty", EVENING, { burstiness: 5 }),
  scoring("evening-peak-nodes", EVENING, { nodeStartSeconds: 90, serversPerNode: 30 }),
  scoring("launch", LAUNCH, {}),
  scoring("launch-bursty", LAUNCH, { burstiness: 5 }),
  scoring("launch-nodes", LAUNCH, { nodeStartSeconds: 90, serversPerNode: 30 }),
];
