/** A summary equals a recomputation: what folds events into a total or a verdict agrees with a plain look at all of them. */
import * as fc from "fast-check";
import { expect } from "vitest";
import { cases } from "#tests/random-cases.ts";

interface Fold<Event, Summary> {
  readonly event: fc.Arbitrary<Event>;
  /** Returns a function that takes the next event, and gives the summary after it. */
  readonly start: () => (event: Event) => Summary;
  /** The summary after these events, without the product's code. */
  readonly recompute: (events: readonly Event[], last: Event) => unknown;
  /** The number of histories in CI. */
  readonly runs?: number;
}

/** Compares the two after each event of random histories. */
export function expectSummaryEqualsRecomputation<Event, Summary>(subject: Fold<Event, Summary>) {
  const { event, start, recompute, runs = 100 } = subject;
  return fc.assert(
    fc.property(fc.array(event, { minLength: 1, maxLength: 25, size: "max" }), (events) => {
      const fold = start();
      for (const [at, each] of events.entries()) expect(fold(each)).toEqual(recompute(events.slice(0, at + 1), each));
    }),
    { numRuns: cases(runs) },
  );
}

export const sumOf = <T>(items: readonly T[], amount: (item: T) => number | boolean): number =>
  items.reduce((sum, item) => sum + Number(amount(item)), 0);

/** The last event of each name. */
export const latestOf = <T extends { readonly name: string }>(events: readonly T[]): T[] => [
  ...new Map(events.map((event) => [event.name, event])).values(),
];

/** Gives each event its time, which is the sum of the waits up to it. */
export const timed = <T extends { readonly waitMs: number }>(events: readonly T[]): (T & { readonly at: number })[] =>
  events.map((event, index) => ({ ...event, at: sumOf(events.slice(0, index + 1), ({ waitMs }) => waitMs) }));
