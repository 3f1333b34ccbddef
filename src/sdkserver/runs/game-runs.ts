/**
 * Gives each run of a game a session of its own, and carries out the decisions of `decide-run.ts`.
 * A server without `spec.reuse` has one run.
 *
 *     Shutdown(), or exit code 0 ─► the reset is stored ─► stop ─► the process has exited ─► a new session ─► start
 */

import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isBeingDeleted } from "#api/agones/gameserver/predicates.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { type RunOrder, type RunReport, WRONG_FAMILY_ANNOTATION } from "#api/core/supervision.ts";
import type { JsonValue } from "#api/meta/json.ts";
import { diffJson } from "#api/meta/patch/json-diff.ts";
import type { EventRecorder } from "#kube/runtime/event-recorder.ts";
import { RpcError } from "#net/grpc/rpc-error.ts";
import { healthRulesOf } from "#rules/gameserver/health-rules.ts";
import { FAILED_STOP, SLOW_RESTART } from "#rules/gameserver/reuse.ts";
import { lastMatchOf } from "#rules/match/decide-match.ts";
import { BOUNDARY_MESSAGE, type Boundary, boundaryBetween } from "#rules/match/log-boundary.ts";
import { transition } from "#rules/match/transition.ts";
import { Semaphore } from "#runtime/semaphore.ts";
import { GameServerSession } from "../game-server-session.ts";
import { RecoveringGameServer } from "../lost-writes.ts";
import type { SessionOptions } from "../session-options.ts";
import { NOT_REUSED } from "../writes/decide-write.ts";
import type { StoredChanges } from "../writes/stored-changes.ts";
import {
  checksHealth,
  decideCall,
  decideRun,
  eventOf,
  launchKindOf,
  mayRestart,
  outlivesMatch,
  restoredRunState,
  withReportedRun,
} from "./decide-run.ts";
import type { RunEffect, RunEvent, RunFacts, RunState } from "./decide-types.ts";
import { RunExits } from "./run-exits.ts";
import { RunView } from "./run-view.ts";
import { RunWarnings } from "./run-warnings.ts";

export interface RunsOptions extends SessionOptions {
  /** Closes every connection of the last run, so that none of its calls arrives late, and serves the new session on the same ports. */
  readonly reconnect: () => Promise<void>;
}

/** How long one report waits for pending writes. */
const SETTLE_MS = 2000;
/** How long to wait for a process's streams to close after its exit. */
const STREAM_CLOSE_MS = 250;
const STREAM_POLL_MS = 2;
/** How long a run's exit waits for the next run's first write, which carries it. */
const EXIT_DELAY_MS = 2000;
/** The most stop steps that one run can log. A game can send them too, and must not flood a shared log. */
const MAX_STOP_STEPS = 50;

export class GameRuns {
  readonly #options: RunsOptions;
  /** Tracks the newest version of the GameServer, even if it belongs to the next run. */
  readonly #stored: RecoveringGameServer;
  readonly #closed = new AbortController();
  readonly #upSince: number;
  #view: RunView;
  #session: GameServerSession;
  #state: RunState;
  #preparing: Promise<void> | undefined;
  #isStopped = false;
  #stopSteps = 0;
  readonly #exits: RunExits;
  readonly #warnings: RunWarnings;
  /**
   * True if preparing a run closed another container's health stream, which Agones' SDKs do not reopen. Undefined until
   * a run with pings has ended.
   */
  #hasClosedOtherPinger: boolean | undefined;
  /** Allows one reconnect at a time, because two would bind the same ports. */
  readonly #reconnects = new Semaphore(1);
  #healthTimers: (() => void)[] = [];
  #cancelExitWrite: (() => void) | undefined;
  /** Callbacks that wake the reports in `#waitForChange`. */
  readonly #waitingReports = new Set<() => void>();

