/** Judges the batches of a run, and sets its days against saved ones. */
import { textTable } from "#cli/output.ts";
import type { Figure } from "../figure.ts";
import { CALM } from "./days.ts";
import type { Score } from "./play.ts";
import type { Result, SavedScores } from "./saved-scores.ts";

const MAX_CONTROL_LOSSES = 1;
/** How many matches the timing of a run can cost. */
const NOISE = 3;

const lost = ({ asked, played }: Score): number => asked - played;
const isControl = ({ day }: Pick<Result, "day">): boolean => day.name === CALM.name;
const namesOf = (results: readonly Result[]): string => results.map(({ day }) => day.name).join(", ") || "none";

export function judgeBatch(batch: readonly Omit<Result, "isValid">[]): readonly Result[] {
  const isValid = batch.some((each) => isControl(each) && lost(each.score) <= MAX_CONTROL_LOSSES);
  return batch.map((each) => ({ ...each, isValid }));
}

/** `source` completes the words "saved results". */
export function tableOf(results: readonly Result[], baseline: SavedScores, source = "from Agones"): string {
  const head = [
    "Day",
    "Asked",
    "Played",
    "Refused",
    "Cut",
    "With a node",
    "Wrong build",
    "Pods",
    "On failed nodes",
    "Target",
  ];
  const columns = ["played", "refused", "cut", "cutWithNode", "wrongBuild", "pods", "onFailedNodes"] as const;
  const rows = results.map((result) => {
    const { day, score } = result;
    const saved = baseline.of(day);
    const cells = columns.map((name) => (saved ? `${score[name]} (${saved[name] ?? "?"})` : score[name]));
    return [day.name, score.asked, ...cells, verdictOf(result)].map((cell) => String(cell ?? ""));
  });
  return [textTable(head, rows), ...summaryOf(results, baseline, source)].join("\n");
}

function verdictOf({ day: { target, withoutSafeguards }, score, isValid }: Result): string {
  if (!isValid) return "invalid";
  if (target === undefined || withoutSafeguards) return "";
  return score.played >= target && score.wrongBuild === 0 ? `${target}` : `${target}, missed`;
}

function* summaryOf(results: readonly Result[], baseline: SavedScores, source: string): Generator<string> {
  const days = results.filter((each) => !isControl(each));
  const invalid = days.filter(({ isValid }) => !isValid);
  if (invalid.length > 0)
    yield `Invalid, because their calm day lost matches: ${namesOf(invalid)}. Repeat them on an idle machine, or with a smaller --batch.`;
  const valid = days.filter(({ isValid }) => isValid).map(({ score }) => score);
  if (valid.length > 0) yield lossesOf(valid);
  const compared = days.flatMap((each) => {
    const saved = each.isValid && baseline.of(each.day);
    return saved ? { ...each, saved } : [];
  });
  if (compared.length === 0) return yield `No valid day has a saved result ${source}.`;
  const total = (of: "score" | "saved"): number => compared.reduce((sum, each) => sum + lost(each[of]), 0);
  yield `Saved results ${source} are in parentheses. Days compared: ${compared.length}. Matches lost: ${total("score")} (${total("saved")}).`;
  yield `More than ${NOISE} behind: ${namesOf(compared.filter(({ score, saved }) => saved.played - score.played > NOISE))}.`;
  yield `More than ${NOISE} ahead: ${namesOf(compared.filter(({ score, saved }) => score.played - saved.played > NOISE))}.`;
}

function lossesOf(scores: readonly Score[]): string {
  const sum = (field: Exclude<keyof Score, "history">): number =>
    scores.reduce((total, score) => total + (score[field] ?? 0), 0);
  const kinds = `${sum("refused")} refused, ${sum("cut")} cut (${sum("cutWithNode")} with a node), ${sum("wrongBuild")} on the wrong build`;
  return `Lost ${sum("asked") - sum("played")} of ${sum("asked")} matches: ${kinds}. Pods: ${sum("pods")}.`;
}

/** Only valid days have figures. Of the controls, the last one counts. */
export function figuresOf(results: readonly Result[], baseline: SavedScores): readonly Figure[] {
  const byName = new Map(results.filter(({ isValid }) => isValid).map((each) => [each.day.name, each]));
  return [...byName.values()].flatMap(({ day, score }) => {
    const figure = (
      name: string,
      field: Exclude<keyof Score, "history" | "cutWithNode">,
      unit: Figure["unit"],
    ): Figure => ({
      name: `${day.name}-${name}`,
      value: score[field],
      unit,
      against: baseline.of(day)?.[field] ?? 0,
      target: null,
    });
    return [
      figure("played", "played", "matches"),
      figure("refused", "refused", "requests"),
      figure("cut", "cut", "matches"),
      figure("wrong-build", "wrongBuild", "matches"),
      figure("pods", "pods", "servers"),
    ];
  });
}
