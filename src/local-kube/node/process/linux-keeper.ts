/** The keeper of a run on Linux: its shell script, and how the agent stops the command below it. */
import { EXIT_CODE_LOST } from "#api/core/container-exit.ts";
import { READER_KILLED, type StopTarget, type StopWarning } from "#api/core/supervision.ts";
import { attempt } from "#api/meta/attempt.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Logger } from "#runtime/logger.ts";
import {
  commandLineOf,
  firstChild,
  isAlive,
  isSuspended,
  type ProcessIdentity,
  readStat,
} from "#runtime/proc-files.ts";
import { sendSignal } from "#runtime/processes.ts";
import { writeToPipe } from "#runtime/write-to-pipe.ts";
import type { SeenGame } from "#supervision/decide-guessed-stop.ts";
import { followGame } from "#supervision/follow-game.ts";
import { childrenOf, descendantsOf, isGone, membersOf, type ProcessTree } from "#supervision/process-tree.ts";
import { stopGame } from "#supervision/stop-game.ts";
import {
  exitCodeAfter,
  pollUntil,
  type StopOptions,
  type StopRequest,
  type StopVerdict,
} from "#supervision/stop-request.ts";
import { GAME_LOST, GAME_LOST_CODE, GAME_LOST_GRACE_MS, sightGame, untilGameIsLost } from "#supervision/watch-game.ts";
import { withoutSharedWine } from "#supervision/wine.ts";
import {
  gameFileOf,
  type HostProcess,
  logFileOf,
  notesFileOf,
  type ProcessEnd,
  type RunContact,
  stdinFileOf,
} from "./process-host.ts";
import { addNote, logStopSteps, logToRun, noteGame, type RunNote, readNotes, verdictIn } from "./run-files.ts";
import { RunInput } from "./run-input.ts";

export const RUN_VARIABLE = "STADION_RUN";
export const KEEPER_NAME = "stadion-keeper";

/** SIGALRM tells the keeper that its command is being stopped and may leave children that need time. */
const HOLD_TRAP = "trap stadion_hold=yes ALRM";

/**
 * The keeper traps signals instead of ignoring them, so that the child gets the default handlers. The subshell keeps the
 * keeper's own messages, such as "Terminated", out of the log. When a held command exits, the keeper suspends itself until
 * the agent has stopped the rest. A script's `kill 0` reaches the keeper too, and has destroyed the exit code of a game that is gone.
 * The keeper has the output pipe open, so a reader that is gone by then was killed. Its `cat` may be alive, or a zombie.
 * The exit file is overwritten in place, which needs no new space. If that fails, the keeper exits with the child's code.
 */
export const KEEPER = `trap : HUP INT QUIT USR1 USR2
stadion_hold= stadion_term=
trap stadion_term=yes TERM
${HOLD_TRAP}
exec 3>&2 2>/dev/null
(exec "$@" >&3 2>&3 3>&-)
s=$?
[ $s = 143 ] && [ "$stadion_term" ] && [ ! "$stadion_hold" ] && read -r game <"${gameFileOf(`$${RUN_VARIABLE}`)}" &&
  [ ! -e /proc/$game ] && s=${EXIT_CODE_LOST}
[ $s != 0 ] && read -r note <"${notesFileOf(`$${RUN_VARIABLE}`)}" && reader=\${note#'{"reader":{"pid":'} &&
  [ "$reader" != "$note" ] && reader=\${reader%%,*} && ! { read -r _ _ state _ </proc/$reader/stat && [ $state != Z ]; } &&
  { [ $s = 141 ] || ! kill -0 -$reader; } && printf '\\n%s\\n' '${READER_KILLED}' >>"${logFileOf(`$${RUN_VARIABLE}`)}"
[ "$stadion_hold" ] && { echo '{"exitCode":'$s'}' >>"${notesFileOf(`$${RUN_VARIABLE}`)}"; kill -STOP $$; }
echo $s 1<>"$${RUN_VARIABLE}.exit" && kill -KILL 0
exit $s`;

/** After this time, the command is assumed to have started. */
const START_MS = 5000;
const RETRY_MS = 500;
/** If a game has exited while the agent was down or frozen, its scripts and helpers get their grace period again, up to this. */
const MAX_CATCH_UP_MS = 30_000;
const LATE_MS = 2000;
const KILLED = 137;
/** The exit code that is assumed for a held keeper that could not note its command's exit code. */
const TERMINATED = 143;

export async function killLeftovers(pids: readonly number[]): Promise<void> {
  // Reading /proc fails while the agent has no descriptors left.
  for (const pid of await withoutSharedWine(pids).catch(() => pids)) sendSignal(pid, "SIGKILL");
}

export interface RunProcessOptions {
  readonly runFile: string;
  /** The keeper's. */
  readonly identity: ProcessIdentity;
  readonly ended: Promise<ProcessEnd | undefined>;
  /** The processes that have the run's variable. Never rejects. */
  readonly marked: () => Promise<readonly number[]>;
  readonly clock: Clock;
  readonly log: Logger | undefined;
}

