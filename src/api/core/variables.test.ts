import * as fc from "fast-check";
import { expect, test } from "vitest";
import { escapeDollars, expandVariables } from "./variables.ts";

const received = (typed: string): string => expandVariables(escapeDollars(typed), { PORT: "7000" });

test.each([
  ["ca$$h", "ca$$h"],
  ["$$ $(PORT)", "$$ 7000"],
  ["$(echo $$)", "$(echo $$)"],
  ["$$(PORT)", "$(PORT)"],
  ["$$$(PORT)", "$$7000"],
])("the argument %s is %s after escaping and variable expansion", (typed, expected) =>
  expect(received(typed)).toBe(expected),
);

test("an argument without a variable reference is unchanged by escaping and expansion", async () => {
  const text = fc.string({ unit: fc.constantFrom("$", "(", ")", "-"), maxLength: 12 });
  await fc.assert(fc.property(text, (typed) => void expect(received(typed)).toBe(typed)));
});
