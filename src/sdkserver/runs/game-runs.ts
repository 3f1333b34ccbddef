/**
 * Gives each run of a game a session of its own, and tells the runner what to do. The runner repeats its report until it gets
 * another order than `wait`, so either side can restart or lose a message. A server without `spec.reuse` has one run.
 *
 *     Shutdown(), or exit code 0 ─► the reset is stored ─► stop ─► the process has exited ─► a new session ─► start
 */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isBeingDeleted } from "#api/agones/gameserver/predicates.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { failedStop } from "#api/core/container-exit.ts";
import type { RunOrder, RunReport } from "#api/core/supervision.ts";
import type { JsonValue } from "#api/meta/json.ts";
import { diffJson } from "#api/meta/patch/json-diff.ts";
import type { EventRecorder } from "#kube/runtime/event-recorder.ts";
import { FAILED_STOP, whyLastRun } from "#rules/gameserver/reuse.ts";
import { LAST_RUN_ANNOTATION } from "#rules/match/keys.ts";
import { readMatch } from "#rules/match/read.ts";
import { transition } from "#rules/match/transition.ts";
import { GameServerSession, type SessionOptions } from "../game-server-session.ts";
import { RecoveringGameServer } from "../lost-writes.ts";
import { NOT_REUSED } from "../writes/decide-write.ts";
import type { StoredChanges } from "../writes/stored-changes.ts";
import { TEST_RUN } from "./decide-launch.ts";
import { Launcher, SETTLE_MS } from "./launcher.ts";
import { RunHealth } from "./run-health.ts";
import { RunView } from "./run-view.ts";

export interface RunsOptions extends SessionOptions {
  /** Closes every connection of the last run, so that none of its calls arrives late, and serves the new session on the same ports. */
  readonly reconnect: () => Promise<void>;
}

export class GameRuns {
  readonly #options: RunsOptions;
  /** The newest version, even if it belongs to the next run. */
  readonly #stored: RecoveringGameServer;
  readonly #closed = new AbortController();
  #view: RunView;
  #session: GameServerSession;
  #advancing: Promise<void> | undefined;
  /** Set if the next run could not be prepared. */
  #isBroken = false;
  #isStopped = false;
  #hasWarned = false;
  readonly #health: RunHealth;
  readonly #launcher: Launcher;

