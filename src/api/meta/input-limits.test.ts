import * as fc from "fast-check";
import { expect, test } from "vitest";
import { checkJsonLimits, checkValueLimits } from "./input-limits.ts";
import { labelSelectorMatcher, SelectorError } from "./label-selector.ts";

const childrenOf = (value: unknown) => (typeof value === "object" && value !== null ? Object.values(value) : undefined);
const valuesIn = (value: unknown): number => (childrenOf(value) ?? []).reduce((sum, each) => sum + valuesIn(each), 1);
const depthOf = (value: unknown): number =>
  childrenOf(value)?.reduce((deepest: number, each) => Math.max(deepest, 1 + depthOf(each)), 1) ?? 0;

test("the limits apply exactly to the values and depth of the parsed JSON", async () => {
  await fc.assert(
    fc.property(fc.array(fc.jsonValue()), fc.constantFrom(0, 2), (value, indent) => {
      const text = JSON.stringify(value, undefined, indent);
      const [values, depth] = [valuesIn(value), depthOf(value)];
      checkJsonLimits(text, values, depth);
      expect(() => checkJsonLimits(text, values - 1, depth)).toThrow(`has more than ${values - 1} values`);
      expect(() => checkJsonLimits(text, values, depth - 1)).toThrow(`nests deeper than ${depth - 1} levels`);
    }),
  );
});

test("ignores brackets and commas in strings", () => {
  expect(() => checkJsonLimits(String.raw`["[,\"[,", "\\", "{,{"]`, 4, 1)).not.toThrow();
});

test("checkValueLimits limits the number of values, and rejects a circular value as too deep", () => {
  const value: unknown[] = [{ a: 1 }, "b"];
  expect(() => checkValueLimits(value, 4)).not.toThrow();
  expect(() => checkValueLimits(value, 3)).toThrow("has more than 3 values");
  value.push(value);
  expect(() => checkValueLimits(value, 10_000)).toThrow("nests deeper than 256 levels");
});

test("a selector with a 900,000-character key and 1,000 invalid values throws SelectorError", () => {
  const expression = { key: "x".repeat(900_000), operator: "In", values: Array(1000).fill("-") };
  expect(() => labelSelectorMatcher({ matchExpressions: [expression] })).toThrow(SelectorError);
});
