import { expect, test } from "vitest";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { PassPacer } from "./pass-pacer.ts";

/** The delay of the first change of each pass, for passes that cover these numbers of changes. */
function delays(changes: readonly number[], minDelayMs = 0) {
  const pacer = new PassPacer(new FakeClock());
  return changes.map((count) => {
    const [first] = Array.from({ length: count }, () => pacer.changed(minDelayMs));
    pacer.passed();
    return first;
  });
}

test("ten single changes are handled at once, and later ones twice a second", () => {
  expect(delays(Array(12).fill(1))).toEqual([...Array(10).fill(0), 500, 500]);
});

test("a burst of changes uses up the same allowance", () => {
  expect(delays([1, 12, 27])).toEqual([0, 0, 500]);
});

test("changes that wait anyway do not use it up", () => {
  expect(delays([30, 30, 30], 100)).toEqual([100, 100, 100]);
});
