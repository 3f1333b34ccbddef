/** Compares the two sizes. */
import { textTable } from "#cli/output.ts";
import type { Figure } from "../figure.ts";
import { type Cost, MEMORIES, type Measure, TIMES } from "./meter.ts";

export interface Result {
  readonly group: string;
  readonly row: string;
  readonly small: Cost;
  readonly large: Cost;
}

const TARGET = 12;
/** A shorter baseline counts as this long, because CPU time comes in ticks of 10 ms, and one garbage collection takes several. */
const MIN_BASELINE_MS = 30;

interface Growth {
  readonly measure: Measure;
  readonly value: number;
  readonly against: number;
  readonly ratio: number;
}

function worst({ small, large }: Result, measures: readonly Measure[], floor: number): Growth {
  return measures
    .map((measure) => {
      const [value, against] = [large[measure], Math.max(small[measure], floor)];
      return { measure, value, against, ratio: value / against };
    })
    .reduce((a, b) => (b.ratio > a.ratio ? b : a));
}

const growthOf = (result: Result): readonly [time: Growth, memory: Growth] => [
  worst(result, TIMES, MIN_BASELINE_MS),
  worst(result, MEMORIES, 1),
];

const both = ({ small, large }: Result, measure: Measure): string =>
  `${small[measure].toFixed()} → ${large[measure].toFixed()}`;

export const tableOf = (results: readonly Result[]): string =>
  textTable(
    ["ROW", "ELAPSED MS", "CALLER MS", "PLANE MS", "AGENT MS", "CALLER MB", "PLANE MB", "AGENT MB", "TIME", "MEMORY"],
    results.map((result) => [
      result.row,
      ...[...TIMES, ...MEMORIES].map((measure) => both(result, measure)),
      ...growthOf(result).map(({ ratio }) => `${ratio.toFixed(1)} ×`),
    ]),
  );

/** The worst row comes first. */
export function overTarget(results: readonly Result[]): string {
  const lines = results
    .flatMap((result) => growthOf(result).map((growth) => ({ result, ...growth })))
    .filter(({ ratio }) => ratio > TARGET)
    .sort((a, b) => b.ratio - a.ratio)
    .map(
      ({ result, measure, ratio }) =>
        `${ratio.toFixed(1)} ×  ${result.group}: ${result.row}: ${measure} ${both(result, measure)}`,
    );
  return [`rows that grow more than ${TARGET} times:`, ...(lines.length > 0 ? lines : ["none"])].join("\n  ");
}

export const figuresOf = (result: Result): readonly Figure[] =>
  growthOf(result).map(({ value, against }, index) => ({
    name: `width-${result.group}: ${result.row}: ${index === 0 ? "time" : "memory"}`,
    ...{ value, unit: index === 0 ? "ms" : "MB", against, target: TARGET },
  }));
