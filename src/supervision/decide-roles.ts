/** Tells a game from its launchers and helpers, in a snapshot of the processes. `runner/roles.go` has the same rules. */
import { STOP_SIGNALS, type StopSignal } from "#api/core/supervision.ts";

/** One process, as it was when it was read. Without /proc, its files and variables are unknown. */
export interface Member {
  readonly pid: number;
  readonly startTime: string;
  readonly parent: number;
  readonly group?: number;
  /** The target of each descriptor. */
  readonly files: Readonly<Record<string, string>>;
  /** The targets of its standard input and output. */
  readonly input?: string | undefined;
  readonly output?: string | undefined;
  /** The pipes, named or not, that it has open for reading. */
  readonly inputPipes: readonly string[];
  /** The leader of its session, if that has a terminal. */
  readonly terminalOwner?: number | undefined;
  /** The name of the program, or of a script's interpreter. */
  readonly name: string;
  readonly args: readonly string[];
  /** Changes with each `exec`. */
  readonly stackAddress?: number;
  /** Entries such as `NAME=value`. */
  readonly variables: readonly string[];
  /** For a shell, its commands without comments. Undefined if they cannot be read. */
  readonly script?: string | undefined;
  catches(signal: NodeJS.Signals): boolean;
  ignores(signal: NodeJS.Signals): boolean;
  mayAwait(signal: NodeJS.Signals): boolean;
}

export type Program = Pick<Member, "name" | "args">;

/** The processes of a run at one moment. */
export interface Snapshot {
  /** Oldest first. */
  readonly all: readonly Member[];
  /** The processes that listen on the game's port. */
  readonly listeners: readonly Member[];
  /** The command's process, while it runs. */
  readonly first: number | undefined;
}

export const has = (members: readonly { pid: number }[], pid: number | undefined): boolean =>
  members.some((each) => each.pid === pid);

/** Tells a process from a later one with the same ID. */
export const entryOf = ({ pid, startTime }: Pick<Member, "pid" | "startTime">): string => `${pid}/${startTime}`;

export const commandOf = ({ name, args }: Program): string => [name, ...args].join(" ");

export const isShell = ({ name }: Pick<Member, "name">): boolean => /^-?(?:a|ba|da|k|z)?sh$/.test(name);

export const isWineserver = (name: string): boolean => name.startsWith("wineserver");

/** Leaves out Wine's own. */
export const isWindowsProgram = (name: string): boolean => /^(?!c:\\windows\\).*\.exe$/i.test(name);

const hasVariable = ({ variables }: Member, start: string): boolean => variables.some((each) => each.startsWith(start));

/** Whether the process has the pipe, and not as its output. */
export const reads = ({ files }: Member, link: string | undefined): boolean =>
  link?.startsWith("pipe:") === true && files[1] !== link && files[2] !== link && Object.values(files).includes(link);

const INIT = /^(?:tini.*|dumb-init.*|docker-init|catatonit)$/;
/** These launchers kill or hang up on their command soon after a signal, or send it twice. */
const IMPATIENT = /^(?:su|runuser|sudo|timeout|script|screen|SCREEN|tmux.*)$/;

/** Leaves out the arguments of the init's command. */
function hasInitFlag({ args }: Program, flag: RegExp): boolean {
  const end = args.findIndex(
    (word, at) => word === "--" || !(word.startsWith("-") || /^-[pe]$/.test(args[at - 1] ?? "")),
  );
  return args.slice(0, end).some((word) => flag.test(word));
}

/** An init that rewrites signals must get them, and so counts as an ordinary program. */
export const isInit = (member: Program): boolean =>
  INIT.test(member.name) && !hasInitFlag(member, /^(?:-\w*r|--rewrite)/);

/** dumb-init also sends a signal when its command exits. */
export const isDumbInit = ({ name }: Member): boolean => name.startsWith("dumb-init");

export const signalsGroup = (member: Member): boolean =>
  isInit(member) &&
  (isDumbInit(member)
    ? !hasInitFlag(member, /^(?:-\w*c|--single-child)/) && !hasVariable(member, "DUMB_INIT_SETSID=0")
    : hasInitFlag(member, /^-\w*g/) || hasVariable(member, "TINI_KILL_PROCESS_GROUP="));

/** These relays take their command out of the process group. */
export const startsGroup = (member: Program): boolean => isInit(member) || IMPATIENT.test(member.name);

/** Node.js' launchers signal only the shell that they have started, and fail if that dies. */
const isNodeLauncher = ({ name, args: [file = ""] }: Program): boolean =>
  name === "node" && /(?:^|\/)(?:yarn|pnpm|nodemon)(?:\.[^/]*)?$/.test(file);

/** A relay only runs a command, like Wine's start.exe. npm passes a signal only to the shell that it has started. */
export const isRelay = (member: Program): boolean =>
  startsGroup(member) || member.name.startsWith("npm ") || member.name === "start.exe" || isNodeLauncher(member);