export class RunProcess implements HostProcess {
  readonly runFile: string;
  readonly identity: ProcessIdentity;
  readonly ended: Promise<ProcessEnd | undefined>;

  readonly #clock: Clock;
  readonly #log: Logger | undefined;
  readonly #steps: string[] = [];
  readonly #claimed: ProcessIdentity[] = [];
  readonly #tree: ProcessTree;
  readonly #input: RunInput;
  /** Aborts when a stop begins, or the run ends. */
  readonly #playing = new AbortController();
  #contact: RunContact | undefined;
  #seen: SeenGame | undefined;
  #verdict: StopVerdict = {};
  #showsSteps = false;
  /** When this agent last had time for the stop. */
  #attendedAt: number | undefined;
  #catchesUpUntil = -Infinity;
  #isKillDue = false;
  #wasKilled = false;
  #isLost = false;
  #isWatched = false;

  constructor({ runFile, identity, ended, marked, clock, log }: RunProcessOptions) {
    this.runFile = runFile;
    this.identity = identity;
    this.#clock = clock;
    this.#log = log;
    this.#input = new RunInput(
      (text) => (isAlive(identity) ? writeToPipe(stdinFileOf(runFile), text) : "closed"),
      clock,
    );
    this.#tree = {
      first: () => this.mainProcess(),
      exitCode: () => (this.#isHeld() ? (this.#noted("exitCode") ?? TERMINATED) : undefined),
      others: async () =>
        [...new Set([...(await marked()), ...this.#claimedPids()])].filter((pid) => pid !== identity.pid),
    };
    this.ended = ended.then((end) => {
      this.#playing.abort();
      void killLeftovers(this.#claimedPids().flatMap((pid) => [pid, ...descendantsOf(pid)]));
      if (this.#showsSteps || this.#wasKilled) logStopSteps(runFile, this.#steps);
      if (this.#isLost) return { exitCode: GAME_LOST_CODE, finishedAt: clock.now() };
      if (end) return { ...end, exitCode: exitCodeAfter(end.exitCode, this.#verdict) };
      // A keeper that was killed has written no exit file.
      return this.#wasKilled ? { exitCode: KILLED, finishedAt: clock.now() } : undefined;
    });
  }

  /** Carries on with what an earlier agent had begun. */
  resume(): void {
    this.#claimed.push(...readNotes(this.runFile).flatMap(({ claimed = [] }) => claimed));
    this.#seen = readNotes(this.runFile).findLast(({ seen }) => seen)?.seen;
    this.#verdict = verdictIn(readNotes(this.runFile));
    const [stop, watch] = [this.#noted("stop"), this.#noted("watch")];
    if (stop) this.#attendedAt = -Infinity;
    if (stop || this.#isHeld()) this.stop(stop ?? {});
    else if (watch) this.#follow(watch);
  }

  claim(pids: readonly number[]): void {
    const known = new Set(this.#claimedPids());
    const claimed = pids.flatMap((pid) => {
      const stat = known.has(pid) ? undefined : attempt(() => readStat(pid));
      return stat && !stat.hasExited ? { pid, startTime: stat.startTime } : [];
    });
    if (claimed.length === 0) return;
    this.#claimed.push(...claimed);
    addNote(this.runFile, { claimed });
  }

  #claimedPids(): number[] {
    return this.#claimed.filter(isAlive).map(({ pid }) => pid);
  }

  setContact(contact: RunContact): void {
    this.#contact = contact;
  }

  followGame(port: number): void {
    const onSeen = (seen: SeenGame): void => {
      if (!this.#seen) addNote(this.runFile, { seen });
      this.#seen = seen;
    };
    void followGame({
      tree: this.#tree,
      port,
      clock: this.#clock,
      signal: this.#playing.signal,
      seen: this.#seen,
      onSeen,
    });
  }

  stop(request: StopRequest, onBypass?: () => void): void {
    if (this.#playing.signal.aborted) return;
    this.#playing.abort();
    this.#showsSteps = request.target !== undefined;
    const entries = new Set(readNotes(this.runFile).map(({ asked }) => asked));
    const asked = {
      has: (entry: string): boolean => entries.has(entry),
      add: (entry: string): void => {
        entries.add(entry);
        addNote(this.runFile, { asked: entry });
      },
    };
    addNote(this.runFile, { stop: request });
    let cancel: () => void;
    const attend = (): void => {
      this.#noteLateness();
      cancel = this.#clock.after(RETRY_MS, attend);
    };
    attend();
    void this.ended.then(() => cancel());
    // Reading /proc fails while the agent has no descriptors left.
    const tryStop = (): void =>
      void this.#stop(request, { asked, onBypass }).catch(() => this.#clock.after(RETRY_MS, tryStop));
    tryStop();
  }

  async #stop(request: StopRequest, options: Pick<StopOptions, "asked" | "onBypass">): Promise<void> {
    const [{ identity, runFile }, clock] = [this, this.#clock];
    const isOver = (): boolean => !isAlive(identity) || this.#isHeld();
    await pollUntil(() => isOver() || hasCommand(identity.pid), clock, START_MS);
    if (!isAlive(identity)) return;
    sendSignal(identity.pid, "SIGALRM");
    // A user may have suspended the whole group.
    if (isSuspended(identity) && !this.#isHeld()) sendSignal(identity.pid, "SIGCONT");
    const log = (message: string): void => {
      // After a kill, the run's log may have been removed.
      if (!this.#wasKilled) logToRun(runFile, message);
    };
    const onWarning = (warning: StopWarning): void => {
      if (warning === "stepsSkipped") this.#showsSteps = true;
      this.#contact?.onWarning(warning);
    };
    await stopGame(request, {
      ...options,
      onWarning,
      hasMatchEnded: async () => (await this.#contact?.hasMatchEnded()) === true,
      seen: this.#seen,
      onSeen: (seen) => {
        this.#seen = seen;
        addNote(runFile, { seen });
      },
      onVerdict: (verdict) => {
        this.#verdict = { ...this.#verdict, ...verdict };
        addNote(runFile, { verdict });
      },
      onStep: (line) => this.#logStep(line),
      tree: this.#tree,
      clock,
      log,
      write: (text) => void this.#input.writeFirst(text),
    });
    await pollUntil(isOver, clock);
    if (isAlive(identity)) sendSignal(identity.pid, "SIGCONT");
  }

  #noteLateness(): void {
    const now = this.#clock.monotonic();
    if (now - (this.#attendedAt ?? now) > LATE_MS)
      this.#catchesUpUntil = now + Math.min(this.#noted("stop")?.graceMs ?? Infinity, MAX_CATCH_UP_MS);
    this.#attendedAt = now;
  }

  #logStep(step: string): void {
    this.#steps.push(step);
    this.#log?.info({ runFile: this.runFile, step }, "Stopping the game");
  }

  /** A run whose game has exited in time must not count as killed because the agent was late. */
  kill(): void {
    if (this.#isKillDue) return;
    const hasGameExited = this.#playing.signal.aborted && (this.#isHeld() || this.#seen?.games.every(isGone));
    if (hasGameExited) void this.#killUnlessFinished().catch(() => this.#killGroup());
    else this.#killGroup();
  }

  async #killUnlessFinished(): Promise<void> {
    this.#isKillDue = true;
    const [{ identity }, clock] = [this, this.#clock];
    const hasEnded = (): boolean => !isAlive(identity);
    this.#noteLateness();
    await pollUntil(hasEnded, clock, this.#catchesUpUntil - clock.monotonic());
    if (this.#isHeld() && (await membersOf(this.#tree)).length === 0) {
      sendSignal(identity.pid, "SIGCONT");
      await pollUntil(hasEnded, clock, MAX_CATCH_UP_MS);
    }
    this.#killGroup();
  }

  #killGroup(): void {
    if (this.#playing.signal.aborted && !this.#isLost && !this.#wasKilled && isAlive(this.identity))
      this.#logStep("sending SIGKILL to the processes that have not stopped");
    if (isAlive(this.identity) && sendSignal(-this.identity.pid, "SIGKILL")) this.#wasKilled = true;
  }

  async watch(port: number, graceMs: number, target?: StopTarget): Promise<void> {
    const sighting = await sightGame({ tree: this.#tree, port });
    if (!sighting || this.#isWatched) return;
    noteGame(this.runFile, sighting.games);
    if (target === "Command") return;
    const watch = { ...sighting, port, graceMs };
    addNote(this.runFile, { watch });
    this.#follow(watch);
  }

  #follow(watch: NonNullable<RunNote["watch"]>): void {
    this.#isWatched = true;
    const { signal } = this.#playing;
    untilGameIsLost(watch, {
      ...watch,
      tree: this.#tree,
      clock: this.#clock,
      signal,
      isInMatch: async () => this.#contact?.reportGameExit(),
      onGameSeen: (games) => noteGame(this.runFile, games),
      onGameExited: () => void this.#contact?.reportGameExit(),
      write: (text) => void this.#input.writeFirst(text),
    }).then(
      () => {
        logToRun(this.runFile, GAME_LOST);
        this.#isLost = true;
        this.stop({ isQuiet: true });
        void this.ended.then(this.#clock.after(GAME_LOST_GRACE_MS, () => this.kill()));
      },
      () => signal.aborted || this.#follow(watch),
    );
  }

  mainProcess(): number | undefined {
    return isAlive(this.identity) ? firstChild(this.identity.pid) : undefined;
  }

  write(line: Uint8Array): Promise<void> {
    return this.#input.write(line);
  }

  /** A user may have suspended the whole group, in which case the command still exists. */
  #isHeld(): boolean {
    return isSuspended(this.identity) && childrenOf(this.identity.pid).length === 0;
  }

  #noted<K extends keyof RunNote>(key: K): RunNote[K] | undefined {
    return readNotes(this.runFile).find((note) => key in note)?.[key];
  }
}

function hasCommand(keeper: number): boolean {
  const child = firstChild(keeper);
  // Until it calls exec, the child has the keeper's command line.
  return child !== undefined && commandLineOf(child)[3] !== KEEPER_NAME;
}
