/**
 * Starts the processes of a server with `spec.launch`.
 *
 *     no process ─► [a test run, on an unproved revision] ─► Ready, without a game ─► Allocated ─► the game starts ─► loaded
 *
 * A test run is the real game with the default parameters. The server becomes Ready when that game is, and fails if it does,
 * so a release judges the build like any other. Nothing else that the test run asks for is stored.
 */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { failedStop } from "#api/core/container-exit.ts";
import type { RunOrder } from "#api/core/supervision.ts";
import { RpcError } from "#net/grpc/rpc-error.ts";
import { hasEnded, isBeforeReadyCall } from "#rules/endings/classify.ts";
import { isLaunching, launchesOnAllocation, testRunMs } from "#rules/gameserver/launch.ts";
import { runOf } from "#rules/gameserver/reuse.ts";
import { LOADED_ANNOTATION } from "#rules/match/keys.ts";
import type { Clock } from "#runtime/clock.ts";
import type { GameServerSession } from "../game-server-session.ts";
import type { NewestGameServer } from "../newest-game-server.ts";
import type { Change } from "../writes/decide-types.ts";
import type { StoredChanges } from "../writes/stored-changes.ts";
import { decideLaunch, isListening, TEST_RUN } from "./decide-launch.ts";
import type { RunHealth } from "./run-health.ts";

interface LauncherOptions {
  readonly stored: NewestGameServer;
  readonly session: () => GameServerSession;
  readonly kept: Pick<StoredChanges, "launched">;
  readonly health: RunHealth;
  /** Closes every connection, so that no call of the test run arrives late. */
  readonly reconnect: () => Promise<void>;
  readonly clock: Clock;
}

/** How long a report waits for a change. A quiet connection could otherwise be dropped unnoticed. */
const HOLD_MS = 20_000;
/** How long one report waits for pending writes. */
export const SETTLE_MS = 2000;

/** A test run may end for want of players, but not this soon after Ready. Every match would end as soon. */
const MIN_TEST_MS = 5000;

/** With reuse, its match may have ended already. */
const wasAllocated = (server: GameServer): boolean => server.status?.state === "Allocated" || runOf(server) > 1;
const hasPassedTest = (server: GameServer): boolean => !isBeforeReadyCall(server) || wasAllocated(server);

export class Launcher {
  readonly #options: LauncherOptions;
  readonly #waiting = new Set<() => void>();
  /** Set while a test run may make calls. Times are monotonic, and `endsAt` is known once the server is Ready. */
  #test: { readyAt?: number; endsAt?: number; hasQuit?: boolean; isStopping?: boolean; isClosed?: boolean } | undefined;
  #launched: StoredChanges["launched"];