  constructor(options: RunsOptions) {
    this.#options = options;
    this.#upSince = options.clock.monotonic();
    this.#stored = new RecoveringGameServer({
      ...options,
      writerId: options.kept.id,
      lastSerial: () => this.#session.lastSerial,
      signal: this.#closed.signal,
    });
    this.#warnings = new RunWarnings(options, () => this.#stored.current);
    this.#exits = new RunExits(options);
    let last: GameServer | undefined;
    this.#stored.subscribe((server) => {
      this.#logBoundary(server && boundaryBetween(last, server));
      last = server;
      if (server && outlivesMatch(this.#state, server, this.#view.run))
        this.#session.shutdown().catch((error: unknown) => options.log.warn({ error }, "cannot end the run"));
      // A launched game's match can end before it has a process.
      if (server) this.#exits.onChange(server, this.#state.phase === "Idle" ? undefined : this.#view.run);
      this.#wakeReports();
    });
    this.#state = restoredRunState(options.kept.launched);
    this.#view = new RunView(options, this.#stored, options.kept.run);
    this.#session = this.#openSession(options.kept, options.resumed);
  }

  /** The session of the current run. */
  get session(): GameServerSession {
    return this.#session;
  }

  /** The number of the run that `session` serves. A server that has not been seen yet is new. */
  get run(): number {
    return this.#view.run ?? 1;
  }

  /** Answers a liveness probe. It passes if the session is healthy, or if health checks are paused. */
  probe(): boolean {
    return this.#session.probe() || !this.#checksHealth(true);
  }

  /** Stops the current session, which gets `budgetMs` to finish its writes. */
  async stop(budgetMs: number): Promise<void> {
    this.#isStopped = true;
    await this.#preparing;
    this.#cancelHealthTimers();
    this.#cancelExitWrite?.();
    this.#warnings.endRun();
    await Promise.all([this.#session.stop(budgetMs), this.#exits.settle(budgetMs)]);
    this.#closed.abort();
  }

  /**
   * Answers a runner's report with an order. This is a long poll: for a running game, it resolves only when the game
   * must stop or `signal` aborts.
   */
  async report(report: RunReport, signal: AbortSignal): Promise<RunOrder> {
    if (report.stopStep) {
      if (this.#stopSteps++ < MAX_STOP_STEPS) this.#options.log.info({ step: report.stopStep }, "Stopping the game");
      return "hold";
    }
    if (report.mayRestart) return mayRestart(this.#stored.current, report.run) ? "hold" : "exit";
    this.#exits.onReport(report);
    if (this.#state.phase === "Preparing" || this.#isStopped) return "wait";
    if (report.hasEnded || report.codeUnseen) return this.#answerAboutEnd(report, signal);
    if (report.bothSignalled || report.stepsSkipped) {
      this.#warnings.onReport(report, this.#state, await this.#session.read(signal));
      return "hold";
    }
    if (report.ipv4Only || report.ipv6Only) {
      const family = report.ipv4Only ? "IPv4" : "IPv6";
      await this.#session.read(signal);
      this.#session.annotate(WRONG_FAMILY_ANNOTATION, family);
      this.#warnings.onWrongFamily(family);
      return "hold";
    }
    this.#enter(withReportedRun(this.#state, report.run));
    const view = this.#view;
    const server = await this.#session.read(signal);
    this.#warnings.onReport(report, this.#state, server);
    return this.#handle(eventOf(report), view, signal);
  }

  /**
   * Returns `stop` if the match has ended. The process's exit code can then show that the game's own was not seen. Any earlier,
   * that code would change the outcome, so the server has to show it.
   */
  async #answerAboutEnd({ codeUnseen }: RunReport, signal: AbortSignal): Promise<RunOrder> {
    const server = await this.#session.read(signal);
    if (codeUnseen && !lastMatchOf(server) && !this.#view.isOver) return "hold";
    if (isBeingDeleted(server)) return "stop";
    return !codeUnseen || (await this.#exits.storeUnseen(server, this.run)) ? "hold" : "wait";
  }

  /**
   * Decides on an event, performs the effect and returns the order. `view` identifies the run in which the report
   * arrived, so that a late report cannot affect the next run.
   */
  async #handle(event: RunEvent, view: RunView, signal: AbortSignal): Promise<RunOrder> {
    if (view !== this.#view || this.#isStopped) return "wait";
    const { state, effect, order, longPollMs } = decideRun(this.#state, event, this.#facts);
    this.#enter(state);
    await Promise.all([longPollMs && this.#waitForChange(longPollMs, signal), effect && this.#perform(effect)]);
    if (order === "stopWhenOver") {
      await view.whenOver(signal);
      return view.isOver ? "stop" : "wait";
    }
    if (order !== "settle") return order;
    const writes = view.isOver || (await this.#session.settle(SETTLE_MS)) ? "settled" : "pending";
    return event.type === "Exited" ? this.#handle({ ...event, writes }, view, signal) : "wait";
  }

  /** The current inputs of a decision. Read this only after the server has been seen. */
  get #facts(): RunFacts {
    const { run = 1, isOver } = this.#view;
    return {
      server: this.#stored.current as GameServer,
      run,
      isOver,
      hasPinged: this.#session.hasPinged,
      upSince: this.#upSince,
      now: this.#options.clock.monotonic(),
    };
  }

  get #launched(): StoredChanges["launched"] {
    return launchKindOf(this.#state, this.#stored.current);
  }

  /** Moves to a state, and updates the journal, the log and the waiting reports to match. */
  #enter(state: RunState): void {
    const [{ phase }, launched] = [this.#state, this.#launched];
    this.#state = state;
    if (launched !== this.#launched) this.#session.saveJournal();
    if (phase === state.phase) return;
    if (state.phase === "Running") this.#logBoundary({ boundary: "RunStarted", run: this.#facts.run });
    if (state.phase === "Preparing") this.#logBoundary({ boundary: "RunExited", run: this.#facts.run });
    this.#wakeReports();
  }

  /** Logs the start or end of a run or match, so that the game's log can be split by match. */
  #logBoundary(boundary: Boundary | undefined): void {
    if (boundary)
      this.#options.log.info({ ...boundary, gameServerUID: this.#stored.current?.metadata.uid }, BOUNDARY_MESSAGE);
  }

  async #perform(effect: RunEffect): Promise<void> {
    const { server } = this.#facts;
    switch (effect) {
      case "callReady":
        return this.#session.ready();
      case "callShutdown":
        return this.#session.shutdown();
      case "markLastRun":
        return this.#session.markLastRun("PodStopping");
      case "markPinged":
        return this.#write(server, transition(server, { type: "MarkTestPinged" }));
      case "markSlowRestart":
        return this.#write(server, transition(server, { type: "MarkLastRun", reason: SLOW_RESTART }));
      case "startHealth":
        return this.#startHealth(server);
      case "closeWorld":
        return this.#write(server, transition(server, { type: "CloseWorld" }));
      case "endServer": {
        const marked = transition(this.#exits.addTo(server), { type: "MarkLastRun", reason: FAILED_STOP });
        return this.#write(server, { ...marked, status: { ...server.status, state: "Shutdown" } });
      }
      // Start these two without waiting, because they close the report's own connection.
      case "reconnect":
        return void this.#reconnects.run(this.#options.reconnect).catch(() => {});
      case "prepareNextRun":
        this.#stopSteps = 0;
        this.#preparing = this.#prepareNextRun();
    }
  }

  #checksHealth(hasPinged: boolean): boolean {
    return !this.#stored.current || checksHealth(this.#state, this.#facts, hasPinged);
  }

  /** Schedules the health checks of a new process, because the kubelet's first probe comes only once per container. */
  #startHealth({ spec }: GameServer): void {
    const { clock } = this.#options;
    const { needsPings, hasOtherContainers, delayMs, startupMs } = healthRulesOf(spec);
    const mayBeSilent = this.#hasClosedOtherPinger ?? (this.#options.resumed && hasOtherContainers);
    this.#cancelHealthTimers();
    this.#healthTimers = [
      // Require pings after the startup time. Otherwise the session would mistake the new run for a restart of the SDK
      // server, and wait for a first ping.
      clock.after(startupMs, () => mayBeSilent || this.#session.expectPings()),
      clock.after(delayMs, () => needsPings && this.#session.probe()),
    ];
  }

  #cancelHealthTimers(): void {
    for (const cancel of this.#healthTimers.splice(0)) cancel();
  }

  #wakeReports(): void {
    for (const done of this.#waitingReports) done();
  }

  /** Resolves when the server or the phase changes, when `ms` have passed, or when `signal` aborts. */
  #waitForChange(ms: number, signal: AbortSignal): Promise<void> {
    if (signal.aborted) return Promise.resolve();
    return new Promise((resolve) => {
      const done = (): void => {
        cancel();
        this.#waitingReports.delete(done);
        signal.removeEventListener("abort", done);
        resolve();
      };
      const cancel = this.#options.clock.after(ms, done);
      this.#waitingReports.add(done);
      signal.addEventListener("abort", done);
    });
  }

  /** Replaces the finished run's session, journal and connections, and then leaves the phase `Preparing`. */
  async #prepareNextRun(): Promise<void> {
    const { kept, keep, reconnect, log } = this.#options;
    const run = this.#facts.run + 1;
    this.#cancelHealthTimers();
    await this.#session.stop(0);
    if (this.#session.hasPinged) this.#hasClosedOtherPinger = await this.#hasOtherPinger();
    const launched = this.#launched;
    const next = { id: kept.id, serial: this.#session.lastSerial, changes: [], run, launched, initial: launched && [] };
    this.#warnings.endRun();
    this.#view = new RunView(this.#options, this.#stored, run);
    this.#session = this.#openSession(next, false);
    this.#session.start();
    let succeeded = true;
    try {
      // Save the new run number before its process starts. After a restart of the SDK server, the old number would make
      // the new run look finished.
      await Promise.all([keep?.(next), this.#reconnects.run(reconnect)]);
    } catch (error) {
      log.error({ error }, "cannot prepare the next run");
      succeeded = false;
    }
    this.#enter(decideRun(this.#state, { type: "Prepared", succeeded }, this.#facts).state);
    this.#cancelExitWrite?.();
    this.#cancelExitWrite = this.#options.clock.after(EXIT_DELAY_MS, () => this.#storeLastExit());
  }

  /** Stores the last run's exit while the next run loads, because a backend may be waiting for that stop. */
  #storeLastExit(): void {
    const server = this.#stored.current;
    if (server?.status?.state !== "Scheduled") return;
    const marked = this.#exits.addTo(server);
    if (marked !== server) void this.#write(server, marked);
  }

  /** True if a health stream stays open after the game has exited, which means that another container sends pings. */
  async #hasOtherPinger(): Promise<boolean> {
    for (let ms = 0; this.#session.hasHealthStream && ms < STREAM_CLOSE_MS; ms += STREAM_POLL_MS)
      await this.#options.clock.sleep(STREAM_POLL_MS);
    return this.#session.hasHealthStream;
  }

  /**
   * Patches the server to `wanted`, unless it has changed since `stored`. A failure is only logged, because the
   * runner's next report repeats the decision.
   */
  async #write(stored: GameServer, wanted: GameServer): Promise<void> {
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
  }

  /** Creates the current run's session from the journal `kept`. `resumed` means that the SDK server has restarted. */
  #openSession(kept: StoredChanges, resumed: boolean): GameServerSession {
    const { keep, recorder, clock } = this.#options;
    const view = this.#view;
    const runs = (): Pick<StoredChanges, "run"> =>
      this.#stored.current?.spec.reuse ? { run: view.run } : { run: kept.run };
    // Drop routine events after the first run, because they would double each run's API requests.
    const event: EventRecorder["event"] = (object, type, reason, message) => {
      const isRoutine = type === "Normal" && reason !== NOT_REUSED && (view.isOver || view.run !== 1);
      if (!isRoutine) recorder.event(object, type, reason, message);
    };
    return new GameServerSession({
      ...this.#options,
      source: view.source,
      writer: view.writer,
      lookAhead: view.lookAhead,
      recorder: { event },
      translate: (asked) => {
        const server = this.#stored.current;
        const { state, change, refusal } = decideCall(this.#state, asked, server, clock.monotonic());
        if (refusal) throw new RpcError("FailedPrecondition", refusal);
        if (server && !view.isOver) this.#warnings.onCall(asked, this.#state, server);
        this.#enter(state);
        const lastExit = this.#exits.before(this.run);
        return change?.type === "state" && lastExit ? { ...change, lastExit } : change;
      },
      onShown: () => view.isOver || this.#warnings.onRead(),
      pausesHealth: (hasPinged) => !this.#checksHealth(hasPinged),
      resumed,
      isNewProcess: !resumed && (kept.run ?? 1) > 1,
      kept,
      keep: keep && ((content) => keep({ ...content, ...runs(), launched: this.#launched })),
    });
  }
}
