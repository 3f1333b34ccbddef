/**
 * The phases, events and orders of a game's runs. Read this file first.
 *
 * - A run is one start of the game's process. With `spec.reuse`, the GameServer is reset after a match for the next run.
 * - The runner is the game's parent process. It sends reports, and the SDK server answers each with an order.
 * - A session serves the SDK calls of one run.
 * - The journal is the state that the SDK server saves to survive its own restart.
 *
 * The usual paths through the phases, which `RunState` describes:
 *
 *     Unknown ─► [Idle ─►] Running ─► Exited ─► Preparing ─► Idle, for the next run
 *        │                                          └──────► Broken
 *        └─► Testing ─► StoppingTest ─► Tested ─► Idle, or Preparing for the restart test
 *
 * The runner repeats each report until it gets an order, so a restarted SDK server can begin again in `Unknown`.
 *
 * The orders `start` (or a `Launch`) and `stop` apply to the game's process, and `exit` ends the container. `wait` means
 * "no decision yet: repeat the report". `hold` means "report accepted", and what the runner does next depends on the report:
 *
 *     Report          After `hold`, the runner
 *     NoProcess       stays idle, and asks again
 *     Runs            leaves the process running, and asks again
 *     Exited          keeps the container alive, and reports NoProcess from then on
 *     Listens         stops reporting the game's ports
 *     GameExited      lets the launcher, such as a script, finish its work after the game's exit
 *     a StopWarning   ignores the order, because this report only causes a warning
 */

import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { RunOrder } from "#api/core/supervision.ts";
import type { Change } from "../writes/decide-types.ts";

/** What the process of a server that launches on allocation is for. Undefined for other servers, or if unknown. */
export type LaunchKind = "TestRun" | "Match" | undefined;

/** The phase of the game's process, as far as the SDK server knows. Times are monotonic. */
export type RunState = Readonly<
  /**
   * The initial phase: a process may be running that this SDK server did not start. A server without a runner stays
   * here.
   */
  | { phase: "Unknown"; launched: LaunchKind }
  /** No process is running. The next one waits for an allocation, or for the runner's next report. */
  | { phase: "Idle" }
  /** This SDK server has ordered the run's process to start. */
  | { phase: "Running"; startedAt: number }
  /** The process has exited, and its last SDK calls are being written. */
  | { phase: "Exited" }
  /** The last run's session is being replaced with one for the next run. */
  | { phase: "Preparing" }
  /** The next run could not be prepared, so the server will be shut down. */
  | { phase: "Broken" }
  /** A test run is in progress. It called `Ready()` at `readyAt`, and will be stopped at `endsAt`. */
  | { phase: "Testing"; startedAt?: number; readyAt?: number; endsAt?: number }
  /** The test run was told to stop, or is quitting. `failed` means that it crashed or quit too soon. */
  | { phase: "StoppingTest"; failed: boolean }
  /** The test run has exited, and its connections are being closed. */
  | { phase: "Tested" }
>;

/** A process has exited. After the order `settle`, `writes` says whether its last SDK calls are stored. */
export type ExitEvent = Readonly<{ type: "Exited"; run: number; exitCode: number; writes?: "settled" | "pending" }>;

/** A report from the runner (see `eventOf`), or `Prepared`, which ends the phase `Preparing`. */
export type RunEvent =
  | ExitEvent
  | Readonly<
      | { type: "NoProcess" | "Terminating" | "GameExited" }
      | { type: "Runs"; run: number }
      | { type: "Listens"; run: number; ports: readonly string[] }
      | { type: "Prepared"; succeeded: boolean }
    >;

/** What a decision needs to know besides the phase and the event. */
export interface RunFacts {
  /** The newest version of the GameServer, even if it belongs to the next run. */
  readonly server: GameServer;
  /** The number of the current session's run. */
  readonly run: number;
  /** The server has been reset since that run began. */
  readonly isOver: boolean;
  /** The game has sent a health ping to the current session. */
  readonly hasPinged: boolean;
  /** When this SDK server started. It is used as the start time of a process that was already running. */
  readonly upSince: number;
  readonly now: number;
}

/** An action that `GameRuns` performs for a decision. */
export type RunEffect =
  /** Calls `Ready()` on the game's behalf. */
  | "callReady"
  /** Calls `Shutdown()` on the game's behalf. */
  | "callShutdown"
  /** Prevents further reuse, because the Pod is stopping. */
  | "markLastRun"
  /** Records on the server that its test run has sent a health ping. */
  | "markPinged"
  /** Records on the server that it has failed the restart test. */
  | "markSlowRestart"
  /** Schedules the health checks of a new process. */
  | "startHealth"
  /** Replaces the session with one for the next run. */
  | "prepareNextRun"
  /** Closes the SDK connections, so that no call of the test run arrives late. */
  | "reconnect"
  /** Releases the last match's world, so that another server can open it. */
  | "closeWorld"
  /** Shuts the server down, because it cannot be reused. */
  | "endServer";

/** The response to an event: the next state, an optional action, and the runner's order. */
export interface RunDecision {
  readonly state: RunState;
  /** Performed before the order is sent. `prepareNextRun` and `reconnect` are only started. */
  readonly effect?: RunEffect | undefined;
  /**
   * The runner's order, or one of two steps that the runner never sees. `settle` waits for pending writes and decides
   * again. `stopWhenOver` waits until the server is reset, and then sends `stop`.
   */
  readonly order: RunOrder | "settle" | "stopWhenOver";
  /** Delays the response for this long, or until the server or the phase changes. */
  readonly longPollMs?: number;
}

/** The limit of `longPollMs`. A connection that is idle for longer could be dropped unnoticed. */
export const LONG_POLL_MS = 20_000;

/** The response to an SDK call that asks for a change. */
export interface CallDecision {
  readonly state: RunState;
  /** The change to store. Absent if the call changes nothing. */
  readonly change?: Change;
  /** Fails the call with this message. */
  readonly refusal?: string;
}