/** Scripts use these to stay alive. */
export const isIdle = ({ name }: Member): boolean => name === "tail" || name === "sleep";

const hasInput = ({ input }: Member): boolean => input !== undefined && input !== "/dev/null";

export function idlesForever(member: Member, all: readonly Member[]): boolean {
  if (!isIdle(member)) return false;
  const pid = /--pid[= ](\d+)/.exec(member.args.join(" "))?.[1];
  if (!pid) return member.args.some((word) => /^(?:-\w*[fF]|--follow|inf)/.test(word));
  // Without a file, tail reads its input, and never looks at the process.
  const hasFile = member.args.some((word) => word !== pid && /^[^-]/.test(word));
  return !hasFile && hasInput(member) && !has(all, Number(pid));
}

export const sleepsBeyond = ({ name, args: [time = ""] }: Member, ms: number): boolean =>
  name === "sleep" && (/[mhd]$/.test(time) || 1000 * Number.parseFloat(time) > ms);

/** A script starts its background commands with these signals ignored. A program can undo that. */
export const isInBackground = (member: Member): boolean => member.ignores("SIGINT") || member.ignores("SIGQUIT");

/** Words that can precede a command. */
const KEYWORDS = ["if", "then", "else", "elif", "while", "until", "do", "!", "builtin", "command", "time", "trap"];

/** Whether the shell's own script has the command. */
export const uses = ({ script = "" }: Member, command: string): boolean =>
  script.split(/[\n;&|(){}'"`]/).some((part) => {
    const words = part.trim().split(/\s+/);
    const end = words.findIndex((word) => !KEYWORDS.includes(word));
    return words.slice(0, end < 0 ? undefined : end + 1).includes(command);
  });

/** A shell runs its trap only in `wait`, or between two commands. A trap from another file may come with its own `wait`. */
export function cannotRunTrap(shell: Member, child: Member): boolean {
  if (child.parent !== shell.pid || !uses(shell, "trap")) return false;
  const without = shell.script?.replace(/&&|>&|&>|<</g, "") ?? "";
  // A script that is itself in the background passes that on to every command.
  if (isInBackground(child)) return !without.includes("&") && !uses(shell, "coproc") && !loadsCode(shell);
  // A background command reads /dev/null, unless the script redirects its input or uses job control.
  const keepsInput =
    hasInput(child) && child.input === shell.input && child.group === shell.group && !without.includes("<");
  const polls = without.includes("&") && without.includes("while kill -0", without.lastIndexOf("&"));
  return !(uses(shell, "wait") || polls) || (keepsInput && !loadsCode(shell));
}

/** True for a script that uses the game's console. Its trap may ask the game to save, and so needs it alive. */
export const usesConsole = ({ script = "" }: Member): boolean =>
  /rcon |rcon-cli|telnet | nc |send-keys| stuff /.test(script.replace(/ (?:--?|\+)rcon|nc -v?z/g, ""));

const loadsCode = (shell: Member): boolean => uses(shell, ".") || uses(shell, "source");

