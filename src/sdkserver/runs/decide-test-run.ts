/**
 * Decides the course of a test run. A game that launches on allocation is first started without a match, so that a broken
 * build is found before players get it. With reuse, a second start follows in the same container: the restart test.
 * The runner reports both under the number `TEST_RUN`.
 */

import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { failedStop } from "#api/core/container-exit.ts";
import { isBeforeReadyCall } from "#rules/endings/classify.ts";
import { hasTestPinged, isTestServer, MIN_TEST_MS, restartTestMs, testRunMs } from "#rules/gameserver/launch.ts";
import { restartsSlowly, runOf } from "#rules/gameserver/reuse.ts";
import type { Change } from "../writes/decide-types.ts";
import {
  type CallDecision,
  type ExitEvent,
  LONG_POLL_MS,
  type RunDecision,
  type RunFacts,
  type RunState,
} from "./decide-types.ts";

/** How often a test run is checked for its first ping. */
const PING_POLL_MS = 1000;

const STOP_TEST: RunDecision = { state: { phase: "StoppingTest", failed: false }, order: "stop" };

/** True from the start of a test run until the runner has moved on from its exit. */
export const isTestPhase = ({ phase }: RunState): boolean =>
  phase === "Testing" || phase === "StoppingTest" || phase === "Tested";

/**
 * True if a server with a test run has been allocated, even if that match has ended. Only Agones' controller allows
 * this.
 */
const wasAllocated = (server: GameServer): boolean =>
  server.status?.state === "Allocated" || (runOf(server) > 1 && !isTestServer(server));

/** True once the test run's `Ready()` call is stored. */
const hasTestLoaded = (server: GameServer): boolean => !isBeforeReadyCall(server) || wasAllocated(server);

/** Decides whether a running test continues, is stopped, or has taken too long to load. */
export function decideTestRunning(state: RunState, facts: RunFacts): RunDecision {
  const { server, isOver, hasPinged, upSince, now } = facts;
  if (state.phase !== "Testing") return { state, order: "stop" };
  if (isOver || wasAllocated(server)) return STOP_TEST;
  if (!hasTestLoaded(server)) {
    // Apply the restart test's time limit until `Ready()` is called. The call counts before it is stored, so that an
    // API outage does not fail the test.
    const limitMs = (state.readyAt === undefined && restartTestMs(server)) || Infinity;
    const leftMs = (state.startedAt ?? upSince) + limitMs - now;
    return leftMs > 0
      ? { state, order: "hold", longPollMs: Math.min(leftMs, LONG_POLL_MS) }
      : failedRestart(state, server);
  }
  // Time the test from when the game has loaded. A restart test has no end time, because the controller ends it.
  const { endsAt = now + (testRunMs(server) ?? (isTestServer(server) ? Infinity : 0)) } = state;
  if (now >= endsAt) return STOP_TEST;
  const awaitsPing = isTestServer(server) && runOf(server) === 1 && !hasTestPinged(server);
  return {
    state: { ...state, endsAt },
    effect: awaitsPing && hasPinged ? "markPinged" : undefined,
    order: "hold",
    longPollMs: Math.min(endsAt - now, awaitsPing ? PING_POLL_MS : LONG_POLL_MS),
  };
}

/**
 * Records a failed restart test, after which the controller removes the server. The server itself must not fail,
 * because the build still works without reuse.
 */
const failedRestart = (state: RunState, server: GameServer): RunDecision => ({
  state,
  effect: restartsSlowly(server) ? undefined : "markSlowRestart",
  order: "wait",
});

/** Returns the state of a test run that ends by itself. It fails if it crashed, or quit too soon after `Ready()`. */
function afterTestQuit(state: RunState, now: number, hasCrashed: boolean): RunState {
  if (state.phase !== "Testing") return state;
  return { phase: "StoppingTest", failed: hasCrashed || now - (state.readyAt ?? -Infinity) < MIN_TEST_MS };
}

/**
 * Decides whether a test run that has exited passed, after waiting for its last calls to be stored. A failed first
 * start ends the container, as a failed game does on any other server.
 */
export function decideTestExit(
  last: RunState,
  { exitCode, writes }: ExitEvent,
  { server, isOver, now }: RunFacts,
): RunDecision {
  const state = afterTestQuit(last, now, Boolean(failedStop({ exitCode })));
  if (state.phase !== "StoppingTest") return { state, order: "hold" };
  if (!writes) return { state, order: "settle" };
  if (writes === "pending" && exitCode === 0) return { state, order: "wait" };
  const hasFailed = !isOver && !wasAllocated(server) && (state.failed || !hasTestLoaded(server));
  if (hasFailed) return restartTestMs(server) ? failedRestart(state, server) : { state, order: "exit" };
  return { state: { phase: "Tested" }, effect: "reconnect", order: "wait" };
}

/**
 * Filters a test run's SDK calls. Only `Ready()` and `Shutdown()` are stored, and only until the game has loaded. In a
 * restart test, `Shutdown()` is dropped too, because that test must not end the server.
 */
export function decideTestCall(
  state: RunState,
  change: Change,
  server: GameServer | undefined,
  now: number,
): CallDecision {
  if (change.type !== "state" || (change.state !== "RequestReady" && change.state !== "Shutdown")) return { state };
  if (server && !hasTestLoaded(server) && !(change.state === "Shutdown" && restartTestMs(server)))
    return { state: state.phase === "Testing" ? { readyAt: now, ...state } : state, change };
  return {
    state: change.state === "Shutdown" ? afterTestQuit(state, now, false) : state,
    ...(!server && { change: { ...change, onlyFrom: "Scheduled" } }),
  };
}