  constructor(options: RunsOptions) {
    this.#options = options;
    this.#stored = new RecoveringGameServer({
      ...options,
      writerId: options.kept.id,
      lastSerial: () => this.#session.lastSerial,
      signal: this.#closed.signal,
    });
    const session = (): GameServerSession => this.#session;
    this.#health = new RunHealth(options.clock, session);
    this.#launcher = new Launcher({ ...options, stored: this.#stored, session, health: this.#health });
    this.#view = new RunView(options, this.#stored, options.kept.run);
    this.#session = this.#open(options.kept, options.resumed);
  }

  get session(): GameServerSession {
    return this.#session;
  }

  /** Like the session's, but passes between two runs, and for the initial delay of a later one. */
  probe(): boolean {
    return this.#view.isOver || this.#health.isPaused || this.#session.probe();
  }

  async stop(budgetMs: number): Promise<void> {
    this.#isStopped = true;
    await this.#advancing;
    this.#health.pause();
    await this.#session.stop(budgetMs);
    this.#closed.abort();
  }

  /** For a process that is running, resolves only when it must stop, or when `signal` aborts. */
  async report(
    { run, exitCode, listening, loopback, isTerminating }: RunReport,
    signal: AbortSignal,
  ): Promise<RunOrder> {
    if (this.#advancing || this.#isStopped) return "wait";
    if (run !== undefined && run !== TEST_RUN) this.#launcher.gameRuns();
    const view = this.#view;
    const server = await this.#session.read(signal);
    if (view !== this.#view || this.#advancing) return "wait";
    if (isTerminating) return this.#beforeTermination(server);
    if (run === undefined) return this.#withoutProcess(view, signal);
    if (loopback?.length) this.#warnOfLoopback(server, loopback);
    if (listening) return view.isOver ? "hold" : this.#launcher.listens(run, listening);
    if (run === TEST_RUN)
      return exitCode === undefined ? this.#launcher.testRuns(signal) : this.#launcher.testExited(exitCode);
    if (exitCode !== undefined) {
      if (run === view.run) return this.#afterExit(view, exitCode);
      return run + 1 === view.run ? this.#beforeStart(exitCode) : "exit";
    }
    // The journal was lost while the last process was stopping, so its calls may have reached this run.
    if (run + 1 === view.run) await this.#session.shutdown();
    await view.whenOver(signal);
    return view.isOver ? "stop" : "wait";
  }

  /** It is only a warning, because a proxy in the Pod may forward to the game. */
  #warnOfLoopback(server: GameServer, ports: readonly string[]): void {
    if (this.#hasWarned) return;
    this.#hasWarned = true;
    const message = `The game listens on ${ports.join(" and ")} only on loopback, which players cannot reach in a Pod. Make it listen on 0.0.0.0.`;
    this.#options.recorder.event(server, "Warning", "LoopbackOnly", message);
  }

  async #beforeTermination(server: GameServer): Promise<RunOrder> {
    if (!whyLastRun(server)) await this.#session.markLastRun("PodStopping");
    return "wait";
  }

  async #afterExit(view: RunView, exitCode: number): Promise<RunOrder> {
    // Without reuse, the container's exit ends the server. That must not overtake the game's last calls.
    if (exitCode === 0 && !view.isOver && this.#stored.current?.spec.reuse) await this.#session.shutdown();
    const isSettled = view.isOver || (await this.#session.settle(SETTLE_MS));
    if (!view.isOver) return isSettled || exitCode !== 0 ? "exit" : "wait";
    return this.#leave(view);
  }

  /** A caller can end a match before its game has started. */
  async #withoutProcess(view: RunView, signal: AbortSignal): Promise<RunOrder> {
    if (view.isOver) return this.#leave(view);
    const stored = this.#stored.current as GameServer;
    if (stored.status?.state === "Scheduled" && readMatch(stored).hasWorldKeys)
      return this.#write(stored, transition(stored, { type: "CloseWorld" }));
    return this.#launcher.idle(view.run ?? 1, signal);
  }

  #leave(view: RunView): RunOrder {
    if (view === this.#view && !this.#isStopped)
      this.#advancing ??= this.#advance().finally(() => {
        this.#advancing = undefined;
      });
    return "wait";
  }

  async #advance(): Promise<void> {
    const { kept, keep, reconnect, log } = this.#options;
    const { run = 1 } = this.#view;
    await this.#session.stop(0);
    const next = { id: kept.id, serial: this.#session.lastSerial, changes: [], run: run + 1 };
    this.#health.pause();
    this.#view = new RunView(this.#options, this.#stored, next.run);
    this.#session = this.#open(next, false);
    this.#session.start();
    try {
      // After a restart, the old number would make the new run look finished.
      await Promise.all([keep?.(next), reconnect()]);
    } catch (error) {
      log.error({ error }, "cannot prepare the next run");
      this.#isBroken = true;
    }
  }

  async #beforeStart(exitCode: number): Promise<RunOrder> {
    const stored = this.#stored.current as GameServer;
    if (!stored.spec.reuse || stored.status?.state !== "Scheduled" || isBeingDeleted(stored)) return "exit";
    if (this.#isBroken || failedStop({ exitCode })) {
      const annotations = { ...stored.metadata.annotations, [LAST_RUN_ANNOTATION]: FAILED_STOP };
      return this.#write(stored, {
        ...stored,
        metadata: { ...stored.metadata, annotations },
        status: { ...stored.status, state: "Shutdown" },
      });
    }
    if (stored.spec.launch) return "hold";
    if (readMatch(stored).hasWorldKeys) return this.#write(stored, transition(stored, { type: "CloseWorld" }));
    this.#health.startAfterDelay(stored.spec.health);
    return "start";
  }

  /** The next report finds the result, or repeats the write. */
  async #write(stored: GameServer, wanted: GameServer): Promise<RunOrder> {
    const { namespace, name, log } = this.#options;
    const guard = {
      op: "test",
      path: "/metadata/resourceVersion",
      value: stored.metadata.resourceVersion ?? "",
    } as const;
    const changes = diffJson(stored as unknown as JsonValue, wanted as unknown as JsonValue);
    await this.#view.writer
      .patch(GAMESERVERS, namespace, name, { type: "json", operations: [guard, ...changes] })
      .catch((error: unknown) => log.warn({ error }, "GameServer update failed, retrying"));
    return "wait";
  }

  #open(kept: StoredChanges, resumed: boolean): GameServerSession {
    const { keep, recorder } = this.#options;
    const view = this.#view;
    const runs = (): Pick<StoredChanges, "run"> =>
      this.#stored.current?.spec.reuse ? { run: view.run } : { run: kept.run };
    // The routine events of each run would double its API requests.
    const event: EventRecorder["event"] = (object, type, reason, message) => {
      const isRoutine = type === "Normal" && reason !== NOT_REUSED && (view.isOver || view.run !== 1);
      if (!isRoutine) recorder.event(object, type, reason, message);
    };
    return new GameServerSession({
      ...this.#options,
      source: view.source,
      writer: view.writer,
      recorder: { event },
      translate: (change) => this.#launcher.translate(change),
      pausesHealth: () => this.#health.isPaused,
      resumed,
      isNewProcess: !resumed && (kept.run ?? 1) > 1,
      kept,
      keep: keep && ((content) => keep({ ...content, ...runs(), launched: this.#launcher.launched })),
    });
  }
}
