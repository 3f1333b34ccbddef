import { expect, test } from "vitest";
import { warningHeaders, warningsOf } from "./warning-headers.ts";

const roundTrip = (warnings: readonly string[]) => warningsOf(warningHeaders(new Set(warnings))?.warning);

test("warnings that total 4096 characters are sent in full", () => {
  const warnings = ["a".repeat(4000), "b".repeat(96)];
  expect(roundTrip(warnings)).toEqual(warnings);
});

test("above 4096 characters, each warning is truncated to 256 and the excess is dropped", { tags: "extra" }, () => {
  expect(roundTrip(["a".repeat(5000), "b"])).toEqual(["a".repeat(256), "b"]);
  const many = Array.from({ length: 100_000 }, (_, each) => `unknown field "spec.unknown${each}"`.replaceAll('"', "'"));
  expect(roundTrip(many).length).toBeGreaterThan(100);
  expect(roundTrip(many).join("").length).toBeLessThanOrEqual(4096);
});

test("quotes and backslashes survive a round trip", () => {
  const warnings = ['unknown field "spec.a"', 'a\\b, "c"'];
  expect(roundTrip(warnings)).toEqual(warnings);
  expect(warningHeaders(new Set(warnings.slice(0, 1)))?.warning).toBe('299 - "unknown field \\"spec.a\\""');
});

test("no header is sent when there are no warnings", () => {
  expect(warningsOf(undefined)).toEqual([]);
  expect(warningHeaders(new Set())).toBeUndefined();
});
