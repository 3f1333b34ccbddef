/** How `npm run bench -- bad-days` judges and stores its results. */
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { CALM } from "../../../benchmarks/bad-days/days.ts";
import { randomDay } from "../../../benchmarks/bad-days/random-days.ts";
import { figuresOf, judgeBatch, tableOf } from "../../../benchmarks/bad-days/results.ts";
import { SavedScores } from "../../../benchmarks/bad-days/saved-scores.ts";

const REST = { asked: 60, cut: 0, wrongBuild: 0, pods: 64, onFailedNodes: 0, history: "" };
const scoreOf = (played: number) => ({ ...REST, played, refused: 60 - played });
const batch = (calm: number, seed: number, played: number) =>
  judgeBatch([
    { day: CALM, score: scoreOf(calm) },
    { day: randomDay(seed), score: scoreOf(played) },
  ]);

test("only the unchanged days of valid batches are saved and compared", () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), "stadion-scores-"));
  const file = join(folder.path, "agones.json");
  for (const each of [batch(59, 1, 50), batch(58, 2, 50), batch(60, 3, 50)]) new SavedScores(file).add(each);
  const saved = new SavedScores(file);
  expect([1, 2, 3].map((seed) => saved.of(randomDay(seed))?.played)).toEqual([50, undefined, 50]);
  expect(saved.of({ ...randomDay(1), withoutSafeguards: true })?.played).toBe(50);
  expect(saved.of({ ...randomDay(1), startSeconds: 99 })).toBeUndefined();

  const results = [...batch(60, 1, 46), ...batch(60, 2, 40), ...batch(58, 3, 40)];
  expect(tableOf(results, saved)).toMatch(/Invalid.*: seed-3\..*lost: 14 \(10\).*behind: seed-1\./s);
  expect(figuresOf(results, saved).filter(({ name }) => /seed.*played/.test(name))).toMatchObject([
    { name: "seed-1-played", value: 46, against: 50 },
    { name: "seed-2-played", value: 40, against: 0 },
  ]);
});
