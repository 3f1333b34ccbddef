import { expect, test } from "vitest";
import { describeOverBudget } from "./time-budget.ts";

const WITHIN = [
  { path: "src/quick.test.ts", seconds: 5 },
  { path: "tests/system/cluster.test.ts", seconds: 20 },
];

test("names the files over their budget, the slowest first", () => {
  const over = [
    { path: "src/long.test.ts", seconds: 6 },
    { path: "tests/system/long.test.ts", seconds: 40.26 },
  ];
  const [, ...rows] = describeOverBudget([...WITHIN, ...over])?.split("\n") ?? [];
  expect(rows.map((row) => row.trim())).toEqual(["40.3 s  tests/system/long.test.ts", "6.0 s  src/long.test.ts"]);
});

test("says nothing if every file is within its budget", () => {
  expect(describeOverBudget(WITHIN)).toBeUndefined();
});
