/** How `npm run bench -- bad-days` judges, repeats and stores its results. */
import { spawnSync } from "node:child_process";
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { CALM, type Day, steady } from "../../../benchmarks/bad-days/days.ts";
import { randomDay } from "../../../benchmarks/bad-days/random-days.ts";
import { figuresOf, judgeBatch, tableOf } from "../../../benchmarks/bad-days/results.ts";
import { SavedScores } from "../../../benchmarks/bad-days/saved-scores.ts";
import { playVirtualDay } from "../../../benchmarks/bad-days/virtual-cluster.ts";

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

test("a day in virtual time repeats its saved score, which is kept apart from those of real time", {
  tags: "slow",
}, async () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), "stadion-scores-"));
  const [virtual, real] = [join(folder.path, "virtual.json"), join(folder.path, "real.json")];
  const day: Day = { ...CALM, buffer: 2, requests: steady(0, 40), failures: [{ from: 0, until: 20 }] };
  const score = await playVirtualDay(day);
  expect(score.played).toBeGreaterThan(0);
  expect(score.refused).toBeGreaterThan(0);
  new SavedScores(virtual, { isVirtual: true }).add([{ day, score, isValid: true }]);
  expect(await playVirtualDay(day)).toEqual(new SavedScores(virtual, { isVirtual: true }).of(day));

  new SavedScores(real).add(batch(60, 1, 50));
  expect(() => new SavedScores(virtual)).toThrow("played with --virtual");
  expect(() => new SavedScores(real, { isVirtual: true })).toThrow("played without --virtual");
});

test.for([
  ["bad-days --virtual --batch 2", "--batch cannot be used with --virtual"],
  ["start --virtual", "only with the benchmark bad-days, not with start"],
] as const)("npm run bench -- %s is refused", ([flags, message]) => {
  const command = join(import.meta.dirname, "../../../benchmarks/run.ts");
  const { status, stderr } = spawnSync(process.execPath, [command, ...flags.split(" ")], { encoding: "utf8" });
  expect({ status, stderr }).toEqual({ status: 2, stderr: expect.stringContaining(message) });
});
