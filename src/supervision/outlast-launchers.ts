/** Lets launchers work after their game, in a stop without a target. `runner/outlast.go` takes the same steps. */
import { readStat } from "#runtime/proc-files.ts";
import { hasWork, programsOf, type SeenGame } from "./decide-guessed-stop.ts";
import { commandOf, has, idlesForever, isIdle, isInBackground, type Member, mayPrompt } from "./decide-roles.ts";
import { loopsAfterGame } from "./decide-script.ts";
import { childrenOf, descendantsOf, isGone, programOf, readMember, runsAgain } from "./process-tree.ts";
import { pollUntil, REACTION_MS } from "./stop-request.ts";
import type { Stopper } from "./stopper.ts";

/** How often to look for a new game. A game that a script starts again must be ended before it loads anything. */
const RESTART_POLL_MS = 10;
/** For how many checks a script must be idle. A script may just be between two steps. */
const IDLE_CHECKS = 2;

export interface Launchers {
  /** The processes that have had the signal. */
  readonly awaited: Set<Member>;
  /** The processes that get no signal, unless they start the game again. */
  readonly spared: Member[];
  /** The processes that get no signal for as long as they run further steps, or until `endsAt`. */
  readonly finishing: Member[];
  readonly endsAt?: number;
  /** From then on, a loop that cannot contain the game is ended at its next sleep too, because it may never end by itself. */
  readonly waitsUntil: number;
  readonly seen: SeenGame;
}

/** Resolves when they have exited, or when a game listens again. `all` has the processes at the start of the round. */
export async function outlastLaunchers(launchers: Launchers, all: readonly Member[], stop: Stopper): Promise<void> {
  const { spared, seen, waitsUntil, endsAt = Infinity } = launchers;
  const { clock } = stop.options;
  const awaited = [...launchers.awaited, ...spared].filter((each) => !isIdle(each));
  const finishing = [...new Set(launchers.finishing)];
  const unasked = [...spared, ...finishing];
  // The end of any other sleep could start a scheduled job.
  const sleeps = all.filter(({ name, parent }) => name === "sleep" && has(awaited, parent));
  const programs = programsOf(seen, all);
  const mortal = finishing.filter((each) => !each.ignores("SIGTERM"));
  const [loops = [], waits = []] = ["Restart", "Wait"].map((kind) =>
    mortal.filter((each) => loopsAfterGame(each, programs) === kind),
  );
  const isOverdue = (script: Member): boolean =>
    clock.monotonic() >= (waits.includes(script) ? Math.min(waitsUntil, endsAt) : endsAt);
  const endScripts = (): void => {
    for (const each of finishing) {
      stop.noteEnd(each, programs, isOverdue(each) ? "Game" : "Pause");
      stop.ask(each, "SIGTERM");
    }
    awaited.push(...finishing.splice(0).filter((each) => !each.ignores("SIGTERM")));
  };
  const mustEnd = (script: Member): boolean =>
    !isGone(script) &&
    (startsOver(script, seen) || ((loops.includes(script) || isOverdue(script)) && isAsleep(script, all)));
  const haveExited = (): boolean => [...awaited, ...finishing].every(isGone);
  for (let idleChecks = 0; !haveExited();) {
    const maxPauseMs = finishing.length > 0 ? RESTART_POLL_MS : undefined;
    if (await pollUntil(() => finishing.some(mustEnd) || haveExited(), clock, REACTION_MS, maxPauseMs)) {
      const running = finishing.filter((each) => !isGone(each));
      // A paused script starts nothing that the list would miss.
      for (const each of running) await stop.pause(each, { isLogged: false });
      const added = running.flatMap(({ pid }) => descendantsOf(pid)).filter((pid) => !has(all, pid));
      endScripts();
      for (const each of added.flatMap((pid) => readMember(pid) ?? [])) stop.ask(each, "SIGTERM");
      for (const each of running) stop.resume(each);
      continue;
    }
    const now = await stop.snapshot(all);
    // A loop has started the game again. The next round signals both.
    if (!unasked.every(isGone) && now.listeners.some(({ pid }) => !has(all, pid))) return;
    idleChecks = hasWork(finishing, now.all, seen) ? 0 : idleChecks + 1;
    if (idleChecks >= IDLE_CHECKS || clock.monotonic() >= endsAt) endScripts();
    if (now.all.some(mayPrompt)) stop.pressEnter();
    for (const each of [...sleeps, ...now.all.filter((one) => idlesForever(one, now.all))])
      stop.steps.send(each, "SIGTERM");
  }
}

/** Whether the script has replaced itself with itself, or has started a game again. */
function startsOver(script: Member, { games }: SeenGame): boolean {
  const isReplaced = (readStat(script.pid)?.stackAddress || script.stackAddress) !== script.stackAddress;
  if (isReplaced && commandOf(programOf(script.pid)) === commandOf(script)) return true;
  return [script.pid, ...descendantsOf(script.pid)].some((pid) => games.some((game) => runsAgain(pid, game)));
}

/** A loop that sleeps has run its steps, and is about to start the game again. */
const isAsleep = (loop: Member, all: readonly Member[]): boolean =>
  childrenOf(loop.pid)
    .flatMap((pid) => (programOf(pid).name === "sleep" && readMember(pid)) || [])
    .some((each) => !has(all, each.pid) || !isInBackground(each));