  constructor(options: LauncherOptions) {
    this.#options = options;
    this.#launched = options.kept.launched;
    if (this.#launched === "TestRun") this.#test = {};
    options.stored.subscribe(() => this.#wake());
  }

  /** For the journal. After a restart, calls can arrive before the GameServer and the runner's report. */
  get launched(): StoredChanges["launched"] {
    return this.#launched;
  }

  /** What a call of the game means. Undefined if it changes nothing. */
  translate(change: Change): Change | undefined {
    const server = this.#options.stored.current;
    if (server ? !launchesOnAllocation(server.spec) : !this.#launched) return change;
    const state = change.type === "state" ? change.state : undefined;
    if (state === "Reserved")
      throw new RpcError("FailedPrecondition", "Reserve() cannot be used with spec.launch.when: Allocated");
    if (this.#test) {
      if (change.type !== "state" || (state !== "RequestReady" && state !== "Shutdown")) return undefined;
      if (server && !hasPassedTest(server)) {
        this.#test.readyAt ??= this.#options.clock.monotonic();
        return change;
      }
      if (state === "Shutdown") this.#endTest();
      return server ? undefined : { ...change, onlyFrom: "Scheduled" };
    }
    const hasLoaded = state === "RequestReady" && (!server || server.status?.state === "Allocated");
    return hasLoaded ? { type: "annotation", key: LOADED_ANNOTATION, value: "true" } : change;
  }

  /** No process runs. */
  async idle(run: number, signal: AbortSignal): Promise<RunOrder> {
    const { session, health } = this.#options;
    const server = this.#server;
    if (!server.spec.launch || hasEnded(server)) return "exit";
    const launch = decideLaunch(server, run);
    this.#test = launch?.run === TEST_RUN ? {} : undefined;
    if (launchesOnAllocation(server.spec)) this.#record(launch && (this.#test ? "TestRun" : "Match"));
    if (launch) {
      health.startAfterDelay(server.spec.health);
      return launch;
    }
    health.pause();
    const changed = this.#change(HOLD_MS, signal);
    if (isBeforeReadyCall(server)) await session().ready();
    await changed;
    return "hold";
  }

  /** The journal is saved in the background, so it may still have named the test run. */
  gameRuns(): void {
    if (!this.#test) return;
    this.#test = undefined;
    this.#record("Match");
  }

  /** Makes the Ready call of a game without an SDK. A repeat must not end a match that has begun since. */
  async listens(run: number | undefined, listening: readonly string[]): Promise<RunOrder> {
    const server = this.#server;
    if (!isListening(server, listening)) return "wait";
    if (isBeforeReadyCall(server) || (run !== TEST_RUN && isLaunching(server))) await this.#options.session().ready();
    return "hold";
  }

  /** A test run goes on until its time has passed, or the server is allocated. */
  async testRuns(signal: AbortSignal): Promise<RunOrder> {
    const { clock, health } = this.#options;
    this.#test ??= {};
    const [test, server] = [this.#test, this.#server];
    if (hasPassedTest(server)) test.endsAt ??= clock.monotonic() + (testRunMs(server) ?? 0);
    const remainingMs = (test.endsAt ?? Number.POSITIVE_INFINITY) - clock.monotonic();
    if (!test.isStopping && remainingMs > 0 && !wasAllocated(server)) {
      await this.#change(Math.min(remainingMs, HOLD_MS), signal);
      return "hold";
    }
    test.isStopping = true;
    health.pause();
    return "stop";
  }

  /** A test run that fails ends the container, as the game of any other server would. */
  async testExited(exitCode: number): Promise<RunOrder> {
    const { session, health, reconnect } = this.#options;
    if (this.#test && !failedStop({ exitCode })) this.#endTest();
    if (!(await session().settle(SETTLE_MS)) && exitCode === 0) return "wait";
    const server = this.#server;
    const hasFailed = this.#test?.hasQuit || (!this.#test?.isStopping && failedStop({ exitCode }));
    if (!hasPassedTest(server) || (hasFailed && !wasAllocated(server))) return "exit";
    health.pause();
    if (!this.#test || this.#test.isClosed) return "hold";
    this.#test = { isStopping: true, isClosed: true };
    void reconnect().catch(() => {});
    return "wait";
  }

  get #server(): GameServer {
    return this.#options.stored.current as GameServer;
  }

  #record(launched: StoredChanges["launched"]): void {
    if (launched === this.#launched) return;
    this.#launched = launched;
    this.#options.session().saveJournal();
  }

  /** The game itself is ending. */
  #endTest(): void {
    if (this.#test?.isStopping) return;
    const upMs = this.#options.clock.monotonic() - (this.#test?.readyAt ?? Number.NEGATIVE_INFINITY);
    this.#test = { ...this.#test, isStopping: true, hasQuit: upMs < MIN_TEST_MS };
    this.#wake();
  }

  #wake(): void {
    for (const done of this.#waiting) done();
  }

  #change(ms: number, signal: AbortSignal): Promise<void> {
    if (signal.aborted) return Promise.resolve();
    return new Promise((resolve) => {
      const done = (): void => {
        cancel();
        this.#waiting.delete(done);
        signal.removeEventListener("abort", done);
        resolve();
      };
      const cancel = this.#options.clock.after(ms, done);
      this.#waiting.add(done);
      signal.addEventListener("abort", done);
    });
  }
}
