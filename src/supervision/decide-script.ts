/**
 * Says what a start script does around its game's command. `runner/script.go` has the same rules.
 * `programs` are the game and its launchers, one of which the script has started.
 */

import { type Command, commandsOf, isExpanded, KEYWORDS, starts } from "./decide-commands.ts";
import { commandOf, type Member, type Program, uses } from "./decide-roles.ts";

const TESTS = ["[", "[[", "test"];
/** The commands that neither save nor restore anything. */
const NO_STEPS = new Set([
  ...[...KEYWORDS, ...TESTS, "", ":", "(", ")", "break", "cd", "continue", "echo", "esac", "exit", "export", "false"],
  ...["kill", "printf", "read", "return", "set", "sleep", "tail", "trap", "true", "wait"],
]);

const isStep = ({ name }: Command): boolean => !NO_STEPS.has(name);

/** The script of `sh -c` has all of the shell's arguments, but only one of them holds commands. */
function textOf({ script = "", args }: Member): string {
  // In `sh -ec './game; ./upload' start`, the commands are the first word after the flags.
  const flag = script.startsWith(`${args[0]}\n`) ? args.findIndex((word) => /^-[a-z]*c/.test(word)) : -1;
  return flag < 0 ? script : (args.slice(flag).find((word) => !word.startsWith("-")) ?? "");
}

/** `game` is the position of the last command that starts one of the programs, or -1. */
function read(shell: Member, programs: readonly Program[]) {
  const commands = commandsOf(textOf(shell));
  // A subshell has the command line of its script.
  const others = programs.filter((each) => commandOf(each) !== commandOf(shell));
  const startsGame = (command: Command): boolean => others.some((each) => starts(command, each));
  return { commands, startsGame, game: commands.findLastIndex(startsGame) };
}

/** A loop over options or lines does not start the game again. */
function hasLoop(shell: Member): boolean {
  // `while getopts v flag; do` and `while IFS= read -r line; do` do not count.
  const script = shell.script?.replace(/while (?:IFS=\S* )?(?:getopts|read) /g, "");
  return ["while", "until"].some((each) => uses({ ...shell, script }, each));
}

/** The commands of the loop that begins at `start`, after its first keyword. */
function loopAt(commands: readonly Command[], start: number): Command[] {
  let end = start + 1;
  // In `while :; do for map in a b; do :; done; ./game; done`, only the second `done` ends the loop.
  for (let depth = 0; end < commands.length; end++) {
    depth += Number(commands[end]?.name === "do");
    if (commands[end]?.name === "done" && --depth === 0) break;
  }
  return commands.slice(start + 1, end);
}

// `while sleep 1; do :; done` never ends, but `while :; do ./upload && break; done` can.
const isEndless = (loop: readonly Command[]): boolean =>
  [":", "true", "false", "sleep"].includes(loop[0]?.name ?? "") &&
  !loop.some(({ name }) => ["break", "exit", "return"].includes(name));

/**
 * What the script's `while` and `until` loops can do after the game:
 * - `Nothing`: there are none, or they come before it.
 * - `Wait`: they cannot contain the game, and can end by themselves, like the retry of an upload.
 * - `Restart`: they may start the game again, or never end. So may a script that cannot be read.
 */
export function loopsAfterGame(shell: Member, programs: readonly Program[]): "Nothing" | "Wait" | "Restart" {
  // `./game; ./upload`
  if (shell.script !== undefined && !hasLoop(shell)) return "Nothing";
  const { commands, startsGame, game } = read(shell, programs);
  // `until test -x game; do sleep 1; done; $COMMAND`, where no command is known to be the game's.
  if (game < 0) return "Restart";
  let depth = 0;
  const isInBraces = commands.map(({ name }) => {
    depth += Number(name === "{") - Number(name === "}");
    return depth > 0;
  });
  // `function run { ./game; }` and `run() { ./game; }` both define `run`.
  const functions = commands.flatMap(({ name, args, next }) => (name === "function" ? args : next === "(" ? name : []));
  // `./game`, `$SERVER`, or `run` after `run() { ./game; }`
  const mayStartGame = (each: Command): boolean =>
    startsGame(each) || isExpanded(each.name) || (isInBraces[game] === true && functions.includes(each.name));
  let result: "Nothing" | "Wait" = "Nothing";
  for (const [at, { name }] of commands.entries()) {
    const loop = name === "while" || name === "until" ? loopAt(commands, at) : [];
    // `while getopts v flag; do :; done`
    if (loop.length === 0 || ["getopts", "read"].includes(loop[0]?.name ?? "")) continue;
    // `main() { until ./check; do sleep 1; done; ./game; }` counts as later, because a function can be called at any time.
    // `until test -x game; do sleep 1; done; ./game` does not.
    const isLater = at > game || isInBraces[at] || isInBraces[game];
    // `until ./game; do sleep 1; done`, or `./game; while true; do sleep 5; done`
    if (loop.some(mayStartGame) || (isLater && isEndless(loop))) return "Restart";
    // `./game; until ./upload; do sleep 1; done`
    if (isLater) result = "Wait";
  }
  return result;
}