/** False if the script nowhere names the signal. A number counts only in a line that can end a trap command. */
const mayTrap = (shell: Member, name: string, number: string): boolean =>
  loadsCode(shell) ||
  (shell.script ?? "")
    .toUpperCase()
    .split("\n")
    .some((line) => {
      const words = line.split(/[\s;='"]/);
      const isTrap = words.includes("TRAP") || line.split("'").length % 2 === 0;
      return words.includes(name) || words.includes(`SIG${name}`) || (isTrap && words.includes(number));
    });

/**
 * Whether bash would run its trap on EXIT at once, and can be left to run it after its child.
 * With that trap, bash catches every fatal signal.
 */
export const runsExitTrapEarly = (shell: Member, child: Member): boolean =>
  shell.catches("SIGVTALRM") &&
  cannotRunTrap(shell, child) &&
  !mayTrap(shell, "TERM", "15") &&
  !mayKillAny(shell) &&
  !usesConsole(shell);

/** Whether SIGTERM ends the script. It may still run a trap on EXIT. */
export const endsAtTerm = (shell: Member): boolean =>
  !shell.ignores("SIGTERM") &&
  (!shell.catches("SIGTERM") || (shell.catches("SIGVTALRM") && !mayTrap(shell, "TERM", "15")));

/** Whether a script can be waiting for the Enter key. */
export const mayPrompt = (member: Member): boolean => uses(member, "read");

/** The rest of the pipeline that the process writes to. */
export function loggersOf({ output, parent }: Member, all: readonly Member[]): Member[] {
  const next = all.find((each) => output?.startsWith("pipe:") && each.input === output && each.parent === parent);
  const others = all.filter((each) => each !== next);
  return next ? [next, ...loggersOf(next, others)] : [];
}

/** Below an init that signals the whole group, a script that sends no signal itself relies on that. */
export const sendsNoSignal = (member: Member): boolean => member.script?.includes("kill") === false;

/** The commands of each trap on EXIT, or of the function that it names. */
const exitCommands = ({ script = "" }: Member): string[] =>
  [...script.matchAll(/trap (.*?) (?:EXIT|0$)/gm)].flatMap(([, quoted = ""]) => {
    const action = quoted.replace(/['"]/g, "");
    const text = ` ${script}`
      .replaceAll("\t", " ")
      .replace(/[\n;]/g, "$& ")
      .replaceAll(" ()", "()")
      .replace(` ${action} {`, ` ${action}()`);
    const [, definition = action] = text.split(` ${action}()`);
    // A nested block would hide the rest of the function.
    const body = /[&|] \{/.test(definition.split(" }")[0] ?? "") ? action : definition;
    return body
      .replace(/[ \n]\}.*/s, "")
      .replace(/> ?\/dev\/null|>&[12]/g, "")
      .split(/[\n;&|]/);
  });

const HARMLESS = ["", "-", "[", "[[", "test", "fi", "true", "rm", "/bin/rm", "rmdir", "echo", "exit"];

/** A trap on EXIT that only removes files, such as a PID file, does not stop the game. */
export function onlyCleansUp(shell: Member): boolean {
  if (!sendsNoSignal(shell) || usesConsole(shell) || mayTrap(shell, "TERM", "15") || mayTrap(shell, "INT", "2"))
    return false;
  const commands = exitCommands(shell);
  const nameOf = (command: string): string =>
    command.split(/[\s{]/).find((word) => word && !KEYWORDS.includes(word)) ?? "";
  return commands.length > 0 && commands.every((each) => !each.includes(">") && HARMLESS.includes(nameOf(each)));
}

/** Whether a script can signal a game without having its process ID. */
export const mayKillAny = ({ script = "" }: Member): boolean =>
  /kill 0| %1| %%|"%1"|pkill|killall|pidof|pgrep|jobs|-\$\$/.test(script);

/** Whether a script knows no process of a pipeline but the last. */
export const killsOnlyLast = (shell: Member): boolean => Boolean(shell.script?.includes("$!")) && !mayKillAny(shell);

/** A shell catches SIGINT even without a trap. */
export const handles = (member: Member, signal: NodeJS.Signals): boolean =>
  member.catches(signal) &&
  (signal !== "SIGINT" ||
    !isShell(member) ||
    member.catches("SIGTERM") ||
    (uses(member, "trap") && mayTrap(member, "INT", "2")));

/** True for a process that cannot pass the signal on. */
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

/** When its launcher ends, the game would get a signal: from dumb-init, or because its terminal or its output closes. Yarn would fail. */
export const dependsOnLaunchers = (game: Member, all: readonly Member[]): boolean =>
  all.some((each) => each.pid === game.terminalOwner || isDumbInit(each)) ||
  ancestorsOf(game, all).some((each) => reads(each, game.output) || isNodeLauncher(each));

/** True for a launcher that can be suspended while the games save. */
export function canPause(launcher: Member, games: readonly Member[], all: readonly Member[]): boolean {
  const parent = all.find(({ pid }) => pid === launcher.parent);
  // Parents such as sudo and script would suspend themselves too.
  if (parent && !isShell(parent) && !isInit(parent)) return false;
  // Any pipe but the game's input may carry its output, and would fill up.
  const outputs = all.flatMap(({ files }) => [files[1], files[2]]);
  return !launcher.inputPipes.some((link) => outputs.includes(link) && !games.some(({ input }) => input === link));
}

/** The script above a game that reads a stop command by itself. Any other script may have to pass the command on. */
export const scriptAboveConsole = (game: Member, all: readonly Member[]): Member | undefined =>
  all.find(
    (each) =>
      each.pid === game.parent &&
      isShell(each) &&
      hasInput(game) &&
      each.input === game.input &&
      !isInBackground(game) &&
      canPause(each, [game], all),
  );

/** Whether the run's exit code comes from a script, and not from a game or another program. */
export function isBelowScript(games: readonly Member[], all: readonly Member[], first: number | undefined): boolean {
  const launchers = games.flatMap((each) => launchersOf(each, all, first, "SIGTERM"));
  const outermost = launchers.find((each) => !isRelay(each));
  return outermost !== undefined && isShell(outermost);
}

const newestChild = (member: Member, all: readonly Member[]): Member | undefined =>
  all.filter(({ parent }) => parent === member.pid).at(-1);

/** wineserver holds the sockets of Windows programs, some of them alone. A signal makes it kill those programs. */
export function withoutWineserver(candidates: readonly Member[], all: readonly Member[]): readonly Member[] {
  const others = candidates.filter(({ name }) => !isWineserver(name));
  if (others.length > 0 || candidates.length === 0) return others;
  const programs = all.filter(({ name }) => isWindowsProgram(name));
  return programs.length > 0 ? programs : candidates;
}

/** Leaves out the scripts that have started another candidate, and then whatever a candidate has started. */
export function mainAmong(found: readonly Member[], all: readonly Member[]): Member[] {
  const candidates = withoutWineserver(found, all);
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
