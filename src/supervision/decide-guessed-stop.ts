/**
 * Plans the stop of a game that has no stop target, by guessing what its launchers do.
 * `runner/guess_plan.go` has the same rules, and `tests/game-table/` compares the two.
 */
import { STOP_SIGNALS, type StopSignal } from "#api/core/supervision.ts";
import {
  ancestorsOf,
  cannotRunTrap,
  canPause,
  commandOf,
  dependsOnLaunchers,
  entryOf,
  handles,
  handlesAnyStop,
  has,
  idlesForever,
  isBelowScript,
  isDumbInit,
  isIdle,
  isInBackground,
  isPassive,
  isRelay,
  isShell,
  killsOnlyLast,
  launchersOf,
  loggersOf,
  type Member,
  mainAmong,
  mayKillAny,
  onlyCleansUp,
  type Program,
  runsExitTrapEarly,
  type Snapshot,
  sendsNoSignal,
  signalsGroup,
  sleepsBeyond,
  startsGroup,
  uses,
  usesConsole,
} from "./decide-roles.ts";
import { canFinish, loopsAfterGame, recoversFrom } from "./decide-script.ts";

/** A longer sleep after the game only keeps a script alive. A shorter one is a pause between two steps. */
const MAX_PAUSE_MS = 10_000;

/** The games, at a time when they ran. Other processes are named by `entryOf`. */
export interface SeenGame {
  readonly games: readonly Pick<Member, "pid" | "startTime" | "name" | "args">[];
  readonly launchers: readonly string[];
  readonly loggers: readonly string[];
  /** When the game was last seen alive, in the unit of a start time. */
  readonly aliveAt: number;
  readonly isBelowScript?: boolean;
}

export function describeGames(
  games: readonly Member[],
  { all, first }: Pick<Snapshot, "all" | "first">,
  aliveAt: number,
): SeenGame {
  return {
    isBelowScript: isBelowScript(games, all, first),
    games: games.map(({ pid, startTime, name, args }) => ({ pid, startTime, name, args })),
    launchers: games.flatMap((each) => ancestorsOf(each, all)).map(entryOf),
    loggers: games.flatMap((each) => loggersOf(each, all)).map(entryOf),
    aliveAt,
  };
}

const among = (all: readonly Member[], entries: readonly string[]): Member[] =>
  all.filter((each) => entries.includes(entryOf(each)));

/** The games, and those of their launchers that still run. */
export const programsOf = ({ games, launchers }: SeenGame, all: readonly Member[]): Program[] => [
  ...games,
  ...among(all, launchers),
];

/** A loop that sleeps might never get to the trap. */
const canSpare = (shell: Member, child: Member, programs: readonly Program[]): boolean =>
  runsExitTrapEarly(shell, child) &&
  !(uses(shell, "while") && uses(shell, "sleep") && loopsAfterGame(shell, programs) !== "Nothing");

/** The scripts that would take the game's exit for a crash, although its code is only that of the stop signal. */
export const decideRecoveries = (
  scripts: readonly Member[],
  programs: readonly Program[],
  signal: NodeJS.Signals,
  exitCode: number | undefined,
): Member[] =>
  exitCode === 128 + STOP_SIGNALS[signal as StopSignal]
    ? scripts.filter((each) => recoversFrom(exitCode, each, programs))
    : [];

/** Each round stops the processes that are most likely to have something to save. */
export interface Round extends Snapshot {
  readonly games: readonly Member[];
  readonly signal: NodeJS.Signals;
  readonly isFirst: boolean;
  /** The games are known by their port, or have a signal handler, or are merely what is left. */
  readonly evidence: "Port" | "Handler" | "None";
}

export function decideRound(snapshot: Snapshot, signal: NodeJS.Signals, isFirst: boolean, seen?: SeenGame): Round {
  const { all, listeners } = snapshot;
  // A game may close its port when it is full, changes maps or saves.
  const known = listeners.length > 0 ? listeners : among(all, seen?.games.map(entryOf) ?? []);
  const likely = known.length > 0 ? known : all.filter(handlesAnyStop);
  const games = mainAmong(likely.length > 0 ? likely : all, all);
  return {
    ...snapshot,
    games,
    isFirst,
    signal: isFirst || games.some((each) => handles(each, signal)) ? signal : "SIGTERM",
    evidence: known.length > 0 ? "Port" : likely.length > 0 ? "Handler" : "None",
  };
}

