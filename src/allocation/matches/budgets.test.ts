import { expect, test } from "vitest";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { CheckBudget, Ledger } from "./budgets.ts";

test.each<[string, Record<string, number[]>, number, { own: number; all: number }]>([
  ["nothing", {}, 0, { own: 0, all: 0 }],
  ["its own charges", { a: [100, 200] }, 0, { own: 300, all: 150 }],
  ["another caller's charge", { b: [100] }, 0, { own: 0, all: 50 }],
  ["a refund", { a: [100, -60] }, 0, { own: 40, all: 20 }],
  ["a refund of more than the debt", { a: [100, -500, 10] }, 0, { own: 10, all: 5 }],
  ["some time", { a: [100] }, 70, { own: 30, all: 0 }],
])("a caller's debt after %s", async (_, charges, passedMs, debt) => {
  const clock = new FakeClock();
  const ledger = new Ledger(1000, clock);
  for (const [caller, amounts] of Object.entries(charges)) for (const each of amounts) ledger.charge(caller, each);
  await clock.advance(passedMs);
  expect(ledger.debtMs("a")).toEqual(debt);
});

test.each([
  { callers: 1, matches: 500, admitted: 100 },
  { callers: 1, matches: 1, admitted: 1000 },
  { callers: 4, matches: 500, admitted: 200 },
])("$callers callers get $admitted checks of $matches matches at once", ({ callers, matches, admitted }) => {
  const budget = new CheckBudget(new FakeClock());
  for (let sent = 0; sent < admitted; sent++) budget.spend(`caller ${sent % callers}`, matches);
  expect(() => budget.spend("caller 0", matches)).toThrow("too many matches checked");
});
