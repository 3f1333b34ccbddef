import { expect, test } from "vitest";
import { READER_KILLED } from "#api/core/supervision.ts";
import { describeCause } from "./describe-end.ts";

test("a game whose output lost its reader is not blamed", () => {
  const crash = { reason: "Crashed", inMatch: true, exitCode: 141 } as const;
  expect(describeCause({ ...crash, output: "up\n" })).toContain("crashed");
  expect(describeCause({ ...crash, output: `up\n${READER_KILLED}\n` })).toMatch(/reader.*141/);
});
