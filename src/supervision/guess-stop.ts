/** Stops a game that has no stop target, as `decide-guessed-stop.ts` plans it. `runner/guess_stop.go` takes the same steps. */
import { ticksSinceBoot } from "#runtime/proc-files.ts";
import { exitCodeOf } from "#runtime/processes.ts";
import {
  type Delivery,
  decideDelivery,
  decideLateScripts,
  decideRecoveries,
  decideRound,
  decideSleepers,
  describeGames,
  programsOf,
  type Round,
  type Step,
  type Trap,
} from "./decide-guessed-stop.ts";
import {
  entryOf,
  handles,
  has,
  isIdle,
  isRelay,
  isShell,
  type Member,
  type Program,
  scriptAboveConsole,
  withoutWineserver,
} from "./decide-roles.ts";
import { holdOutput } from "./hold-output.ts";
import { type Launchers, outlastLaunchers } from "./outlast-launchers.ts";
import { probe } from "./probe.ts";
import { childrenOf, isGone, listenersAmong, type ProcessTree } from "./process-tree.ts";
import { ASSUMED_GRACE_MS, REACTION_MS } from "./stop-request.ts";
import type { Stopper } from "./stopper.ts";

/**
 * The time for scripts that outlive both the game and a command that the stop has neither ended nor left to finish. A
 * container runtime gives them no time.
 */
const LEFTOVER_MS = 3000;
/** What is left of the grace period for a game that its trap has probably signalled, in case it has not. */
const LAST_CHANCE_MS = 5000;

/** When a game that may have had the signal gets it anyway. */
type Deadlines = Readonly<Record<"Maybe" | "Probably", number>>;

const diedOf = (tree: ProcessTree, signal: NodeJS.Signals): boolean => tree.exitCode() === exitCodeOf(null, signal);

/** Resolves once the last process has exited. */
export async function guessStop(stop: Stopper): Promise<void> {
  const { signal = "SIGTERM", graceMs = ASSUMED_GRACE_MS, isQuiet } = stop.request;
  const { tree, clock } = stop.options;
  const seen = isQuiet ? undefined : stop.options.seen;
  const killAll = (members: readonly Member[]): void => {
    for (const each of members) stop.steps.send(each, "SIGKILL");
  };
  const began = clock.monotonic();
  const deadlines = { Maybe: began + graceMs / 2, Probably: began + Math.max(graceMs / 2, graceMs - LAST_CHANCE_MS) };
  let all: readonly Member[] = [];
  let isGameOver = false;
  let wasCommandLeft = false;
  for (let isFirst = true; ; isFirst = false) {
    const round = decideRound(await stop.snapshot(all), signal, isFirst, seen);
    ({ all } = round);
    if (all.length === 0) return;
    // With a single process, there is no choice to explain.
    if (isFirst && all.length > 1) stop.steps.begin(all);
    // A predecessor has paused the parent of this game.
    const isResumed = isFirst && seen?.launchers.some((one) => stop.notes.has(`paused ${one}`));
    const [exitCode] = isResumed && seen ? seen.games.map((each) => stop.noteExit(each)) : [];
    const scripts = isFirst && seen && !stop.request.command?.length ? decideLateScripts(round, seen) : [];
    if (seen && scripts.length > 0) {
      for (const each of decideRecoveries(scripts, programsOf(seen, all), signal, exitCode)) stop.skipRecovery(each);
      stop.wake(all, [], []);
      const launchers = {
        awaited: new Set<Member>(),
        spared: [],
        finishing: scripts,
        seen,
        waitsUntil: deadlines.Maybe,
      };
      await outlastLaunchers(launchers, all, stop);
      [isGameOver, wasCommandLeft] = [true, has(scripts, round.first)];
      continue;
    }
    const isLeftover = isGameOver && round.first === undefined && !wasCommandLeft && !diedOf(tree, "SIGTERM");
    const leftovers = all.filter((each) => isShell(each) || isIdle(each));
    const cancelKill = isLeftover ? clock.after(LEFTOVER_MS, () => killAll(leftovers)) : undefined;
    // The game may have exited by itself, just as the stop began.
    isGameOver ||= isFirst && round.evidence === "None" && round.first === undefined;
    if (isGameOver) killAll(round.games.filter((each) => each.ignores(round.signal)));
    const { finishing } = await new RoundRun(round, deadlines, stop).run();
    wasCommandLeft ||= has(finishing, round.first);
    cancelKill?.();
    isGameOver ||= round.evidence !== "None";
    await stop.exitSoon(all.filter((each) => !isIdle(each)));
  }
}

