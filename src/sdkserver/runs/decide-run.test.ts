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
  launchKindOf,
  restoredRunState,
  withReportedRun,
} from "./decide-run.ts";
import type { RunDecision, RunEffect, RunFacts, RunState } from "./decide-types.ts";

const DEPTH = 16;

interface Model {
  server: GameServer;
  state: RunState;
  /** The run number in the session and the journal. */
  run: number;
  /** What the runner reports next. */
  report: RunReport;
  lastStarted: number;
  hasEnded?: boolean;
}

const stateOf = ({ server }: Model) => server.status?.state;
const factsOf = ({ server, run }: Model, now = 0): RunFacts => ({
  server,
  run,
  isOver: runOf(server) > run,
  hasPinged: true,
  upSince: 0,
  now,
});
const hasProcess = ({ report }: Model): boolean => report.run !== undefined && report.exitCode === undefined;
const isPlaying = (model: Model): boolean =>
  hasProcess(model) && stateOf(model) === "Allocated" && model.report.run === runOf(model.server);

function demand(holds: unknown, rule: string): void {
  if (!holds) throw new Error(rule);
}

function setState(model: Model, state: GameServerState): void {
  model.server = { ...model.server, status: { ...model.server.status, state } };
}

function endMatch(model: Model): void {
  if (stateOf(model) !== "Allocated") setState(model, "Shutdown");
  else model.server = transition(model.server, { type: "EndByCaller", caller: "", now: 0 });
}

/** Makes an SDK call. With `isEarly`, it arrives after a restart, before the GameServer. */
function call(model: Model, asked: "RequestReady" | "Shutdown", isEarly = false): void {
  const before = model.server;
  const { state, change } = decideCall(
    model.state,
    { type: "state", state: asked, at: 0 },
    isEarly ? undefined : before,
    0,
  );
  model.state = state;
  if (!change || factsOf(model).isOver || stateOf(model) === "Shutdown") return;
  if (change.type === "annotation") model.server = annotate(before, { [change.key]: change.value });
  if (change.type === "state" && (change.onlyFrom ?? stateOf(model)) === stateOf(model)) {
    if (change.state === "Shutdown") endMatch(model);
    else setState(model, isTestServer(before) ? "RequestReady" : "Ready");
  }
  if (before.status?.state === "Allocated" && model.server !== before)
    demand(model.report.run === runOf(before), "only a match's own process changes it");
}

function perform(model: Model, effect: RunEffect | undefined): void {
  if (effect === "callReady") call(model, "RequestReady");
  if (effect === "callShutdown") call(model, "Shutdown");
  if (effect === "markSlowRestart")
    model.server = transition(model.server, { type: "MarkLastRun", reason: SLOW_RESTART });
  if (effect === "endServer") setState(model, "Shutdown");
  if (effect === "closeWorld") model.server = transition(model.server, { type: "CloseWorld" });
  if (effect === "closeWorld" || effect === "prepareNextRun") demand(!hasProcess(model), "a run outlasts its process");
}

function report(model: Model): RunDecision["order"] {
  const [event, wasPlaying] = [eventOf(model.report), isPlaying(model)];
  const decide = (extra: object): RunDecision["order"] => {
    const known = withReportedRun(model.state, model.report.run);
    const { state, effect, order } = decideRun(known, { ...event, ...extra }, factsOf(model));
    model.state = state;
    perform(model, effect);
    return order;
  };
  let order = decide({});
  if (order === "settle") order = decide({ writes: "settled" });
  if (order === "stopWhenOver") order = factsOf(model).isOver ? "stop" : "wait";
  if (wasPlaying) demand(isPlaying(model) && order === "wait", "a match is never stopped");
  if (hasProcess(model) && factsOf(model).isOver) demand(order === "stop", "a finished run is stopped");
  if (!hasProcess(model) && order === "hold")
    demand(!checksHealth(model.state, factsOf(model, 1e9), true), "only a process must ping");
  return order;
}

function obey(model: Model): void {
  const order = report(model);
  if (order === "exit") model.hasEnded = true;
  if (order === "hold" && !hasProcess(model)) model.report = {};
  if (order !== "start" && typeof order === "string") return;
  const run = order === "start" ? model.lastStarted + 1 : order.run;
  const serial = restartTestMs(model.server) ? model.run : run;
  demand(!hasProcess(model) && serial > model.lastStarted, "each run has one process");
  demand(run === TEST_RUN || run === runOf(model.server), "a process starts in the server's run");
  demand(stateOf(model) === "Allocated" || !readMatch(model.server).hasWorldKeys, "no run inherits a world");
  demand(!checksHealth(model.state, factsOf(model), true), "a new process gets its initial delay");
  Object.assign(model, { report: { run }, lastStarted: serial });
}

function restart(model: Model): void {
  model.state = restoredRunState(launchKindOf(model.state, model.server));
}

