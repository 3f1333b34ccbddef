import { expect, test } from "vitest";
import { withinLimit } from "./protocol.ts";

const listOf = (text: string) => ({ id: 7, result: Array(10).fill({ text: text.repeat(50_000), count: 1n }) });

test("a list that is too long as it is sent fails only its own call", () => {
  expect(withinLimit(listOf("x"), 1e6)).toEqual(listOf("x"));
  const error = { code: "Refused", message: expect.stringContaining("1 MB") };
  expect(withinLimit(listOf('"'), 1e6)).toEqual({ id: 7, error });
});
