import { expect, test } from "vitest";
import type { Logger } from "#runtime/logger.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { REFUSAL_LINES, refusalLog } from "./refusal-log.ts";

test("logs a flood at a bounded rate, and says how many lines it left out", async () => {
  const [clock, lines] = [new FakeClock(), [] as object[]];
  const log = refusalLog({ info: (fields: object) => lines.push(fields) } as unknown as Logger, clock);
  for (let at = 0; at < 1000; at++) log({ fleet: "arena", matchId: `m${at}`, cause: "NO_SERVER" });
  expect(lines).toHaveLength(REFUSAL_LINES.burst);
  expect(lines[0]).toEqual({ fleet: "arena", matchId: "m0", cause: "NO_SERVER" });
  await clock.advance(REFUSAL_LINES.refillMs);
  log({ matchId: "x".repeat(5000), fleet: 7 as never, cause: "INVALID" });
  expect(lines.at(-1)).toEqual({ matchId: "x".repeat(128), cause: "INVALID", omitted: 900 });
});
