import { expect, test } from "vitest";
import type { Job } from "./job.ts";
import { LeakLimit } from "./leak-limit.ts";

const SLOTS = 10;

/** A caller leaves a second after its update began. */
function leak(limit: LeakLimit, fleet: string, at: number) {
  const job = { namespace: "default" } as Job;
  limit.started(job, fleet, SLOTS, at - 1000);
  limit.left(job, at);
}

function afterLeaks(...fleets: string[]) {
  const limit = new LeakLimit();
  for (const fleet of fleets) leak(limit, fleet, 1000);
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

test.each([
  { leaked: ["a", "a"], cancelled: "a" },
  { leaked: ["a", "a"], cancelled: "b" },
  { leaked: ["a", "b"], cancelled: "b" },
])("a later cancellation in $cancelled changes no limit from the leaks of $leaked", ({ leaked, cancelled }) => {
  const limit = new LeakLimit();
  for (const fleet of leaked) leak(limit, fleet, 1000);
  const slots = () => ["a", "b"].map((fleet) => limit.slots("default", fleet, 0.5, 10_000));
  const before = slots();
  leak(limit, cancelled, 8000);
  expect(slots()).toEqual(before);
});