/** The scripts to leave alone if the game has exited before the stop, so that an upload is not taken for it. */
export function decideLateScripts({ all, evidence, signal }: Round, seen: SeenGame): Member[] {
  const launchers = among(all, seen.launchers).filter((each) => !isRelay(each));
  const isLoading = all.some((each) => seen.games.some((game) => commandOf(game) === commandOf(each)));
  const programs = programsOf(seen, all);
  const needsNoSignal = (each: Member): boolean =>
    each.ignores(signal) ||
    (isPassive(each, signal) ? canFinish(each, programs) : all.some((child) => canSpare(each, child, programs)));
  return evidence !== "Port" && !isLoading && launchers.every(needsNoSignal) ? launchers : [];
}

/** A launcher that handles the signal, and may stop the game in its own way. */
export interface Trap {
  readonly action: "Entrust";
  readonly launcher: Member;
  /** The next process on the way to the game. */
  readonly child: Member;
  /** The scripts from the launcher down to the game, if that can be suspended to see what they do. Otherwise empty. */
  readonly probed: readonly Member[];
  /** No command of the launcher but the game can end by itself, and so let the trap run. */
  readonly waitsOnlyForGame: boolean;
  /** A command in the foreground seems to keep the shell from its trap. */
  readonly isHeldUp: boolean;
  /** The launcher is trusted for as long as it runs, or until one of the `loggers` exits. */
  readonly isTrusted: boolean;
  readonly loggers: readonly Member[];
  /** Whether it has signalled a game that outlives it. `IfSurvived` is for a program, which passes nothing on if it dies. */
  readonly hasAsked: "No" | "IfSurvived" | "Maybe" | "Probably";
  /** The launcher's exit makes dumb-init signal the game. */
  readonly endsInit: boolean;
}

/**
 * What a launcher without a trap gets:
 * - `Finish`: no signal for as long as it runs further steps.
 * - `FinishIfSaved`: the same if the game exits with 0, and otherwise SIGTERM after the game.
 * - `Spare`: no signal, so that its trap on EXIT runs after the game.
 * - `End`: the signal, before the game, so that a loop cannot start that again.
 */
export type Step = Trap | { readonly action: "Finish" | "FinishIfSaved" | "Spare" | "End"; readonly launcher: Member };

/** How the signal reaches one game. */
export interface Delivery {
  readonly game: Member;
  /** Outermost first. */
  readonly steps: readonly Step[];
  /** The script to pause while the game saves. */
  readonly parent: Member | undefined;
  /** The end of a launcher would harm the game, so none is ended. */
  readonly sparesLaunchers: boolean;
}

export function decideDelivery(game: Member, round: Round): Delivery {
  const { all, games, first, signal, isFirst, evidence } = round;
  const launchers = launchersOf(game, all, first, signal);
  const ancestors = ancestorsOf(game, all);
  const programs = [game, ...ancestors];
  const init = launchers.find(signalsGroup);
  const childOf = (launcher: Member): Member => launchers[launchers.indexOf(launcher) + 1] ?? game;
  const isKnown = isFirst && evidence === "Port";
  const isSpared = (each: Member): boolean =>
    isKnown && signal === "SIGTERM" && handles(game, signal) && canSpare(each, childOf(each), programs);
  const survivor = launchers.find(
    (each) => !isRelay(each) && !isSpared(each) && (each.catches(signal) || !isPassive(each, signal)),
  );
  const reliesOnInit =
    survivor && sendsNoSignal(survivor) && !usesConsole(survivor) && launchers.filter(startsGroup).length === 1;
  const path = init && reliesOnInit ? [init] : launchers.filter((each) => !isRelay(each));
  // The kernel hangs up on a process group that has a suspended member, and loses its last parent in another group.
  const isOneGroup = launchers.every((each) => !isRelay(each) && each.group === game.group);
  const isOnlyGame = isFirst && evidence !== "None" && games.length === 1 && !isShell(game);
  const parent = path.find(
    (each) =>
      (isKnown || isOnlyGame) &&
      game.group !== undefined &&
      each.pid === game.parent &&
      isShell(each) &&
      (isOneGroup || path.length === 1) &&
      canPause(each, games, all),
  );
  const withoutTrap = (each: Member): "Finish" | "FinishIfSaved" | "End" => {
    if (!ancestors.includes(each) || each.ignores(signal)) return "End";
    if (isKnown && loopsAfterGame(each, programs) !== "Restart") return "Finish";
    // With a paused parent, a loop cannot get ahead of the stop, and the exit code shows whether the game has saved.
    if (!isOnlyGame || parent === undefined) return "End";
    // A program that never listened may be a step before the game.
    if (canFinish(each, programs)) return isKnown ? "Finish" : "FinishIfSaved";
    // Any other code would start the body of `until ./game`.
    return uses(each, "until") && uses(each, "sleep") ? "FinishIfSaved" : "End";
  };
  const steps = path.map((launcher): Step => {
    if (isSpared(launcher)) return { action: "Spare", launcher };
    if (launcher !== init && isPassive(launcher, signal)) return { action: withoutTrap(launcher), launcher };
    const below =
      isKnown && isOneGroup && ancestors.includes(launcher) ? ancestors.slice(ancestors.indexOf(launcher)) : [];
    return describeTrap(
      { launcher, child: childOf(launcher), probed: below.every(isShell) ? below : [] },
      game,
      init,
      round,
    );
  });
  return { game, steps, parent, sparesLaunchers: isFirst && dependsOnLaunchers(game, all) };
}

