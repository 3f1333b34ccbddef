import { describe, expect, test } from "vitest";
import type { GameServer, GameServerState } from "#api/agones/gameserver/gameserver.ts";
import { storedEndReason } from "#api/endings/end-reason.ts";
import type { ObjectMeta } from "#api/meta/object.ts";
import { drainWarning, withDrainWarning } from "#rules/gameserver/drain.ts";
import { buildGameServer, IN_SET } from "../testing/fixtures.ts";
import { decideLifetime, periodOf } from "./decide-lifetime.ts";

const NOW = Date.UTC(2030, 0, 1, 12);
const LIMITS = { maxStartingSeconds: 20, maxReadySeconds: 60, maxAllocatedSeconds: 100 };
const REPLACE = "stadion.dev/replace";

const server = (state: GameServerState, metadata: ObjectMeta = {}, lifetime: object = LIMITS): GameServer =>
  buildGameServer("s", state, { metadata, spec: { lifetime } });
const marked = (mark: string): ObjectMeta => ({ ...IN_SET, annotations: { [REPLACE]: mark } });
const warned = (of: GameServer, inSeconds: number): GameServer =>
  withDrainWarning(of, "lifetime", { reason: "MaxAllocatedSeconds", deadline: NOW + inSeconds * 1000 });

/** The wait in seconds, or what the written server shows. */
function decide(of: GameServer, elapsedSeconds: number, isOutdated = false) {
  const period = periodOf(of) ?? expect.unreachable();
  const decision = decideLifetime({ server: of, period, elapsedMs: elapsedSeconds * 1000, isOutdated, now: NOW });
  if (!decision) return undefined;
  if ("waitMs" in decision) return { wait: decision.waitMs / 1000 };
  const { write } = decision;
  const deadline = drainWarning(write, "lifetime")?.deadline;
  return {
    state: write.status?.state,
    reason: storedEndReason(write),
    mark: write.metadata.annotations?.[REPLACE],
    notice: deadline && (deadline - NOW) / 1000,
  };
}

test.each(["Scheduled", "Ready", "Reserved", "Allocated"] as const)(
  "a %s server without limits is left alone",
  (state) => {
    expect(decide(server(state, {}, {}), 1e6)).toBeUndefined();
  },
);

test.each(["Shutdown", "Unhealthy", "Error"] as const)("no limit applies to a server in %s", (state) => {
  expect(periodOf(server(state))).toBeUndefined();
});

describe("maxStartingSeconds", () => {
  test("counts from the server's creation", () => {
    expect(periodOf(server("Scheduled"))?.storedStart).toBe(Date.UTC(2030, 0, 1));
    expect(decide(server("Scheduled"), 19)).toEqual({ wait: 1 });
  });

  test("makes a set's server Unhealthy, and shuts a standalone one down", () => {
    expect(decide(server("Scheduled", IN_SET), 20)).toEqual({ state: "Unhealthy", reason: "MaxStartingSeconds" });
    expect(decide(server("Scheduled"), 20)).toEqual({ state: "Shutdown", reason: "MaxStartingSeconds" });
  });
});

describe("maxReadySeconds", () => {
  test("is spread over up to a tenth more, so that a fleet is not replaced at once", () => {
    const limits = Array.from({ length: 50 }, (_, each) => periodOf(server("Ready", { uid: `${each}` }))?.limitMs ?? 0);
    expect(limits.filter((ms) => !(ms >= 60_000 && ms <= 66_000))).toEqual([]);
    expect(Math.max(...limits) - Math.min(...limits)).toBeGreaterThan(4000);
  });

  test("shuts a standalone Ready server down", () => {
    expect(decide(server("Ready"), 66)).toEqual({ state: "Shutdown", reason: "MaxReadySeconds" });
  });

  test("marks a set's server for replacement, and leaves it Ready", () => {
    const decision = decide(server("Ready", IN_SET), 66);
    expect(decision).toEqual({ state: "Ready", mark: "MaxReadySeconds" });
  });

  test.each([
    ["a standalone Reserved server", server("Reserved")],
    ["a set's Reserved server", server("Reserved", IN_SET)],
    ["a server that it has marked", server("Ready", marked("MaxReadySeconds"))],
    ["a server that a drain has marked", server("Ready", marked("NodeLeaving"))],
  ])("leaves %s alone", (_, idle) => {
    expect(decide(idle, 1e6)).toBeUndefined();
  });

  test("withdraws its mark when the limit is changed or removed", () => {
    expect(decide(server("Ready", marked("MaxReadySeconds")), 0, true)).toEqual({ state: "Ready" });
    expect(decide(server("Ready", marked("MaxReadySeconds"), {}), 66)).toEqual({ state: "Ready" });
  });

  test("writes nothing to a marked server during its match", () => {
    expect(decide(server("Allocated", marked("MaxReadySeconds"), { maxReadySeconds: 60 }), 1e6)).toBeUndefined();
  });
});

describe("maxAllocatedSeconds", () => {
  const match = server("Allocated");

  test.each([
    ["waits until a tenth of the limit is left", match, 89, { wait: 1 }],
    ["then warns the game", match, 90, { state: "Allocated", notice: 10 }],
    ["gives the full notice if the warning is late", match, 500, { state: "Allocated", notice: 10 }],
    ["warns at most five minutes ahead", server("Allocated", {}, { maxAllocatedSeconds: 7200 }), 6800, { wait: 100 }],
    ["keeps a match past its limit until the warning's deadline", warned(match, 7), 503, { wait: 7 }],
    ["keeps a match past the warning's deadline until its limit", warned(match, -5), 97, { wait: 3 }],
    [
      "ends a match once both have passed",
      warned(match, 0),
      100,
      { state: "Shutdown", reason: "MaxAllocatedSeconds", notice: 0 },
    ],
    ["withdraws its warning when the match has ended", warned(server("Ready"), 5), 0, { state: "Ready" }],
    [
      "withdraws its warning when the limit is removed",
      warned(server("Allocated", {}, {}), 5),
      95,
      { state: "Allocated" },
    ],
  ])("%s", (_, of, elapsedSeconds, expected) => {
    expect(decide(of, elapsedSeconds)).toEqual(expected);
  });

  test("does not end a match with the warning of an earlier one", () => {
    expect(decide(warned(match, -60), 100, true)).toEqual({ state: "Allocated" });
  });
});
