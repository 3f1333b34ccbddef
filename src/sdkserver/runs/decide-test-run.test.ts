import { describe, expect, test } from "vitest";
import type { GameServer, GameServerState } from "#api/agones/gameserver/gameserver.ts";
import { SLOW_RESTART } from "#rules/gameserver/reuse.ts";
import { annotate } from "#rules/match/edit.ts";
import {
  LAST_RUN_ANNOTATION,
  RESTART_TEST_ANNOTATION,
  RUN_ANNOTATION,
  TEST_PINGED_ANNOTATION,
  TEST_RUN_ANNOTATION,
  TEST_SERVER_ANNOTATION,
} from "#rules/match/keys.ts";
import { gameServer } from "../testing/fake-gameserver-api.ts";
import type { Change } from "../writes/decide-types.ts";
import { TEST_RUN } from "./decide-launch.ts";
import { decideCall, decideRun } from "./decide-run.ts";
import { type ExitEvent, LONG_POLL_MS, type RunFacts, type RunState } from "./decide-types.ts";

const spec = { launch: { when: "Allocated" }, reuse: { maxMatches: 9 } };
const withMarks =
  (marks: Record<string, string>) =>
  (state: GameServerState, more = {}) =>
    annotate(gameServer({ state }, spec), { ...marks, ...more });
/** A server that hosts matches after its test. */
const older = withMarks({ [TEST_RUN_ANNOTATION]: "30" });
const first = withMarks({ [TEST_RUN_ANNOTATION]: "30", [TEST_SERVER_ANNOTATION]: "true" });
const second = withMarks({ [RESTART_TEST_ANNOTATION]: "40", [TEST_SERVER_ANNOTATION]: "true", [RUN_ANNOTATION]: "2" });

const TESTING = { phase: "Testing", startedAt: 1000 } as const;
const LOADED = { ...TESTING, readyAt: 2000 };
const STOPPED = { phase: "StoppingTest", failed: false } as const;

const factsOf = (server: GameServer, now: number, more?: Partial<RunFacts>): RunFacts => ({
  server,
  run: 1,
  isOver: false,
  hasPinged: false,
  upSince: 500,
  now,
  ...more,
});
const running = (state: RunState, ...facts: Parameters<typeof factsOf>) =>
  decideRun(state, { type: "Runs", run: TEST_RUN }, factsOf(...facts));

describe("a running test", () => {
  test("may take any time to load, and its time counts from then", () => {
    expect(running(TESTING, first("Scheduled"), 900_000)).toEqual({
      state: TESTING,
      order: "hold",
      longPollMs: LONG_POLL_MS,
    });
    const server = first("RequestReady", { [TEST_PINGED_ANNOTATION]: "true" });
    const { state, longPollMs } = running(LOADED, server, 900_000);
    expect(longPollMs).toBe(LONG_POLL_MS);
    expect(running(state, server, 929_900)).toMatchObject({ order: "hold", longPollMs: 100 });
    expect(running(state, server, 930_000)).toEqual({ state: STOPPED, order: "stop" });
  });

  test.each([
    ["has been allocated", older("Allocated"), false],
    ["has hosted a match", older("Scheduled", { [RUN_ANNOTATION]: "2" }), false],
    ["has been reset", second("Scheduled"), true],
    ["has lost its test", gameServer({ state: "Ready" }, spec), false],
  ])("is stopped at once, and has not failed, if its server %s", (_, server, isOver) => {
    expect(running(TESTING, server, 3000, { isOver })).toEqual({ state: STOPPED, order: "stop" });
  });

  test("that has failed stays failed while it stops", () => {
    const state = { ...STOPPED, failed: true };
    expect(running(state, first("RequestReady"), 3000)).toEqual({ state, order: "stop" });
  });

  test.each([
    ["waits for its first ping", first("RequestReady"), false, undefined, 1000],
    ["has its first ping recorded", first("RequestReady"), true, "markPinged", 1000],
    [
      "has it recorded once",
      first("RequestReady", { [TEST_PINGED_ANNOTATION]: "true" }),
      true,
      undefined,
      LONG_POLL_MS,
    ],
    ["needs none in its second start", second("RequestReady"), true, undefined, LONG_POLL_MS],
    ["needs none on a server that became Ready", older("Ready"), true, undefined, LONG_POLL_MS],
  ])("%s", (_, server, hasPinged, effect, longPollMs) => {
    expect(running(LOADED, server, 3000, { hasPinged })).toMatchObject({ order: "hold", effect, longPollMs });
  });
});

describe("a second start", () => {
  test.each([
    ["its start", TESTING, 41_000],
    ["the start of an SDK server that restarted", { phase: "Testing" } as const, 40_500],
  ])("fails if it does not load within its time from %s", (_, state, limit) => {
    expect(running(state, second("Scheduled"), limit - 1)).toEqual({ state, order: "hold", longPollMs: 1 });
    expect(running(state, second("Scheduled"), limit)).toEqual({ state, order: "wait", effect: "markSlowRestart" });
  });

  test("is marked as failed only once", () => {
    const server = second("Scheduled", { [LAST_RUN_ANNOTATION]: SLOW_RESTART });
    expect(running(TESTING, server, 50_000)).toEqual({ state: TESTING, order: "wait" });
  });

  test("does not fail because an API outage delays its Ready()", () => {
    expect(running(LOADED, second("Scheduled"), 900_000)).toMatchObject({ order: "hold" });
  });

  test("runs until the controller removes its server", () => {
    const { state } = running(LOADED, second("RequestReady"), 3000);
    expect(running(state, second("RequestReady"), 900_000)).toMatchObject({ order: "hold" });
  });
});

