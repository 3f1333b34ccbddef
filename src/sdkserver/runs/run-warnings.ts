/** Records the Warning events about a game's runs. None of them affects a call, an order or a release. */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { failedStop } from "#api/core/container-exit.ts";
import {
  BOTH_SIGNALLED,
  GAME_EXITED,
  LATE_INITIAL_VALUE,
  PORT_NOT_REACHABLE,
  REPEATED_READY,
  type RunReport,
  STEPS_SKIPPED,
  STOP_WARNINGS,
  TEST_RUN_KILLED,
  wrongFamilyWarning,
} from "#api/core/supervision.ts";
import { hasEnded, isBeforeReadyCall } from "#rules/endings/classify.ts";
import { launchesOnAllocation } from "#rules/gameserver/launch.ts";
import { runOf } from "#rules/gameserver/reuse.ts";
import { isInMatch, isLoaded } from "#rules/match/read.ts";
import type { Clock } from "#runtime/clock.ts";
import type { SessionOptions } from "../session-options.ts";
import type { Change } from "../writes/decide-types.ts";
import type { RunState } from "./decide-types.ts";
import { LateValues } from "./late-values.ts";

/** A launcher may work for this long after its game without a warning. */
const CLEANUP_MS = 4000;

export class RunWarnings {
  readonly #record: (reason: string, message: string) => void;
  readonly #late: LateValues;
  /** The reasons that have been recorded. */
  readonly #warned = new Set<string>();
  readonly #clock: Clock;
  #readyCalls = 0;
  /** When the game's latest exit was first and last reported. */
  #exit: { readonly first: number; readonly last: number } | undefined;

  /** `current` returns the object that gets the events. */
  constructor({ clock, recorder }: Pick<SessionOptions, "clock" | "recorder">, current: () => GameServer | undefined) {
    this.#clock = clock;
    this.#record = (reason, message) => {
      const server = current();
      if (server) recorder.event(server, "Warning", reason, message);
    };
    this.#late = new LateValues(clock, (message) => this.#record(LATE_INITIAL_VALUE, message));
  }

  /** Takes a runner's report. `server` is the version that its run sees. */
  onReport(
    { bothSignalled, stepsSkipped, loopback, gameExited, exitCode = 0 }: RunReport,
    state: RunState,
    server: GameServer,
  ): void {
    if (bothSignalled) this.#warnOnce(BOTH_SIGNALLED, STOP_WARNINGS[BOTH_SIGNALLED]);
    if (stepsSkipped) this.#warnOnce(STEPS_SKIPPED, STOP_WARNINGS[STEPS_SKIPPED]);
    // This is not an error, because a proxy in the Pod may forward to the game.
    if (loopback?.length)
      this.#warnOnce(
        "LoopbackOnly",
        `The game listens on ${loopback.join(" and ")} only on loopback, which players cannot reach in a Pod. Make it listen on 0.0.0.0, or on [::] for IPv6.`,
      );
    if (gameExited && this.#noteExit() >= CLEANUP_MS && isInMatch(server))
      this.#warnOnce(
        GAME_EXITED,
        `The game exited${server.spec.reuse ? ` in run ${runOf(server)}` : ""}, but its launcher kept running, which can keep the server Allocated for over ten minutes. Unless the launcher has work to finish, such as an upload, make it exit with its game.`,
      );
    if (state.phase === "StoppingTest" && !state.failed && failedStop({ exitCode }) === "Killed")
      this.#warnOnce(TEST_RUN_KILLED, STOP_WARNINGS[TEST_RUN_KILLED]);
  }

  /** Takes an SDK call of a run that is not over, with the state before that call. */
  onCall(change: Change, state: RunState, server: GameServer): void {
    // A game may reset its values as it stops.
    if (!launchesOnAllocation(server.spec) || hasEnded(server)) return;
    const isTest = state.phase === "Testing";
    // Stadion itself calls `Ready()` for an idle server, and for a game without an SDK.
    const isFromGame = (isTest || isInMatch(server)) && !server.spec.launch?.readyOnPort;
    // The first call may have come before a restart of the SDK server.
    if (state.phase === "Unknown" && isLoaded(server.metadata.annotations)) this.#readyCalls ||= 1;
    if (isFromGame && change.type === "state" && change.state === "RequestReady" && ++this.#readyCalls === 2)
      this.#record("SDKChangeDropped", REPEATED_READY);
    if (!isTest) return;
    // A restarted SDK server may not have seen the call of `Ready()`.
    if (!isBeforeReadyCall(server)) this.#late.markLate();
    this.#late.observe(change);
  }

  /** Takes the only family in which the game listens, which its Pod lacks. */
  onWrongFamily(family: string): void {
    this.#warnOnce(PORT_NOT_REACHABLE, wrongFamilyWarning(family));
  }

  /** Notes that a container has read the GameServer. */
  onRead(): void {
    this.#late.markLate();
  }

  /** Lets the next match get its own warnings, because a reused server outlives its events. */
  endRun(): void {
    this.#late.endRun();
    this.#warned.delete(GAME_EXITED);
    this.#warned.delete(STEPS_SKIPPED);
    this.#readyCalls = 0;
    this.#exit = undefined;
  }

  /** Returns how long the game has been gone. Reports come each second, so a long pause means that it ran again. */
  #noteExit(): number {
    const now = this.#clock.monotonic();
    const first = this.#exit && now - this.#exit.last < CLEANUP_MS ? this.#exit.first : now;
    this.#exit = { first, last: now };
    return now - first;
  }

  #warnOnce(reason: string, message: string): void {
    if (this.#warned.has(reason)) return;
    this.#warned.add(reason);
    this.#record(reason, message);
  }
}
