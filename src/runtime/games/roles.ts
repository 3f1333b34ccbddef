/** Tells a game from its launchers and helpers. `runner/roles.go` has the same rules. */
import { STOP_SIGNALS, type StopSignal } from "#api/core/supervision.ts";
import { isShell, type Member, readsOutput } from "./process-tree.ts";

const INIT = /^(?:tini.*|dumb-init.*|docker-init|catatonit)$/;
/** These kill or hang up on their command soon after a signal, or send it twice. */
const IMPATIENT = /^(?:su|runuser|sudo|timeout|script|screen|SCREEN|tmux.*)$/;

/** An init that rewrites signals must get them, and so counts as an ordinary program. */
const isInit = ({ name, args }: Member): boolean =>
  INIT.test(name) && !args.slice(0, 3).some((word) => /^(?:-r|--rewrite)/.test(word));

export const signalsGroup = (member: Member): boolean =>
  isInit(member) &&
  (member.name.startsWith("dumb-init")
    ? !["-c", "--single-child"].includes(member.args[0] ?? "")
    : member.args.slice(0, 3).some((word) => /^-[a-z]*g/.test(word)));

/** It only runs a command, and exits when that does. */
export const isRelay = (member: Member): boolean => isInit(member) || IMPATIENT.test(member.name);

/** Scripts use these to stay alive. */
export const isIdle = ({ name }: Member): boolean => name === "tail" || name === "sleep";

/** `tail --pid` waits for another process. */
export const idlesForever = (member: Member): boolean =>
  isIdle(member) &&
  !member.args.some((word) => word.startsWith("--pid")) &&
  member.args.some((word) => /^(?:-\w*[fF]|--follow|inf)/.test(word));

/** A script starts its background commands with these signals ignored. A program can undo that. */
export const isInBackground = (member: Member): boolean => member.ignores("SIGINT") || member.ignores("SIGQUIT");

/** Words that can precede a command. */
const KEYWORDS = ["if", "then", "else", "elif", "while", "until", "do", "!", "builtin", "command", "time", "trap"];

/** Whether the shell's own script has the command. */
const uses = ({ script = "" }: Member, command: string): boolean =>
  script.split(/[\n;&|(){}'"`]/).some((part) => {
    const words = part.trim().split(/\s+/);
    const end = words.findIndex((word) => !KEYWORDS.includes(word));
    return words.slice(0, end < 0 ? undefined : end + 1).includes(command);
  });

/** A shell runs its trap only in `wait`, or between two commands. A trap from another file may come with its own `wait`. */
export const cannotRunTrap = (shell: Member, child: Member): boolean =>
  child.parent === shell.pid && !isInBackground(child) && uses(shell, "trap") && !uses(shell, "wait");

/** Below an init that signals the whole group, a script that sends no signal itself relies on that. */
export const sendsNoSignal = (member: Member): boolean => member.script?.includes("kill") === false;

/** Whether a script can signal a game without having its process ID. */
export const mayKillAny = ({ script = "" }: Member): boolean =>
  /kill 0|pkill|killall|pidof|pgrep|jobs|-\$\$/.test(script);

/** A shell catches SIGINT even without a trap. */
export const handles = (member: Member, signal: NodeJS.Signals): boolean =>
  member.catches(signal) &&
  (signal !== "SIGINT" || !isShell(member) || member.catches("SIGTERM") || uses(member, "trap"));

/** It cannot pass the signal on. */
export const isPassive = (member: Member, signal: NodeJS.Signals): boolean =>
  isIdle(member) ||
  member.ignores(signal) ||
  (!handles(member, signal) && (isShell(member) || !member.mayAwait(signal)));

export const handlesAnyStop = (member: Member): boolean =>
  !isRelay(member) && (Object.keys(STOP_SIGNALS) as StopSignal[]).some((signal) => handles(member, signal));

/** Outermost first. */
export function ancestorsOf(member: Member, all: readonly Member[]): Member[] {
  const parent = all.find(({ pid }) => pid === member.parent);
  return parent ? [...ancestorsOf(parent, all), parent] : [];
}

/** When its launcher ends, the game would get a signal: from dumb-init, or because its terminal or its output closes. */
export const dependsOnLaunchers = (game: Member, all: readonly Member[]): boolean =>
  all.some(({ pid, name }) => pid === game.terminalOwner || name.startsWith("dumb-init")) ||
  ancestorsOf(game, all).some((each) => readsOutput(each, game));

const newestChild = (member: Member, all: readonly Member[]): Member | undefined =>
  all.filter(({ parent }) => parent === member.pid).at(-1);

/** Leaves out the scripts that have started another candidate, and then whatever a candidate has started. */
export function mainAmong(candidates: readonly Member[], all: readonly Member[]): Member[] {
  const above = new Set(candidates.flatMap((each) => ancestorsOf(each, all)));
  const programs = candidates.filter((each) => !(above.has(each) && (isShell(each) || isRelay(each))));
  return programs.filter((each) => !ancestorsOf(each, all).some((other) => programs.includes(other)));
}

/** Outermost first. A daemon has lost its parent, and counts as a child of the script that the container runs. */
export function launchersOf(
  game: Member,
  all: readonly Member[],
  first: number | undefined,
  signal: NodeJS.Signals,
): Member[] {
  const ancestors = ancestorsOf(game, all);
  if ((ancestors[0] ?? game).pid === first) return ancestors;
  const adopters: Member[] = [];
  for (let each = all.find(({ pid }) => pid === first); each; each = newestChild(each, all)) {
    adopters.push(each);
    if (!isRelay(each) && !isPassive(each, signal)) break;
  }
  return [...adopters, ...ancestors];
}
