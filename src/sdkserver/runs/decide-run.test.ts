/** Tries every short sequence of events on a model of the runner and the API server. The SDK server may restart at each point. */

import { expect, test } from "vitest";
import type { GameServer, GameServerSpec, GameServerState } from "#api/agones/gameserver/gameserver.ts";
import type { RunReport } from "#api/core/supervision.ts";
import { isTestServer, restartTestMs } from "#rules/gameserver/launch.ts";
import { restartsSlowly, runOf, SLOW_RESTART } from "#rules/gameserver/reuse.ts";
import { annotate } from "#rules/match/edit.ts";
import { TEST_RUN_ANNOTATION, TEST_SERVER_ANNOTATION } from "#rules/match/keys.ts";
import { isLoaded, readMatch } from "#rules/match/read.ts";
import { transition } from "#rules/match/transition.ts";
import { gameServer } from "../testing/fake-gameserver-api.ts";
import { TEST_RUN } from "./decide-launch.ts";
import {
  checksHealth,
  decideCall,
  decideRun,
  eventOf,
  launchedIn,
  type RunDecision,
  type RunEffect,
  type RunFacts,
  type RunState,
  restoredRunState,
  withReportedRun,
} from "./decide-run.ts";

const DEPTH = 16;

interface World {
  server: GameServer;
  state: RunState;
  /** Of the session and the journal. */
  run: number;
  /** What the runner reports next. */
  report: RunReport;
  lastStarted: number;
  hasEnded?: boolean;
}

const stateOf = ({ server }: World) => server.status?.state;
const factsOf = ({ server, run }: World, now = 0): RunFacts => ({
  server,
  run,
  isOver: runOf(server) > run,
  hasPinged: true,
  upSince: 0,
  now,
});
const hasProcess = ({ report }: World): boolean => report.run !== undefined && report.exitCode === undefined;
const isPlaying = (world: World): boolean =>
  hasProcess(world) && stateOf(world) === "Allocated" && world.report.run === runOf(world.server);

function demand(holds: unknown, rule: string): void {
  if (!holds) throw new Error(rule);
}

function setState(world: World, state: GameServerState): void {
  world.server = { ...world.server, status: { ...world.server.status, state } };
}

function endMatch(world: World): void {
  if (stateOf(world) !== "Allocated") setState(world, "Shutdown");
  else world.server = transition(world.server, { type: "EndByCaller", caller: "", now: 0 });
}

/** `isEarly`: the call arrives after a restart, before the GameServer. */
function call(world: World, asked: "RequestReady" | "Shutdown", isEarly = false): void {
  const before = world.server;
  const { state, change } = decideCall(
    world.state,
    { type: "state", state: asked, at: 0 },
    isEarly ? undefined : before,
    0,
  );
  world.state = state;
  if (!change || factsOf(world).isOver || stateOf(world) === "Shutdown") return;
  if (change.type === "annotation") world.server = annotate(before, { [change.key]: change.value });
  if (change.type === "state" && (change.onlyFrom ?? stateOf(world)) === stateOf(world)) {
    if (change.state === "Shutdown") endMatch(world);
    else setState(world, isTestServer(before) ? "RequestReady" : "Ready");
  }
  if (before.status?.state === "Allocated" && world.server !== before)
    demand(world.report.run === runOf(before), "only a match's own process changes it");
}

function perform(world: World, effect: RunEffect | undefined): void {
  if (effect === "callReady") call(world, "RequestReady");
  if (effect === "callShutdown") call(world, "Shutdown");
  if (effect === "markSlowRestart")
    world.server = transition(world.server, { type: "MarkLastRun", reason: SLOW_RESTART });
  if (effect === "endServer") setState(world, "Shutdown");
  if (effect === "closeWorld") world.server = transition(world.server, { type: "CloseWorld" });
  if (effect === "closeWorld" || effect === "prepareNextRun") demand(!hasProcess(world), "a run outlasts its process");
}

function report(world: World): RunDecision["order"] {
  const [event, wasPlaying] = [eventOf(world.report), isPlaying(world)];
  const decide = (extra: object): RunDecision["order"] => {
    const known = withReportedRun(world.state, world.report.run);
    const { state, effect, order } = decideRun(known, { ...event, ...extra }, factsOf(world));
    world.state = state;
    perform(world, effect);
    return order;
  };
  let order = decide({});
  if (order === "settle") order = decide({ writes: "settled" });
  if (order === "stopWhenOver") order = factsOf(world).isOver ? "stop" : "wait";
  if (wasPlaying) demand(isPlaying(world) && order === "wait", "a match is never stopped");
  if (hasProcess(world) && factsOf(world).isOver) demand(order === "stop", "a finished run is stopped");
  if (!hasProcess(world) && order === "hold")
    demand(!checksHealth(world.state, factsOf(world, 1e9), true), "only a process must ping");
  return order;
}

function obey(world: World): void {
  const order = report(world);
  if (order === "exit") world.hasEnded = true;
  if (order === "hold" && !hasProcess(world)) world.report = {};
  if (order !== "start" && typeof order === "string") return;
  const run = order === "start" ? world.lastStarted + 1 : order.run;
  const serial = restartTestMs(world.server) ? world.run : run;
  demand(!hasProcess(world) && serial > world.lastStarted, "each run has one process");
  demand(run === TEST_RUN || run === runOf(world.server), "a process starts in the server's run");
  demand(stateOf(world) === "Allocated" || !readMatch(world.server).hasWorldKeys, "no run inherits a world");
  demand(!checksHealth(world.state, factsOf(world), true), "a new process gets its initial delay");
  Object.assign(world, { report: { run }, lastStarted: serial });
}

