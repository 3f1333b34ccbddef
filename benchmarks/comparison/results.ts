/** Reads the saved results of the benchmarks that run on both Stadion and Agones. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { randomDay } from "../bad-days/random-days.ts";
import { SavedScores } from "../bad-days/saved-scores.ts";
import type { Figure } from "../figure.ts";

interface Result {
  readonly unit: string;
  readonly stadion: number;
  readonly agones: number;
  /** The difference could be chance. */
  readonly isAboutTheSame?: boolean;
  readonly isHigherBetter?: boolean;
}

export interface Comparison extends Result {
  readonly title: string;
  readonly conditions: string;
}

const BENCHMARKS = join(import.meta.dirname, "..");
const RANDOM_DAYS = Array.from({ length: 20 }, (_, index) => randomDay(2701 + index));

/** The ratio by which the same measurement can differ between runs on one machine. */
const DRIFT = 1.5;

export const exceedsDrift = ({ unit, stadion, agones }: Result): boolean =>
  unit !== "ms" || Math.max(stadion, agones) > DRIFT * Math.min(stadion, agones);

/** Whether the mean of paired differences is within two standard errors of zero. */
export function couldBeChance(differences: readonly number[]): boolean {
  const mean = sum(differences) / differences.length;
  const variance = sum(differences.map((each) => (each - mean) ** 2)) / (differences.length - 1);
  return Math.abs(mean) <= 2 * Math.sqrt(variance / differences.length);
}

const sum = (values: readonly number[]): number => values.reduce((total, each) => total + each, 0);

const JOINS = "256 callers at once, 40 shared servers, no retry";
const NEW_POD = "Each match gets a new Pod";
const READY_AGAIN = "The game keeps its process, and calls Ready() again";
const SIXTY_GAMES = "60 games on one node";
const LARGE_FLEET = "2,000 simulated servers";
const BAD_DAYS = `${RANDOM_DAYS.length} days of simulated failures`;

export const savedComparisons = (): readonly Comparison[] => [
  { title: "From zero to Ready", conditions: LARGE_FLEET, ...inSeconds(saved("launch-day", "launch-scale-up")) },
  { title: "A rolling update", conditions: LARGE_FLEET, ...inSeconds(saved("launch-day", "launch-rollout")) },
  { title: "From full to zero", conditions: LARGE_FLEET, ...inSeconds(saved("launch-day", "launch-scale-down")) },
  {
    title: "Time for one allocation",
    conditions: `${LARGE_FLEET}, eight matches a second`,
    ...saved("launch-day", "launch-allocation"),
  },
  {
    title: "API server: CPU time for a match",
    conditions: `${LARGE_FLEET}, eight matches a second`,
    ...saved("launch-day", "launch-match-api-server-cpu"),
  },
  { title: "Requests refused", conditions: `${BAD_DAYS}, no retry`, ...onBadDays("refused", "requests") },
  { title: "Matches cut short", conditions: BAD_DAYS, ...onBadDays("cut", "matches") },
  {
    title: "Time for one allocation",
    conditions: "40 Pods, one caller",
    ...saved("pod-burst", "pod-allocation-alone"),
  },
  {
    title: "Allocations a second",
    conditions: "A burst of 40",
    ...perSecond(saved("pod-burst", "pod-allocation-burst")),
  },
  { title: "Joins served a second", conditions: JOINS, ...perSecond(saved("pod-burst", "pod-increment")) },
  { title: "Joins refused, of 1,500", conditions: JOINS, ...saved("pod-burst", "pod-increments-refused") },
  { title: "Whole cluster: CPU time for a match", conditions: NEW_POD, ...saved("reuse", "replaced-match-cpu") },
  { title: "API server: CPU time for a match", conditions: NEW_POD, ...saved("pod-burst", "pod-match-api-server-cpu") },
  { title: "Whole cluster: CPU time for a match", conditions: READY_AGAIN, ...saved("reuse", "ready-again-match-cpu") },
  {
    title: "Matches a second",
    conditions: "Optional reuse, against Agones' new Pod for each match",
    ...perSecond(saved("reuse", "replaced-match-time", "reuse-match-time")),
  },
  { title: "Matches a second", conditions: READY_AGAIN, ...perSecond(saved("reuse", "ready-again-match-time")) },
  { title: "From zero to Ready", conditions: SIXTY_GAMES, ...inSeconds(saved("sdk-cost", "sidecar-ready-60")) },
  { title: "Sidecar: CPU time to start", conditions: SIXTY_GAMES, ...saved("sdk-cost", "sidecar-start-cpu-60") },
  {
    title: "Sidecar: CPU time for a minute of a match",
    conditions: SIXTY_GAMES,
    ...saved("sdk-cost", "sidecar-match-cpu-60"),
  },
  { title: "Sidecar: memory", conditions: SIXTY_GAMES, ...saved("sdk-cost", "sidecar-memory-60") },
  {
    title: "Optional node SDK server: memory per game",
    conditions: "60 games, against Agones' sidecar",
    ...saved("sdk-cost", "node-localhost-memory-60"),
  },
];

/** Turns a run's duration for each operation into a rate. With concurrent callers, that duration is not a latency. */
export const perSecond = (duration: Result): Result => ({
  ...duration,
  unit: "a second",
  stadion: twoDigits(1000 / duration.stadion),
  agones: twoDigits(1000 / duration.agones),
  isHigherBetter: true,
});

const twoDigits = (value: number): number => Number(value.toPrecision(2));

const inSeconds = (duration: Result): Result => ({
  ...duration,
  unit: "s",
  stadion: Math.round(duration.stadion / 1000),
  agones: Math.round(duration.agones / 1000),
});

function onBadDays(loss: "refused" | "cut", unit: string): Result {
  const lostOn = (system: string): number[] => {
    const scores = new SavedScores(join(BENCHMARKS, "bad-days", `${system}.json`));
    return RANDOM_DAYS.map((day) => {
      const score = scores.of(day);
      if (!score) throw new Error(`benchmarks/bad-days/${system}.json has no current result for ${day.name}`);
      return score[loss];
    });
  };
  const [stadion, agones] = [lostOn("stadion"), lostOn("agones")];
  return {
    unit,
    stadion: sum(stadion),
    agones: sum(agones),
    isAboutTheSame: couldBeChance(stadion.map((lost, day) => lost - (agones[day] ?? 0))),
  };
}

/** Agones has the better of its default and its tuned result. Stadion's result is that of the figure `ownName`. */
function saved(benchmark: string, name: string, ownName = name): Result {
  const file = `results/${benchmark}.jsonl`;
  const lines = readFileSync(join(BENCHMARKS, file), "utf8").trim().split("\n");
  const figures = new Map(lines.map((line): Figure => JSON.parse(line)).map((figure) => [figure.name, figure]));
  const [figure, own] = [figures.get(name), figures.get(ownName)];
  if (!figure?.against) throw new Error(`benchmarks/${file} has no figure ${name} with a baseline`);
  if (!own) throw new Error(`benchmarks/${file} has no figure ${ownName}`);
  const result = {
    unit: figure.unit,
    stadion: own.value,
    agones: Math.min(figure.against, (figures.get(`${name}-tuned`) ?? figure).against),
  };
  return { ...result, isAboutTheSame: !exceedsDrift(result) };
}