describe("a test run that exits", () => {
  const exited = (state: RunState, server: GameServer, now: number, exit: Partial<ExitEvent> = {}, isOver = false) =>
    decideRun(
      state,
      { type: "Exited", run: TEST_RUN, exitCode: 0, writes: "settled", ...exit },
      factsOf(server, now, { isOver }),
    );
  const PASSED = { state: { phase: "Tested" }, effect: "reconnect", order: "wait" };
  const FAILED = { order: "exit" };

  test.each<[string, Parameters<typeof exited>, object]>([
    ["five seconds after Ready()", [LOADED, first("RequestReady"), 7000], PASSED],
    ["sooner", [LOADED, first("RequestReady"), 6999], FAILED],
    ["with an error", [LOADED, first("RequestReady"), 20_000, { exitCode: 1 }], FAILED],
    ["before Ready()", [TESTING, first("Scheduled"), 20_000], FAILED],
    ["after a Ready() that a restart has forgotten", [TESTING, first("RequestReady"), 2000], PASSED],
    ["with an error when it is stopped", [STOPPED, first("RequestReady"), 3000, { exitCode: 1 }], PASSED],
    ["with an error after an allocation", [LOADED, older("Allocated"), 3000, { exitCode: 1 }], PASSED],
    ["with an error after a reset", [LOADED, second("Scheduled"), 3000, { exitCode: 1 }, true], PASSED],
    [
      "too soon in its second start",
      [LOADED, second("RequestReady"), 3000],
      { effect: "markSlowRestart", order: "wait" },
    ],
  ])("%s", (_, exit, expected) => {
    expect(exited(...exit)).toMatchObject(expected);
  });

  test("is judged only once its last calls are stored, unless it has crashed", () => {
    const order = (exit: Partial<ExitEvent>) => exited(LOADED, first("Scheduled"), 20_000, exit).order;
    expect([order({ writes: undefined }), order({ writes: "pending" })]).toEqual(["settle", "wait"]);
    expect(order({ writes: "pending", exitCode: 1 })).toBe("exit");
  });

  test("is judged by the time of its exit, however long its calls take to store", () => {
    const { state } = exited(LOADED, first("Scheduled"), 3000, { writes: "pending" });
    expect(exited(state, first("RequestReady"), 60_000)).toMatchObject(FAILED);
  });

  test("is judged once", () => {
    expect(exited({ phase: "Tested" }, first("RequestReady"), 3000, { exitCode: 1 })).toEqual({
      state: { phase: "Tested" },
      order: "hold",
    });
  });
});

describe("a test run's calls", () => {
  const [READY, SHUTDOWN, ALLOCATE] = (["RequestReady", "Shutdown", "Allocated"] as const).map(
    (state) => ({ type: "state", state, at: 0 }) as Change,
  ) as [Change, Change, Change];
  const LABEL: Change = { type: "label", key: "agones.dev/sdk-map", value: "harbor" };

  test.each([TESTING, STOPPED, { phase: "Tested" } as const])(
    "leave nothing for a match in the phase $phase",
    (state) => {
      for (const server of [first("Scheduled"), older("Allocated"), undefined])
        for (const change of [LABEL, ALLOCATE]) expect(decideCall(state, change, server, 3000)).toEqual({ state });
      for (const change of [READY, SHUTDOWN])
        expect(decideCall(state, change, older("Allocated"), 3000).change).toBeUndefined();
    },
  );

  test("count from the first Ready()", () => {
    expect(decideCall(TESTING, READY, first("Scheduled"), 2000)).toEqual({ state: LOADED, change: READY });
    expect(decideCall(LOADED, READY, first("Scheduled"), 4000).state).toEqual(LOADED);
    expect(decideCall(LOADED, READY, first("RequestReady"), 4000)).toEqual({ state: LOADED });
  });

  test("end the server only with a Shutdown() before the first load", () => {
    expect(decideCall(TESTING, SHUTDOWN, first("Scheduled"), 2000).change).toBe(SHUTDOWN);
    expect(decideCall(TESTING, SHUTDOWN, second("Scheduled"), 2000).change).toBeUndefined();
    expect(decideCall(TESTING, READY, second("Scheduled"), 2000).change).toBe(READY);
  });

  test.each([
    [6999, true],
    [7000, false],
  ])("fail the test with a Shutdown() just after Ready() (at %i ms: %s)", (now, failed) => {
    expect(decideCall(LOADED, SHUTDOWN, first("RequestReady"), now)).toEqual({ state: { ...STOPPED, failed } });
  });

  test.each([READY, SHUTDOWN])(
    "cannot change a match while a restarted SDK server has not read it: $state",
    (change) => {
      expect(decideCall({ phase: "Testing" }, change, undefined, 0).change).toEqual({
        ...change,
        onlyFrom: "Scheduled",
      });
    },
  );
});