async function noteInterruption({ options: { onVerdict, hasMatchEnded } }: Stopper): Promise<void> {
  onVerdict?.({ isInterrupted: true });
  if (await hasMatchEnded?.()) onVerdict?.({ hadMatchEnded: true });
}

class RoundRun {
  readonly #round: Round;
  readonly #deadlines: Deadlines;
  readonly #stop: Stopper;
  readonly #launchers: Launchers;

  constructor(round: Round, deadlines: Deadlines, stop: Stopper) {
    this.#round = round;
    this.#deadlines = deadlines;
    this.#stop = stop;
    const seen = describeGames(round.games, round, ticksSinceBoot());
    // A program that never listened may have been a step before the game.
    const endsAt = round.evidence === "Port" ? Infinity : deadlines.Maybe;
    this.#launchers = { awaited: new Set(), spared: [], finishing: [], seen, endsAt, waitsUntil: deadlines.Maybe };
  }

  async run(): Promise<Launchers> {
    const [{ all, games, isFirst, evidence }, stop] = [this.#round, this.#stop];
    if (isFirst && evidence === "Port") stop.options.onSeen?.(this.#launchers.seen);
    stop.steps.follow(games);
    if (isFirst && stop.request.command?.length) await this.#byCommand();
    else {
      const deliveries = games.map((each) => decideDelivery(each, this.#round));
      stop.wake(
        all,
        games,
        deliveries.flatMap(({ parent }) => parent ?? []),
      );
      await Promise.all(deliveries.map((each) => this.#deliver(each)));
    }
    await outlastLaunchers(this.#launchers, all, stop);
    return this.#launchers;
  }

  async #byCommand(): Promise<void> {
    const [{ all, games, first, evidence }, stop] = [this.#round, this.#stop];
    const paused = evidence === "Port" ? games.flatMap((each) => scriptAboveConsole(each, all) ?? []) : [];
    const command = all.filter(({ pid }) => pid === first);
    this.#launchers.spared.push(...command);
    stop.wake(all, games, paused);
    for (const each of paused) await stop.pause(each);
    stop.writeCommand();
    // A console such as OpenTTD's leaves the other lines in its buffer until more input comes.
    while (!(await stop.until(() => games.every(isGone) || command.every(isGone), REACTION_MS)))
      if (Number(stop.request.command?.length) > 1) stop.pressEnter();
    // A script may have passed the command on without waiting.
    if (command.some((each) => isShell(each) || isRelay(each))) await this.#until("Maybe", () => games.some(isGone));
    for (const each of games) if (has(paused, each.parent)) stop.noteExit(each);
    for (const each of paused) stop.resume(each);
  }

  /** Goes from the outermost launcher to the game, and ends at the first process that acts on the signal. */
  async #deliver({ game, steps, parent, sparesLaunchers }: Delivery): Promise<void> {
    const [{ all, signal, isFirst, evidence }, stop] = [this.#round, this.#stop];
    if (evidence === "Port") holdOutput(game, all, stop.options.clock, stop.options.log);
    const isInterrupted = steps[0]?.action.startsWith("Finish") && !sparesLaunchers;
    const asking = isInterrupted ? noteInterruption(stop) : undefined;
    const [traps, deferred]: [Member[], Member[]] = [[], []];
    const left: Step[] = [];
    for (const step of steps) {
      const { action, launcher } = step;
      if (step.action === "Entrust") {
        traps.push(launcher);
        await this.#entrust(step, game);
      } else if (action !== "End") left.push(step);
      // The launcher's exit would start the trap before the game has saved.
      else if (!sparesLaunchers && !traps.every(isGone)) deferred.push(launcher);
      else if (!sparesLaunchers) {
        if (launcher === parent) await stop.pause(parent);
        this.#end(launcher, launcher.catches("SIGTERM") ? signal : "SIGTERM");
      }
      if (isGone(game)) break;
      if (isFirst && isShell(launcher)) stop.options.onBypass?.();
    }
    if (isFirst && traps.some(isShell) && handles(game, signal) && !isGone(game)) stop.steps.warnOfBothSignalled();
    await this.#signalGame(game, parent, left, deferred);
    await asking;
  }

  /** The launchers of the steps that are `left` may go on after the game's exit. The `deferred` ones get their signal then. */
  async #signalGame(game: Member, parent: Member | undefined, left: Step[], deferred: Member[]): Promise<void> {
    const [{ signal }, stop] = [this.#round, this.#stop];
    const isPaused = parent !== undefined && !isGone(game);
    if (isPaused) await stop.pause(parent);
    this.#ask(game, signal);
    if (!(await stop.exitSoon([game]))) this.#endSleepers(game, game);
    await stop.until(() => isGone(game));
    const exitCode = isPaused ? stop.noteExit(game) : parent && stop.noteFailure(game);
    for (const { action, launcher } of left)
      if (action === "FinishIfSaved" && exitCode !== 0) deferred.push(launcher);
      else this.#launchers[action === "Spare" ? "spared" : "finishing"].push(launcher);
    const scripts = left.map(({ launcher }) => launcher).filter((each) => !deferred.includes(each));
    for (const each of decideRecoveries(scripts, this.#programs, signal, exitCode)) stop.skipRecovery(each);
    for (const each of deferred) this.#end(each, "SIGTERM");
    if (parent) stop.resume(parent);
  }

  /** Lets a launcher stop the game in its own way. Resolves when the game has exited, or needs the signal after all. */
  async #entrust(trap: Trap, game: Member): Promise<void> {
    const [{ launcher, child }, { signal }, stop] = [trap, this.#round, this.#stop];
    // A predecessor has got further.
    const [wasAsked, hasGameHadIt] = [stop.hasAsked(launcher), stop.hasAsked(game)];
    const reaction = await probe(
      game,
      wasAsked || hasGameHadIt ? [] : trap.probed,
      this.#round.all,
      () => (signal === "SIGTERM" ? this.#end(launcher, signal) : this.#ask(launcher, signal)),
      stop,
    );
    if (reaction === "AskedGame") stop.notes.add(entryOf(game));
    if (hasGameHadIt || (reaction === "Blocked" && trap.waitsOnlyForGame)) return;
    if (reaction === "AskedGame") return void (await stop.until(() => isGone(game)));
    const isOver = (): boolean => isGone(launcher) || isGone(game);
    if (
      !(await stop.until(isOver, REACTION_MS)) &&
      !this.#endSleepers(launcher, child) &&
      (await this.#staysHeldUp(trap, game))
    )
      return;
    if (trap.isTrusted) await stop.until(() => isOver() || trap.loggers.some(isGone));
    const hasAsked = (await this.#mayHaveAsked(trap, game)) || (trap.endsInit && isGone(launcher));
    const doubt = trap.hasAsked === "Probably" && isGone(launcher) ? "Probably" : "Maybe";
    // Nothing shows whether the game has had a signal. If it is saving, a second one could end that.
    if (hasAsked && !(await this.#until(doubt, () => isGone(game))))
      stop.options.log(
        `${launcher.name} has not stopped ${game.name}, which gets ${signal} now: make it pass the signal on, and wait`,
      );
  }

  async #staysHeldUp({ launcher, isHeldUp }: Trap, game: Member): Promise<boolean> {
    const [{ all }, { port }] = [this.#round, this.#stop.request];
    const isOver = (): boolean => isGone(launcher) || isGone(game);
    while (isHeldUp && !isOver() && childrenOf(launcher.pid).every((pid) => has(all, pid))) {
      // What does not listen may be the script's work after its game, such as an upload.
      if (!port || withoutWineserver(await listenersAmong(all, port), all).includes(game)) return true;
      await this.#stop.until(isOver, REACTION_MS);
    }
    return false;
  }

  async #mayHaveAsked({ hasAsked }: Trap, game: Member): Promise<boolean> {
    if (hasAsked !== "IfSurvived") return hasAsked !== "No";
    const { tree } = this.#stop.options;
    await this.#stop.until(() => isGone(game) || tree.exitCode() !== undefined, REACTION_MS);
    return !diedOf(tree, this.#round.signal) && !diedOf(tree, "SIGTERM");
  }

  /** Returns whether there was one. */
  #endSleepers(shell: Member, game: Member): boolean {
    const sleepers = decideSleepers(shell, game, this.#round);
    for (const each of sleepers) this.#ask(each, "SIGTERM");
    return sleepers.length > 0;
  }

  #until(deadline: keyof Deadlines, isDone: () => boolean): Promise<boolean> {
    return this.#stop.until(isDone, this.#deadlines[deadline] - this.#stop.options.clock.monotonic());
  }

  get #programs(): Program[] {
    return programsOf(this.#launchers.seen, this.#round.all);
  }

  #end(launcher: Member, signal: NodeJS.Signals): void {
    if (this.#round.isFirst) this.#stop.noteEnd(launcher, this.#programs);
    this.#ask(launcher, signal);
  }

  #ask(member: Member, signal: NodeJS.Signals): void {
    this.#launchers.awaited.add(member);
    this.#stop.ask(member, signal);
  }
}
