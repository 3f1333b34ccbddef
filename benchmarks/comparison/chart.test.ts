import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { CHART_FILE, drawChart } from "./chart.ts";
import { couldBeChance, exceedsDrift, savedComparisons } from "./results.ts";

test("the chart shows the saved results", () => {
  const committed = readFileSync(join(import.meta.dirname, "../..", CHART_FILE), "utf8");
  expect(committed, "run npm run generate -- comparison").toBe(drawChart(savedComparisons()));
});

test.each([
  [1, 4],
  [4, 1],
])("the bars for %i and %i are in proportion", (stadion, agones) => {
  const chart = drawChart([{ title: "Time", unit: "ms", stadion, agones }]);
  const widthOf = (value: number) => Number(new RegExp(`width="(\\d+)".*>${value} ms<`).exec(chart)?.[1]);
  expect(widthOf(stadion) / widthOf(agones)).toBeCloseTo(stadion / agones, 1);
});

test("a lead from a few days could be chance, and a steady one could not", () => {
  const differences = [
    [0, -1, 1, 0, 20],
    [4, 3, 5, 4, 4],
    [-4, -3, -5, -4, -4],
    [0, 0, 0],
  ];
  expect(differences.map(couldBeChance)).toEqual([true, false, false, true]);
});

test("results that are about the same get no bars", () => {
  const chart = drawChart([{ title: "Lost", unit: "matches", stadion: 255, agones: 299, isAboutTheSame: true }]);
  expect(chart).toContain("About the same");
  expect(chart).not.toContain("255 matches");
});

test("times that differ by no more than the machine's drift are left out", () => {
  const shows = (stadion: number, agones: number) => exceedsDrift({ title: "Time", unit: "ms", stadion, agones });
  expect([shows(1330, 1680), shows(37, 34), shows(27, 421), shows(235, 99)]).toEqual([false, false, true, true]);
  expect([shows(23, 31), shows(165, 102)]).toEqual([false, true]);
});
