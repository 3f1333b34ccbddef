import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { CHART_FILE, drawChart } from "./chart.ts";
import { couldBeChance, exceedsDrift, perSecond, savedComparisons } from "./results.ts";

test("the chart shows the saved results", () => {
  const committed = readFileSync(join(import.meta.dirname, "../..", CHART_FILE), "utf8");
  expect(committed, "run npm run generate -- comparison").toBe(drawChart(savedComparisons()));
});

test.each([
  [1, 4],
  [4, 1],
])("the bars for %i and %i are in proportion", (stadion, agones) => {
  const chart = drawChart([{ title: "Time", conditions: "One caller", unit: "ms", stadion, agones }]);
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
  const lost = { title: "Lost", conditions: "20 days", unit: "matches", stadion: 255, agones: 299 };
  const chart = drawChart([{ ...lost, isAboutTheSame: true }]);
  expect(chart).toContain("About the same");
  expect(chart).not.toContain("255 matches");
});

test("a duration for each operation is drawn as a rate, for which longer is better", () => {
  const rate = perSecond({ unit: "ms", stadion: 10, agones: 40 });
  const chart = drawChart([{ title: "Joins", conditions: "256 callers", ...rate }]);
  for (const text of ["Joins (longer is better)", "256 callers", "100 a second", "25 a second"])
    expect(chart).toContain(`>${text}<`);
});

test("times differ only if they exceed the machine's drift", () => {
  const differs = (stadion: number, agones: number) => exceedsDrift({ unit: "ms", stadion, agones });
  expect([differs(1330, 1680), differs(37, 34), differs(27, 421), differs(235, 99)]).toEqual([
    false,
    false,
    true,
    true,
  ]);
  expect([differs(23, 31), differs(165, 102)]).toEqual([false, true]);
});
