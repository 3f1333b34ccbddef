/** Single decisions for what the model in `decide-run.test.ts` lacks: lost journals, late reports, and time. */
import { describe, expect, test } from "vitest";
import type { GameServer, GameServerState } from "#api/agones/gameserver/gameserver.ts";
import { MAX_LOAD_SECONDS } from "#api/allocation/limits.ts";
import { annotate } from "#rules/match/edit.ts";
import { LOADED_ANNOTATION, RUN_ANNOTATION } from "#rules/match/keys.ts";
import { gameServer } from "../testing/fake-gameserver-api.ts";
import { TEST_RUN } from "./decide-launch.ts";
import { checksHealth, decideRun, launchKindOf, mayRestart, outlivesMatch, withReportedRun } from "./decide-run.ts";
import type { RunEvent, RunFacts, RunState } from "./decide-types.ts";

const reuse = { maxMatches: 3 };
const launching = {
  launch: { when: "Allocated", readyOnPort: "play" },
  ports: [{ name: "play", containerPort: 7000 }],
};
const serverOf = (state: GameServerState, run = 1, spec: object = {}): GameServer =>
  annotate(gameServer({ state }, { reuse, ...spec }), { [RUN_ANNOTATION]: `${run}` });
const loaded = (server: GameServer) => annotate(server, { [LOADED_ANNOTATION]: "true" });

const RUNNING = { phase: "Running", startedAt: 1000 } as const;
const IDLE = { phase: "Idle" } as const;
const UNKNOWN = { phase: "Unknown", launched: "Match" } as const;

const factsOf = (server: GameServer, more?: Partial<RunFacts>): RunFacts => ({
  server,
  run: 2,
  isOver: false,
  hasPinged: true,
  upSince: 0,
  now: 0,
  ...more,
});
const decide = (state: RunState, event: RunEvent, ...facts: Parameters<typeof factsOf>) =>
  decideRun(state, event, factsOf(...facts));

describe("after a restart of the SDK server", () => {
  test("the runner's report says whether its process is a test run", () => {
    expect(withReportedRun(UNKNOWN, TEST_RUN)).toEqual({ phase: "Testing" });
    expect(withReportedRun({ phase: "Testing" }, 1)).toEqual(UNKNOWN);
    expect(withReportedRun({ phase: "Testing" }, undefined)).toEqual({ phase: "Testing" });
    expect(withReportedRun(IDLE, TEST_RUN)).toEqual(IDLE);
  });

  test("only the Ready() of a launched game means that it has loaded", () => {
    const servers = [serverOf("Allocated", 1, launching), serverOf("Allocated"), undefined];
    expect(servers.map((server) => launchKindOf(RUNNING, server))).toEqual(["Match", undefined, undefined]);
  });

  test("a server whose last process is still running is shut down, because its calls may have reached this run", () => {
    const effectOf = (run: number) => decide(UNKNOWN, { type: "Runs", run }, serverOf("Scheduled", 2)).effect;
    expect([1, 2, 3].map(effectOf)).toEqual(["callShutdown", undefined, undefined]);
  });

  test("the exit of a process that is neither this run's nor the last one's ends the container", () => {
    for (const run of [1, 4])
      expect(decide(UNKNOWN, { type: "Exited", run, exitCode: 0 }, serverOf("Allocated", 3), { run: 3 })).toEqual({
        state: { phase: "Exited" },
        order: "exit",
      });
  });
});

describe("between two runs", () => {
  const lastExit = { type: "Exited", run: 1, exitCode: 0 } as const;

  test.each<RunEvent>([lastExit, { type: "NoProcess" }, { type: "Terminating" }])(
    "nothing happens until the next session is prepared: $type",
    (event) => {
      const state = { phase: "Preparing" } as const;
      expect(decide(state, event, serverOf("Scheduled", 2, launching))).toEqual({ state, order: "wait" });
    },
  );

  test.each<RunEvent>([lastExit, { type: "NoProcess" }])(
    "a session that could not be prepared ends the server: $type",
    (event) => {
      expect(decide({ phase: "Broken" }, event, serverOf("Scheduled", 2, launching))).toMatchObject({
        effect: "endServer",
      });
    },
  );

  test("no process starts on a server that has failed, is being deleted, or has lost its reuse", () => {
    const next = serverOf("Scheduled", 2);
    const deleted = { ...next, metadata: { ...next.metadata, deletionTimestamp: "2030-01-01T00:00:00Z" } };
    const servers = [next, serverOf("Unhealthy", 2), deleted, serverOf("Scheduled", 2, { reuse: undefined })];
    expect(servers.map((server) => decide(IDLE, lastExit, server).order)).toEqual(["start", "exit", "exit", "exit"]);
  });

  test("only a clean exit waits for as long as its last calls take to store", () => {
    const orderOf = (exitCode: number) =>
      decide(RUNNING, { type: "Exited", run: 2, exitCode, writes: "pending" }, serverOf("Allocated", 2)).order;
    expect([0, 1].map(orderOf)).toEqual(["wait", "exit"]);
  });

  test("the runner expects a restart unless its own run is known to be the last", () => {
    const last = serverOf("Allocated", 3);
    expect([mayRestart(last, 3), mayRestart(last, 2)]).toEqual([false, true]);
    expect([mayRestart(serverOf("Allocated", 2), 2), mayRestart(undefined, 3)]).toEqual([true, true]);
  });
});

