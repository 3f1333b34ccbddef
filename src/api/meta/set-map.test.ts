import { expect, test } from "vitest";
import { deleteFrom } from "./set-map.ts";

test("a map of sets keeps a key only while it has values", () => {
  const map = new Map([["key", new Set([1, 2])]]);
  deleteFrom(map, "key", 1);
  expect(map).toEqual(new Map([["key", new Set([2])]]));
  deleteFrom(map, "key", 2);
  expect(map).toEqual(new Map());
});
