import { expect, test } from "vitest";
import type { Job } from "./job.ts";
import { LeakLimit } from "./leak-limit.ts";

const SLOTS = 10;

/** One caller of each fleet leaves a second after its update began. */
function afterLeaks(...fleets: string[]) {
  const limit = new LeakLimit();
  for (const fleet of fleets) {
    const job = { namespace: "default" } as Job;
    limit.started(job, fleet, SLOTS, 0);
    limit.left(job, 1000);
  }
  return (fleet: string, { namespace = "default", share = 0.5, at = 1000 } = {}) =>
    limit.slots(namespace, fleet, share, at) < SLOTS;
}

test("one cancellation limits nothing", () => {
  expect(afterLeaks("a")("a")).toBe(false);
});

test("the leaks of one fleet limit only that fleet", () => {
  const isLimited = afterLeaks("a", "a");
  expect([isLimited("a"), isLimited("b")]).toEqual([true, false]);
});

test("the leaks of several fleets limit only their namespace", () => {
  const isLimited = afterLeaks("a", "b");
  expect([isLimited("c"), isLimited("c", { namespace: "other" })]).toEqual([true, false]);
});

test("the limit ends when updates are fast again, or within a minute", () => {
  const isLimited = afterLeaks("a", "a");
  expect([isLimited("a", { share: 0.02 }), isLimited("a", { at: 61_000 })]).toEqual([false, false]);
});
