import { expect, test } from "vitest";
import { isNewEnough } from "./pinned-node.mjs";

test.each([
  ["20.19.0", false],
  ["26.3.1", false],
  ["26.4.0", true],
  ["26.10.0", true],
  ["28.0.0", true],
])("Node.js %s is new enough: %s", (version, expected) => {
  expect(isNewEnough(version)).toBe(expected);
});
