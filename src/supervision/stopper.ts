/** The actions that all ways of stopping a game share. `runner/stopper.go` has the same ones. */
import { failedStop } from "#api/core/container-exit.ts";
import { isSuspended, readStat } from "#runtime/proc-files.ts";
import { sendSignal } from "#runtime/processes.ts";
import { ancestorsOf, endsAtTerm, entryOf, isShell, type Member, type Program, type Snapshot } from "./decide-roles.ts";
import { hasStepsAfter } from "./decide-script.ts";
import { isGone, takeSnapshot } from "./process-tree.ts";
import { StopLog } from "./stop-log.ts";
import { pollUntil, REACTION_MS, type StopOptions, type StopRequest } from "./stop-request.ts";

const isSignalCode = (exitCode: number): boolean => exitCode > 128 && exitCode < 160;

export class Stopper {
  readonly request: StopRequest;
  readonly options: StopOptions;
  readonly steps: StopLog;
  /** What has been done, also by a predecessor. */
  readonly notes: NonNullable<StopOptions["asked"]>;
  /** The processes that this stop has suspended, and will resume. */
  readonly #paused = new Set<string>();
  #cancelWaking: (() => void) | undefined;

  constructor(request: StopRequest, options: StopOptions) {
    this.request = request;
    this.options = options;
    this.steps = new StopLog(options, request.isQuiet);
    this.notes = options.asked ?? new Set<string>();
  }

  snapshot(known?: readonly Member[]): Promise<Snapshot> {
    return takeSnapshot(this.options.tree, this.request.port, known);
  }

  /** Resolves with false after the timeout. */
  until(isDone: () => boolean, timeoutMs?: number): Promise<boolean> {
    return pollUntil(isDone, this.options.clock, timeoutMs);
  }

  exitSoon(members: readonly Member[]): Promise<boolean> {
    return this.until(() => members.every(isGone), REACTION_MS);
  }

  hasAsked(member: Member): boolean {
    return this.notes.has(entryOf(member));
  }

  /** Signals a process, unless it has had a signal already. */
  ask(member: Member, signal: NodeJS.Signals): void {
    if (this.hasAsked(member) || isGone(member)) return;
    if (!this.steps.send(member, signal) && !isGone(member))
      this.options.log(`cannot send ${signal} to ${member.name}: it belongs to another user`);
    this.notes.add(entryOf(member));
  }

  /** Call before a launcher of the `programs` gets a signal that it cannot handle. `point` is how far it has got. */
  noteEnd(launcher: Member, programs: readonly Program[], point: "Game" | "Pause" = "Game"): void {
    if (isShell(launcher) && endsAtTerm(launcher) && !isGone(launcher) && hasStepsAfter(point, launcher, programs))
      this.steps.warnOfSkippedSteps(launcher);
  }

  /** Ends a script before it takes the stop for a crash. That makes the stop a failed one. */
  skipRecovery(script: Member): void {
    this.options.onVerdict?.({ isRecoverySkipped: true });
    this.steps.warnOfSkippedSteps(script, "its crash recovery and later steps");
    this.ask(script, "SIGTERM");
  }

  /** Sends SIGTERM, and ends a pause. */
  terminate(member: Member): void {
    this.ask(member, "SIGTERM");
    this.resume(member);
  }

  /** Writes the stop command, once. It is not logged, because it may contain a password. */
  writeCommand(): void {
    if (this.notes.has("command")) return;
    this.steps.note("wrote the stop command");
    this.options.write?.(`${this.request.command?.join("\n")}\n`);
    this.notes.add("command");
  }

  pressEnter(): void {
    this.options.write?.("\n");
  }

  /**
   * A paused script cannot start its game again, and leaves it a zombie, whose exit code can be read.
   * Until the pause has taken effect, the script could still reap its game, or die of another signal.
   */
  async pause(member: Member, { isLogged } = { isLogged: true }): Promise<void> {
    if (!this.#paused.has(entryOf(member)) && !isGone(member)) {
      this.#paused.add(entryOf(member));
      this.notes.add(`paused ${entryOf(member)}`);
      if (isLogged) this.steps.send(member, "SIGSTOP");
      else sendSignal(member.pid, "SIGSTOP");
    }
    await this.until(() => isSuspended(member) || isGone(member), REACTION_MS);
  }

  resume(member: Member): void {
    this.#paused.delete(entryOf(member));
    if (!isGone(member)) sendSignal(member.pid, "SIGCONT");
  }

  /**
   * Wakes the suspended processes, except those that a predecessor has paused and that `stayPaused`. The games and their
   * children are woken each second, because a script that suspends an idle game can do so again.
   */
  wake(all: readonly Member[], games: readonly Member[], stayPaused: readonly Member[]): void {
    const isFirst = !this.notes.has("woken");
    // A later look could find the launchers that a wrapper has paused.
    for (const each of all.filter(isSuspended))
      if (this.notes.has(`paused ${entryOf(each)}`) ? !stayPaused.includes(each) : isFirst) this.resume(each);
    if (isFirst) this.notes.add("woken");
    const needed = all.filter((each) => [each, ...ancestorsOf(each, all)].some((one) => games.includes(one)));
    const wakeGames = (): void => {
      for (const each of needed) if (isSuspended(each) && !this.#paused.has(entryOf(each))) this.resume(each);
      this.#cancelWaking = this.options.clock.after(REACTION_MS, wakeGames);
    };
    this.#cancelWaking?.();
    wakeGames();
  }

  /** Reports and returns the exit code, which is known only while the game's parent is paused. */
  noteExit(game: Pick<Member, "pid" | "startTime">): number | undefined {
    const gameCode = this.noteFailure(game);
    if (gameCode !== undefined) this.options.onVerdict?.({ gameCode });
    return gameCode;
  }

  /** Like `noteExit`, for a parent that runs. The code is then seen only by chance, so only a failure is reported. */
  noteFailure(game: Pick<Member, "pid" | "startTime">): number | undefined {
    const stat = readStat(game.pid);
    const exitCode = stat?.startTime === game.startTime ? stat.exitCode : undefined;
    if (exitCode && failedStop({ exitCode }))
      this.options.onVerdict?.(isSignalCode(exitCode) ? { killedWith: exitCode } : { failedWith: exitCode });
    return exitCode;
  }

  end(): void {
    this.#cancelWaking?.();
    this.steps.end();
  }
}
