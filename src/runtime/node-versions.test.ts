import { expect, test } from "vitest";
import { isNewEnough, isPatched, SECURITY_RELEASE } from "./node-versions.mjs";

test.each([
  ["20.19.0", false, false],
  ["24.22.3", false, false],
  ["26.3.1", false, false],
  ["26.4.0", true, false],
  ["26.9.9", true, false],
  ["26.14.0", true, false],
  [SECURITY_RELEASE, true, true],
  ["26.100.0", true, true],
  ["27.0.0-alpha.1", true, false],
  ["28.0.0", true, true],
])("Node.js %s is new enough: %s, and patched: %s", (version, newEnough, patched) => {
  expect([isNewEnough(version), isPatched(version)]).toEqual([newEnough, patched]);
});