/** Whether a script can go on after its game without starting it again. A loop can be ended when it sleeps. */
export const canFinish = (shell: Member, programs: readonly Program[]): boolean =>
  // `while :; do ./game; ./upload; sleep 3; done` can be ended at its sleep, but `while :; do ./game; done` cannot.
  loopsAfterGame(shell, programs) !== "Restart" || (uses(shell, "while") && uses(shell, "sleep"));

/** The position of the commands that run only if the command at `game` fails, or -1. */
function failureBranch(commands: readonly Command[], game: number, hasPipefail: boolean): number {
  let last = game;
  // The failure passes through `./game && ./upload`, and with pipefail through `./game | tee log`.
  while (commands[last]?.next === "&&" || (hasPipefail && commands[last]?.next === "|")) last++;
  const isNegated = commands[game - 1]?.name === "!";
  // `if ! ./game; then ./restore; fi`
  if (isNegated) return commands[last + 1]?.name === "then" ? last + 1 : -1;
  // `./game || ./restore`
  if (commands[last]?.next === "||") return last + 1;
  // `./game; if [ $? -ne 0 ]; then ./restore; fi`, or `./game; [ $? != 0 ] && ./restore`.
  // After `./game &`, the code is not the game's.
  const at = commands[last + 1]?.name === "if" ? last + 2 : last + 1;
  const { name = "", args = [], next } = commands[at] ?? {};
  const testsCode = TESTS.includes(name) && /^\$\? (?:-ne|-gt|!=) 0\b/.test(args.join(" "));
  return testsCode && commands[last]?.next !== "&" && (next === "&&" || at === last + 2) ? at + 1 : -1;
}

/** Whether the game's exit code would start a step that is meant for a crash. A script that names the code is trusted. */
export function recoversFrom(exitCode: number, shell: Member, programs: readonly Program[]): boolean {
  const { commands, game } = read(shell, programs);
  const start = game < 0 ? -1 : failureBranch(commands, game, shell.script?.includes("pipefail") === true);
  // `./game || { [ $? = 143 ] || ./restore; }` names the code.
  if (start < 0 || commands.some(({ name, args }) => [name, ...args].includes(`${exitCode}`))) return false;
  // `./game || ./restore` recovers, but `./game || true` does not.
  // `./game || { echo Crashed; ./restore; }` recovers, but `./game || { echo Crashed; exit 1; }` does not.
  const isBlock = ["{", "(", "then"].includes(commands[start]?.name ?? "");
  const branch = commands.slice(start, isBlock ? undefined : start + 1);
  const first = branch.find((each) => isStep(each) || ["}", ")", "fi", "else", "elif", "exit"].includes(each.name));
  return first !== undefined && isStep(first);
}

/** Whether a step follows the game's command, or the first pause or end of a loop after that. */
export function hasStepsAfter(point: "Game" | "Pause", shell: Member, programs: readonly Program[]): boolean {
  const { commands, game } = read(shell, programs);
  // In `nice $COMMAND; ./upload`, the first step stands for the game.
  let last = game < 0 ? commands.findIndex(isStep) : game;
  // In `./game | tee log`, the logger is no step after the game.
  while (commands[last]?.next === "|") last++;
  // In `while :; do ./game; sleep 3; ./upload; done`, the upload follows the pause.
  if (point === "Pause")
    last = commands.findIndex(({ name }, at) => at > last && ["sleep", "wait", "done"].includes(name));
  return shell.script === undefined || (last >= 0 && commands.slice(last + 1).some(isStep));
}
