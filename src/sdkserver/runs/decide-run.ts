/**
 * Decides the runner's orders, what an SDK call means, and when health checks apply.
 * `decide-types.ts` explains the phases and the orders. Test runs are in `decide-test-run.ts`.
 */

import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isBeingDeleted } from "#api/agones/gameserver/predicates.ts";
import { MAX_LOAD_SECONDS } from "#api/allocation/limits.ts";
import { failedStop } from "#api/core/container-exit.ts";
import type { RunReport } from "#api/core/supervision.ts";
import { hasEnded, isBeforeReadyCall } from "#rules/endings/classify.ts";
import { healthRulesOf } from "#rules/gameserver/health-rules.ts";
import { isLaunching, launchesOnAllocation, restartTestMs } from "#rules/gameserver/launch.ts";
import { runOf, whyLastRun } from "#rules/gameserver/reuse.ts";
import { LOADED_ANNOTATION } from "#rules/match/keys.ts";
import { readMatch } from "#rules/match/read.ts";
import type { Change } from "../writes/decide-types.ts";
import { decideLaunch, isListening, TEST_RUN } from "./decide-launch.ts";
import { decideTestCall, decideTestExit, decideTestRunning, isTestPhase } from "./decide-test-run.ts";
import {
  type CallDecision,
  type ExitEvent,
  type LaunchKind,
  LONG_POLL_MS,
  type RunDecision,
  type RunEvent,
  type RunFacts,
  type RunState,
} from "./decide-types.ts";

/** Returns the state in which an SDK server starts, given the launch kind in its journal. */
export const restoredRunState = (launched: LaunchKind): RunState =>
  launched === "TestRun" ? { phase: "Testing" } : { phase: "Unknown", launched };

/**
 * Returns the launch kind to save in the journal. An idle server already counts as `Match`, so that the SDK server
 * cannot restart between launching a game and recording that launch.
 */
export function launchKindOf(state: RunState, server: GameServer | undefined): LaunchKind {
  if (state.phase === "Unknown") return state.launched;
  if (isTestPhase(state)) return "TestRun";
  return server && launchesOnAllocation(server.spec) ? "Match" : undefined;
}

/**
 * Corrects the state if the runner disagrees about whether its process is a test run. The journal is saved in the
 * background, so a restored state can be out of date.
 */
export function withReportedRun(state: RunState, run: number | undefined): RunState {
  if (run === TEST_RUN) return state.phase === "Unknown" ? restoredRunState("TestRun") : state;
  return run !== undefined && isTestPhase(state) ? restoredRunState("Match") : state;
}

/**
 * True if a game that was launched for a match is still running although its server is Ready again. This happens when
 * another program updates the state directly, which leaves no other sign that the match has ended.
 */
export const outlivesMatch = ({ phase }: RunState, server: GameServer, run: number | undefined): boolean =>
  phase === "Running" && launchesOnAllocation(server.spec) && server.status?.state === "Ready" && runOf(server) === run;

/** False if `run` is known to be the server's last. */
export const mayRestart = (server: GameServer | undefined, run: number | undefined): boolean =>
  !server || run !== runOf(server) || !whyLastRun(server);

/** Converts a runner's report to an event. */
export function eventOf({ run, exitCode, listening, isTerminating, gameExited }: RunReport): RunEvent {
  if (gameExited) return { type: "GameExited" };
  if (isTerminating) return { type: "Terminating" };
  if (run === undefined) return { type: "NoProcess" };
  if (listening) return { type: "Listens", run, ports: listening };
  return exitCode === undefined ? { type: "Runs", run } : { type: "Exited", run, exitCode };
}

/** Decides how to respond to an event. This is the state machine's transition function. */
export function decideRun(state: RunState, event: RunEvent, facts: RunFacts): RunDecision {
  if (state.phase === "Preparing" && event.type !== "Prepared") return { state, order: "wait" };
  switch (event.type) {
    case "Prepared":
      return { state: { phase: event.succeeded ? "Idle" : "Broken" }, order: "wait" };
    case "Terminating":
      return { state, effect: whyLastRun(facts.server) ? undefined : "markLastRun", order: "wait" };
    case "GameExited":
      return { state, order: facts.server.status?.state === "Allocated" ? "hold" : "stop" };
    case "NoProcess":
      return decideNoProcess(state, facts);
    case "Listens":
      return decideListening(state, event.run, event.ports, facts);
    case "Runs":
      if (event.run === TEST_RUN) return decideTestRunning(state, facts);
      // Shut down if the process belongs to the previous run. The journal was lost while that process was stopping, so
      // its calls may have reached this run's session.
      return { state, effect: event.run + 1 === facts.run ? "callShutdown" : undefined, order: "stopWhenOver" };
    case "Exited":
      return event.run === TEST_RUN ? decideTestExit(state, event, facts) : decideExit(state, event, facts);
  }
}

const PREPARE: RunDecision = { state: { phase: "Preparing" }, effect: "prepareNextRun", order: "wait" };

