/** Reads the saved results of the benchmarks that run on both Stadion and Agones. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { randomDay } from "../bad-days/random-days.ts";
import { SavedScores } from "../bad-days/saved-scores.ts";
import type { Figure } from "../figure.ts";

/** The lower value is the better one. */
export interface Comparison {
  readonly title: string;
  readonly unit: string;
  readonly stadion: number;
  readonly agones: number;
  /** The difference could be chance. */
  readonly isAboutTheSame?: boolean;
}

const BENCHMARKS = join(import.meta.dirname, "..");
const RANDOM_DAYS = Array.from({ length: 20 }, (_, index) => randomDay(2701 + index));

/** The ratio by which the same measurement can differ between runs on one machine. */
const DRIFT = 1.5;

export const exceedsDrift = ({ unit, stadion, agones }: Comparison): boolean =>
  unit !== "ms" || Math.max(stadion, agones) > DRIFT * Math.min(stadion, agones);

/** Whether the mean of paired differences is within two standard errors of zero. */
export function couldBeChance(differences: readonly number[]): boolean {
  const mean = sum(differences) / differences.length;
  const variance = sum(differences.map((each) => (each - mean) ** 2)) / (differences.length - 1);
  return Math.abs(mean) <= 2 * Math.sqrt(variance / differences.length);
}

const sum = (values: readonly number[]): number => values.reduce((total, each) => total + each, 0);

/** Leaves out the times that do not clearly differ. */
export const savedComparisons = (): readonly Comparison[] => allComparisons().filter(exceedsDrift);

const allComparisons = (): readonly Comparison[] => [
  lostMatches(),
  savedFigure("Refused, of 1,500 joins to shared servers", "pod-burst", "pod-increments-refused"),
  savedFigure("Time for each successful join", "pod-burst", "pod-increment"),
  savedFigure("API server: CPU time for a match, real Pods", "pod-burst", "pod-match-api-server-cpu"),
  savedFigure("Time for one allocation", "pod-burst", "pod-allocation-alone"),
  savedFigure("Time for each allocation in a burst", "pod-burst", "pod-allocation-burst"),
  savedFigure("CPU time to replace a server", "reuse", "replaced-match-cpu"),
  savedFigure("Sidecar: CPU time to start", "sdk-cost", "sidecar-start-cpu-60"),
  savedFigure("Sidecar: CPU time for a minute of a match", "sdk-cost", "sidecar-match-cpu-60"),
  savedFigure("Sidecar: memory", "sdk-cost", "sidecar-memory-60"),
  savedFigure("Optional node SDK server: memory per game", "sdk-cost", "node-localhost-memory-60"),
];

function lostMatches(): Comparison {
  const lostOn = (system: string): number[] => {
    const saved = new SavedScores(join(BENCHMARKS, "bad-days", `${system}.json`));
    return RANDOM_DAYS.map((day) => {
      const score = saved.of(day);
      if (!score) throw new Error(`benchmarks/bad-days/${system}.json has no current result for ${day.name}`);
      return score.asked - score.played;
    });
  };
  const [stadion, agones] = [lostOn("stadion"), lostOn("agones")];
  return {
    title: `Matches lost on ${RANDOM_DAYS.length} random bad days`,
    unit: "matches",
    stadion: sum(stadion),
    agones: sum(agones),
    isAboutTheSame: couldBeChance(stadion.map((lost, day) => lost - (agones[day] ?? 0))),
  };
}

/** Agones has the better of its default and its tuned result. */
function savedFigure(title: string, benchmark: string, name: string): Comparison {
  const file = `results/${benchmark}.jsonl`;
  const lines = readFileSync(join(BENCHMARKS, file), "utf8").trim().split("\n");
  const figures = lines.map((line): Figure => JSON.parse(line));
  const [figure, tuned] = [name, `${name}-tuned`].map((wanted) => figures.find((each) => each.name === wanted));
  if (!figure?.against) throw new Error(`benchmarks/${file} has no figure ${name} with a baseline`);
  return {
    title,
    unit: figure.unit,
    stadion: figure.value,
    agones: Math.min(figure.against, (tuned ?? figure).against),
  };
}
