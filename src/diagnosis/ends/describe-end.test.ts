import { expect, test } from "vitest";
import { READER_KILLED } from "#api/core/supervision.ts";
import { describeCause } from "./describe-end.ts";

test("a game whose output lost its reader is not blamed", () => {
  const crash = { reason: "Crashed", inMatch: true, exitCode: 141 } as const;
  expect(describeCause({ ...crash, output: "up\n" })).toContain("crashed");
  expect(describeCause({ ...crash, output: `up\n${READER_KILLED}\n` })).toMatch(/reader.*141/);
});

test.for([
  [{ exitCode: 0 }, false],
  [{ exitCode: 143, signal: "SIGTERM" }, false],
  [{ exitCode: 137, signal: "SIGKILL" }, true],
  [{ exitCode: 1, stopFailure: "Crashed" }, true],
] as const)("an end for memory with %o names its exit code: %s", ([exit, isNamed]) => {
  expect(describeCause({ reason: "OutOfMemory", ...exit }).includes(`${exit.exitCode}`)).toBe(isNamed);
});