/** Decides what a runner without a process does: launch the game, wait for an allocation, or exit. */
function decideNoProcess(state: RunState, { server, run, isOver, now }: RunFacts): RunDecision {
  // Move on to the next run: a caller has ended the match before its game started.
  if (isOver) return PREPARE;
  if (server.status?.state === "Scheduled") {
    if (state.phase === "Broken") return { state, effect: "endServer", order: "wait" };
    if (readMatch(server).hasWorldKeys) return { state: { phase: "Idle" }, effect: "closeWorld", order: "wait" };
  }
  if (!server.spec.launch || hasEnded(server)) return { state, order: "exit" };
  const order = decideLaunch(server, run);
  if (order) {
    const phase = order.run === TEST_RUN ? "Testing" : "Running";
    return { state: { phase, startedAt: now }, effect: "startHealth", order };
  }
  const effect = isBeforeReadyCall(server) ? "callReady" : undefined;
  return { state: { phase: "Idle" }, effect, order: "hold", longPollMs: LONG_POLL_MS };
}

/**
 * Calls `Ready()` for a game without an SDK once it listens on its port. The call is made only while the server is
 * waiting for it, because a repeated report must not end a match that has begun since.
 */
function decideListening(state: RunState, run: number, ports: readonly string[], facts: RunFacts): RunDecision {
  const { server, isOver } = facts;
  if (isOver) return { state, order: "hold" };
  if (!isListening(server, ports)) return { state, order: "wait" };
  const isAwaited = isBeforeReadyCall(server) || (run !== TEST_RUN && isLaunching(server));
  return { state, effect: isAwaited ? "callReady" : undefined, order: "hold" };
}

/** Handles the exit of a process: prepares the next run if the server is reset, and otherwise ends the container. */
function decideExit(last: RunState, { run, exitCode, writes }: ExitEvent, facts: RunFacts): RunDecision {
  // The runner keeps reporting this exit after the next run has been prepared.
  if (run + 1 === facts.run) return decideNextStart(last, exitCode, facts);
  const state = { phase: "Exited" } as const;
  if (run !== facts.run) return { state, order: "exit" };
  if (facts.isOver) return PREPARE;
  if (writes) return { state, order: writes === "settled" || exitCode !== 0 ? "exit" : "wait" };
  // Store the game's last calls before the container's exit can end the server. With reuse, a clean exit counts as
  // `Shutdown()`.
  return { state, effect: exitCode === 0 && facts.server.spec.reuse ? "callShutdown" : undefined, order: "settle" };
}

/** Decides whether the next run starts, once it has a session. `exitCode` is that of the previous run. */
function decideNextStart(state: RunState, exitCode: number, { server, now }: RunFacts): RunDecision {
  if (!server.spec.reuse || server.status?.state !== "Scheduled" || isBeingDeleted(server))
    return { state, order: "exit" };
  if (state.phase === "Broken" || failedStop({ exitCode })) return { state, effect: "endServer", order: "wait" };
  if (server.spec.launch) return { state: { phase: "Idle" }, order: "hold" };
  if (readMatch(server).hasWorldKeys) return { state: { phase: "Idle" }, effect: "closeWorld", order: "wait" };
  return { state: { phase: "Running", startedAt: now }, effect: "startHealth", order: "start" };
}

/**
 * Translates an SDK call into the change to store. Only a game that launches on allocation is affected: its `Ready()`
 * means "loaded", and `Reserve()` is refused. `server` is undefined if a restarted SDK server has not read it yet.
 */
export function decideCall(state: RunState, change: Change, server: GameServer | undefined, now: number): CallDecision {
  if (server ? !launchesOnAllocation(server.spec) : !launchKindOf(state, server)) return { state, change };
  const asked = change.type === "state" ? change.state : undefined;
  if (asked === "Reserved") return { state, refusal: "Reserve() cannot be used with spec.launch.when: Allocated" };
  if (isTestPhase(state)) return decideTestCall(state, change, server, now);
  if (asked !== "RequestReady" || (server && server.status?.state !== "Allocated")) return { state, change };
  // Mark the match as loaded instead of ending it, because some games repeat `Ready()` while they wait for players.
  return { state, change: { type: "annotation", key: LOADED_ANNOTATION, value: "true" } };
}

/** True if health checks apply now, so that a missed ping counts against the game. */
export function checksHealth(state: RunState, { server, isOver, upSince, now }: RunFacts, hasPinged: boolean): boolean {
  if (isOver || restartTestMs(server)) return false;
  const { isLoading, loadLimit } = readMatch(server);
  const runningMs = now - (state.phase === "Running" ? state.startedAt : upSince);
  // Pause the checks while a match loads. A controller enforces `loadSeconds`; without that limit, the checks resume
  // after the longest allowed load, because nothing else would end a load that hangs.
  if (isLoading && (loadLimit || runningMs < MAX_LOAD_SECONDS * 1000)) return false;
  if (state.phase !== "Running" && state.phase !== "Testing") return state.phase === "Unknown";
  const { delayMs, startupMs } = healthRulesOf(server.spec);
  // Allow the full startup time until the game has pinged and loaded. This replaces the startup probe, which the
  // kubelet runs only for a container's first process.
  const isUp = hasPinged && !isBeforeReadyCall(server) && (isTestPhase(state) || !isLaunching(server));
  return now - (state.startedAt ?? -Infinity) >= (isUp ? delayMs : startupMs);
}