function restart(world: World): void {
  world.state = restoredRunState(launchedIn(world.state, world.server));
}

function prepared(world: World, succeeded: boolean): void {
  if (world.state.phase !== "Preparing") return;
  world.run++;
  world.state = decideRun(world.state, { type: "Prepared", succeeded }, factsOf(world)).state;
}

function ready(world: World, isEarly: boolean): void {
  const loads = isPlaying(world);
  if (!hasProcess(world) || (loads && world.server.spec.launch?.when !== "Allocated")) return;
  if (isEarly) restart(world);
  call(world, "RequestReady", isEarly);
  if (loads) demand(isPlaying(world) && isLoaded(world.server.metadata.annotations), "Ready() loads a launch");
}

const exit = (exitCode: number) => (world: World) => {
  if (hasProcess(world)) world.report = { ...world.report, exitCode };
};

const STEPS: Record<string, (world: World) => unknown> = {
  obey,
  restart,
  "lose an order": report,
  prepare: (world) => prepared(world, true),
  "fail to prepare": (world) => prepared(world, false),
  "Ready()": (world) => ready(world, false),
  "early Ready()": (world) => ready(world, true),
  "Shutdown()": (world) => hasProcess(world) && call(world, "Shutdown"),
  exit: exit(0),
  crash: exit(1),
  endMatch: (world) => stateOf(world) === "Allocated" && endMatch(world),
  "test a restart": (world) => {
    if (stateOf(world) === "RequestReady" && runOf(world.server) === 1)
      world.server = transition(world.server, { type: "TestRestart", seconds: 10, now: 0 });
  },
  allocate: (world) => {
    if (stateOf(world) !== "Ready") return;
    world.server = transition(world.server, { type: "Allocate", request: { exclusiveKey: "a" }, now: world.run });
  },
};

/** Left alone, a runner without a process starts one, ends, or waits on a server that is Ready. */
function checkProgress(world: World): void {
  for (let turn = 0; turn < 8 && !hasProcess(world) && !world.hasEnded; turn++) {
    obey(world);
    prepared(world, true);
  }
  const hasResult = stateOf(world) === "RequestReady" || restartsSlowly(world.server);
  demand(hasProcess(world) || world.hasEnded || hasResult || stateOf(world) === "Ready", "no server is stuck");
}

/** Returns every world that can be reached. */
function explore(first: World): World[] {
  const found = new Map([["", { world: first, path: [] as string[] }]]);
  for (const { world: last, path } of found.values()) {
    if (last.hasEnded || path.length === DEPTH) continue;
    for (const [name, step] of Object.entries(STEPS)) {
      const world = { ...last };
      try {
        step(world);
        checkProgress({ ...world });
      } catch (cause) {
        throw new Error(`${cause}, after: ${[...path, name].join(", ")}`, { cause });
      }
      const key = JSON.stringify({ ...world, server: [world.server.metadata.annotations, stateOf(world)] });
      if (!found.has(key)) found.set(key, { world, path: [...path, name] });
    }
  }
  return [...found.values()].map(({ world }) => world);
}

const reuse = { maxMatches: 3 };
const launch = { when: "Allocated" } as const;

test.each<[string, Partial<GameServerSpec>, string?]>([
  ["reuse", { reuse }],
  ["reuse and a launch at the start", { reuse, launch: {} }],
  ["a launch", { launch }],
  ["reuse and a launch", { reuse, launch }],
  ["a test run on a server of 0.4.0", { reuse, launch }, "30"],
])("every short sequence keeps the rules, with %s", (_, spec, testSeconds) => {
  const worlds = explore({
    server: annotate(gameServer({ state: "Scheduled" }, spec), { [TEST_RUN_ANNOTATION]: testSeconds }),
    state: restoredRunState(undefined),
    run: 1,
    ...(spec.launch ? { report: {}, lastStarted: -1 } : { report: { run: 1 }, lastStarted: 1 }),
  });
  expect(worlds.filter(isPlaying).map(({ run }) => run)).toContain(spec.reuse ? 2 : 1);
});

test("every short sequence keeps the rules on a test server, whose second start never ends the container", () => {
  const marks = { [TEST_RUN_ANNOTATION]: "30", [TEST_SERVER_ANNOTATION]: "true" };
  const server = annotate(gameServer({ state: "Scheduled" }, { reuse, launch }), marks);
  const worlds = explore({ server, state: restoredRunState(undefined), run: 1, report: {}, lastStarted: -1 });
  const second = worlds.filter(({ lastStarted }) => lastStarted === 2);
  expect(second.map(stateOf)).toContain("RequestReady");
  expect(second.some((world) => restartsSlowly(world.server))).toBe(true);
  expect(second.filter((world) => world.hasEnded && stateOf(world) !== "Shutdown")).toEqual([]);
  expect(worlds.filter((world) => world.lastStarted < 2 && restartsSlowly(world.server))).toEqual([]);
});