function prepared(model: Model, succeeded: boolean): void {
  if (model.state.phase !== "Preparing") return;
  model.run++;
  model.state = decideRun(model.state, { type: "Prepared", succeeded }, factsOf(model)).state;
}

function ready(model: Model, isEarly: boolean): void {
  const loads = isPlaying(model);
  if (!hasProcess(model) || (loads && model.server.spec.launch?.when !== "Allocated")) return;
  if (isEarly) restart(model);
  call(model, "RequestReady", isEarly);
  if (loads) demand(isPlaying(model) && isLoaded(model.server.metadata.annotations), "Ready() loads a launch");
}

const exit = (exitCode: number) => (model: Model) => {
  if (hasProcess(model)) model.report = { ...model.report, exitCode };
};

const STEPS: Record<string, (model: Model) => unknown> = {
  obey,
  restart,
  "lose an order": report,
  prepare: (model) => prepared(model, true),
  "fail to prepare": (model) => prepared(model, false),
  "Ready()": (model) => ready(model, false),
  "early Ready()": (model) => ready(model, true),
  "Shutdown()": (model) => hasProcess(model) && call(model, "Shutdown"),
  exit: exit(0),
  crash: exit(1),
  endMatch: (model) => stateOf(model) === "Allocated" && endMatch(model),
  "test a restart": (model) => {
    if (stateOf(model) === "RequestReady" && runOf(model.server) === 1)
      model.server = transition(model.server, { type: "TestRestart", seconds: 10, now: 0 });
  },
  allocate: (model) => {
    if (stateOf(model) !== "Ready") return;
    model.server = transition(model.server, { type: "Allocate", request: { exclusiveKey: "a" }, now: model.run });
  },
};

/** Checks that a runner without a process starts one, ends, or waits on a server that is Ready. */
function checkProgress(model: Model): void {
  for (let turn = 0; turn < 8 && !hasProcess(model) && !model.hasEnded; turn++) {
    obey(model);
    prepared(model, true);
  }
  const hasResult = stateOf(model) === "RequestReady" || restartsSlowly(model.server);
  demand(hasProcess(model) || model.hasEnded || hasResult || stateOf(model) === "Ready", "no server is stuck");
}

/** Returns every state of the model that can be reached. */
function explore(first: Model): Model[] {
  const found = new Map([["", { model: first, path: [] as string[] }]]);
  for (const { model: last, path } of found.values()) {
    if (last.hasEnded || path.length === DEPTH) continue;
    for (const [name, step] of Object.entries(STEPS)) {
      const model = { ...last };
      try {
        step(model);
        checkProgress({ ...model });
      } catch (cause) {
        throw new Error(`${cause}, after: ${[...path, name].join(", ")}`, { cause });
      }
      const key = JSON.stringify({ ...model, server: [model.server.metadata.annotations, stateOf(model)] });
      if (!found.has(key)) found.set(key, { model, path: [...path, name] });
    }
  }
  return [...found.values()].map(({ model }) => model);
}

const reuse = { maxMatches: 3 };
const launch = { when: "Allocated" } as const;

test.each<[string, Partial<GameServerSpec>, string?]>([
  ["reuse", { reuse }],
  ["reuse and a launch at the start", { reuse, launch: {} }],
  ["a launch", { launch }],
  ["reuse and a launch", { reuse, launch }],
  ["a test run on a server that becomes Ready", { reuse, launch }, "30"],
])("every short sequence keeps the rules, with %s", (_, spec, testSeconds) => {
  const models = explore({
    server: annotate(gameServer({ state: "Scheduled" }, spec), { [TEST_RUN_ANNOTATION]: testSeconds }),
    state: restoredRunState(undefined),
    run: 1,
    ...(spec.launch ? { report: {}, lastStarted: -1 } : { report: { run: 1 }, lastStarted: 1 }),
  });
  expect(models.filter(isPlaying).map(({ run }) => run)).toContain(spec.reuse ? 2 : 1);
});

test("every short sequence keeps the rules on a test server, whose second start never ends the container", () => {
  const marks = { [TEST_RUN_ANNOTATION]: "30", [TEST_SERVER_ANNOTATION]: "true" };
  const server = annotate(gameServer({ state: "Scheduled" }, { reuse, launch }), marks);
  const models = explore({ server, state: restoredRunState(undefined), run: 1, report: {}, lastStarted: -1 });
  const second = models.filter(({ lastStarted }) => lastStarted === 2);
  expect(second.map(stateOf)).toContain("RequestReady");
  expect(second.some((model) => restartsSlowly(model.server))).toBe(true);
  expect(second.filter((model) => model.hasEnded && stateOf(model) !== "Shutdown")).toEqual([]);
  expect(models.filter((model) => model.lastStarted < 2 && restartsSlowly(model.server))).toEqual([]);
});