test.each<[string, RunState, GameServer, boolean]>([
  ["was made Ready by another program", RUNNING, serverOf("Ready", 2, launching), true],
  ["is in its match", RUNNING, serverOf("Allocated", 2, launching), false],
  ["is Ready in its next run", RUNNING, serverOf("Ready", 3, launching), false],
  ["has no process", IDLE, serverOf("Ready", 2, launching), false],
  ["starts its game with its Pod", RUNNING, serverOf("Ready", 2), false],
])("whether a game has outlived its match on a server that %s", (_, state, server, expected) => {
  expect(outlivesMatch(state, server, 2)).toBe(expected);
});

test.each<[string, number, GameServer, boolean, string | undefined]>([
  ["a match that is loading", 2, serverOf("Allocated", 2, launching), false, "callReady"],
  ["a test run", TEST_RUN, serverOf("Scheduled", 1, launching), false, "callReady"],
  ["a match that has loaded", 2, loaded(serverOf("Allocated", 2, launching)), false, undefined],
  [
    "a match that began after the report",
    2,
    serverOf("Allocated", 2, { ...launching, launch: { readyOnPort: "play" } }),
    false,
    undefined,
  ],
  ["a test run whose server has a match now", TEST_RUN, serverOf("Allocated", 1, launching), false, undefined],
  ["a run that is over", 2, serverOf("Scheduled", 3, launching), true, undefined],
])("whether a listening port counts as Ready() for %s", (_, run, server, isOver, effect) => {
  const decision = decide(RUNNING, { type: "Listens", run, ports: ["UDP/7000"] }, server, { isOver });
  expect([decision.effect, decision.order]).toEqual([effect, "hold"]);
});

describe("health checks", () => {
  /** The initial delay ends after 15 s, and the startup time after 105 s. */
  const slowStart = {
    container: "game",
    health: { initialDelaySeconds: 10, periodSeconds: 5 },
    template: { spec: { containers: [{ name: "game", startupProbe: { periodSeconds: 10, failureThreshold: 10 } }] } },
  };
  const launched = { ...slowStart, ...launching };
  const TESTING = { phase: "Testing", startedAt: 1000 } as const;

  test.each<[string, RunState, GameServer, boolean, number]>([
    ["is Ready and has pinged", RUNNING, serverOf("Ready", 2, slowStart), true, 16_000],
    ["is Ready and has not pinged", RUNNING, serverOf("Ready", 2, slowStart), false, 106_000],
    ["has pinged and is not Ready", RUNNING, serverOf("Scheduled", 2, slowStart), true, 106_000],
    ["has loaded its match", RUNNING, loaded(serverOf("Allocated", 2, launched)), true, 16_000],
    ["has loaded its test", TESTING, serverOf("RequestReady", 1, launched), true, 16_000],
    ["never loads its match", RUNNING, serverOf("Allocated", 2, launched), true, 1000 + MAX_LOAD_SECONDS * 1000],
    ["never loads, after a restart", UNKNOWN, serverOf("Allocated", 2, launched), true, MAX_LOAD_SECONDS * 1000],
  ])("begin in time for a game that %s", (_, state, server, hasPinged, from) => {
    const checks = (now: number) => checksHealth(state, factsOf(server, { now }), hasPinged);
    expect([checks(from - 1), checks(from)]).toEqual([false, true]);
  });

  test("go on at once for a test run whose start a restart has forgotten", () => {
    expect(checksHealth({ phase: "Testing" }, factsOf(serverOf("RequestReady", 1, launched)), false)).toBe(true);
  });

  test("spare the process of a run that is over", () => {
    expect(checksHealth(RUNNING, factsOf(serverOf("Scheduled", 3), { isOver: true, now: 1e9 }), true)).toBe(false);
  });
});