/** `init` is one that signals the whole group. */
function describeTrap(
  { launcher, child, probed }: Pick<Trap, "launcher" | "child" | "probed">,
  game: Member,
  init: Member | undefined,
  { all, games }: Round,
): Trap {
  const isHeldUp = cannotRunTrap(launcher, child);
  const others = all.filter((each) => each.parent === launcher.pid && each !== child);
  const hasAsked = (): Trap["hasAsked"] => {
    if (!isShell(launcher)) return launcher === init ? "Maybe" : games.includes(launcher) ? "No" : "IfSurvived";
    if ((isHeldUp || onlyCleansUp(launcher)) && !mayKillAny(launcher)) return "No";
    return child === game && others.length === 0 && killsOnlyLast(launcher) && !sendsNoSignal(launcher)
      ? "Probably"
      : "Maybe";
  };
  return {
    action: "Entrust",
    launcher,
    child,
    probed,
    waitsOnlyForGame: others.every(
      (each) => (each.ignores("SIGINT") && !launcher.ignores("SIGINT")) || each.inputPipes.includes(game.output ?? ""),
    ),
    isHeldUp,
    // Below such an init, a script may be waiting for a game that it has not asked.
    isTrusted: !init || launcher === init,
    // After `game | tee &`, the script has the process ID of the logger, and so its trap stops only that.
    loggers: killsOnlyLast(launcher) ? loggersOf(child, all) : [],
    hasAsked: hasAsked(),
    endsInit: launcher.parent === init?.pid && launcher.group === game.group && isDumbInit(init),
  };
}

/** The tail or sleep that has started after the game, and keeps a shell from its trap. */
export function decideSleepers(shell: Member, game: Member, { all, signal }: Round): Member[] {
  const later = isShell(shell) && handles(shell, signal) ? all.slice(all.indexOf(game) + 1) : [];
  return later.filter((each) => each.parent === shell.pid && isIdle(each) && !isInBackground(each));
}

/** Whether scripts that were left to finish have work to do. Otherwise they are idle, or wait for a helper. */
export function hasWork(
  scripts: readonly Member[],
  now: readonly Member[],
  { launchers, loggers, aliveAt }: SeenGame,
): boolean {
  const isIdling = (each: Member): boolean => idlesForever(each, now) || sleepsBeyond(each, MAX_PAUSE_MS);
  const isStep = (each: Member): boolean => {
    // The script has replaced itself with its last command.
    if (has(scripts, each.pid)) return !isShell(each);
    if (launchers.includes(entryOf(each)))
      return !isRelay(each) && ancestorsOf(each, now).some(({ pid }) => has(scripts, pid));
    return has(scripts, each.parent) && (Number(each.startTime) >= aliveAt || loggers.includes(entryOf(each)));
  };
  return now.some((each) => isStep(each) && !isIdling(each));
}
