/** Reads the processes of one game. */
import { spawnSync } from "node:child_process";
import { lstatSync, readdirSync, readFileSync, readlinkSync, statSync } from "node:fs";
import { constants } from "node:os";
import { basename, isAbsolute } from "node:path";
import { attempt } from "#api/meta/attempt.ts";
import { listeningSockets } from "#runtime/listening-ports.ts";
import { commandLineOf, isAlive, type ProcessIdentity, readStat } from "#runtime/proc-files.ts";
import { isRunning } from "#runtime/processes.ts";
import { holdsAny } from "#runtime/socket-owner.ts";
import { isShell, type Member, type Program, type Snapshot } from "./decide-roles.ts";
import { withoutSharedWine } from "./wine.ts";

/** The container's command, and everything that it has started. */
export interface ProcessTree {
  /** The command's process, while it runs. */
  first(): number | undefined;
  /** The command's, once it has exited. */
  exitCode(): number | undefined;
  /** Includes the processes whose parent has exited, as far as the system can tell. Never rejects. */
  others(): Promise<readonly number[]>;
}

const HAS_PROC = process.platform === "linux";
const MAX_SCRIPT_BYTES = 256 * 1024;
/** Where bash, and other shells, keep their script open. */
const SCRIPT_DESCRIPTORS = [255, 10];

export const isGone = (member: ProcessIdentity): boolean => !(HAS_PROC ? isAlive(member) : isRunning(member.pid));

/** Oldest first. `known` keeps hold of processes that have lost their parent since they were listed. */
export async function membersOf(tree: ProcessTree, known: readonly Member[] = []): Promise<Member[]> {
  const others = await tree.others();
  const pids = new Set([tree.first() ?? [], others, known.flatMap((each) => (isGone(each) ? [] : each.pid))].flat());
  // Iteration also visits the members that it adds.
  for (const pid of pids) for (const child of childrenOf(pid)) pids.add(child);
  return (await withoutSharedWine([...pids]))
    .flatMap((pid) => attempt(() => (HAS_PROC ? readMember(pid) : guessMember(pid))) ?? [])
    .sort((a, b) => Number(a.startTime) - Number(b.startTime) || a.pid - b.pid);
}

/** The members that listen on the port. Empty except on Linux. */
export async function listenersAmong<T extends { pid: number }>(members: readonly T[], port?: number): Promise<T[]> {
  const sockets = (port && (await listeningSockets())) || [];
  const inodes = sockets.filter((socket) => socket.port.endsWith(`/${port}`)).map(({ inode }) => inode);
  const holds = await Promise.all(members.map(({ pid }) => inodes.length > 0 && holdsAny(pid, inodes)));
  return members.filter((_, at) => holds[at]);
}

/** `known` is as for `membersOf`. */
export async function takeSnapshot(tree: ProcessTree, port?: number, known?: readonly Member[]): Promise<Snapshot> {
  const all = await membersOf(tree, known);
  // Reading the kernel's socket tables takes longer than all the rest, and a run with a single process leaves no choice.
  const listeners = all.length > 1 || known?.length ? await listenersAmong(all, port) : [];
  return { all, listeners, first: tree.first() };
}

/** The target of each descriptor. Empty except on Linux. */
export const filesOf = (pid: number): Record<string, string> =>
  Object.fromEntries(
    (attempt(() => readdirSync(`/proc/${pid}/fd`)) ?? []).flatMap(
      (descriptor) => attempt(() => [[descriptor, readlinkSync(`/proc/${pid}/fd/${descriptor}`)]]) ?? [],
    ),
  );

/** Empty if the process has exited, or belongs to another user. */
export const procFile = (pid: number, name: string): string =>
  attempt(() => readFileSync(`/proc/${pid}/${name}`, "latin1")) ?? "";

/** The link's own permissions show how it was opened. */
const isInputPipe = (link: string): boolean =>
  attempt(() => (lstatSync(link).mode & 0o400) !== 0 && statSync(link).isFIFO()) === true;

/** Empty on Windows, and if the process has exited. */
export function childrenOf(pid: number): number[] {
  if (process.platform === "win32") return [];
  const lists = HAS_PROC
    ? (attempt(() => readdirSync(`/proc/${pid}/task`)) ?? []).map((thread) =>
        attempt(() => readFileSync(`/proc/${pid}/task/${thread}/children`, "latin1")),
      )
    : [spawnSync("/usr/bin/pgrep", ["-P", String(pid)], { encoding: "latin1" }).stdout];
  return lists.flatMap((list) => list?.match(/\d+/g) ?? []).map(Number);
}

/** Cheaper than a snapshot, for checks that must be quick. */
export const descendantsOf = (pid: number): number[] =>
  childrenOf(pid).flatMap((child) => [child, ...descendantsOf(child)]);

export const programOf = (pid: number): Program => describeCommand(commandLineOf(pid), []);

/**
 * Whether a process runs a program again, perhaps with other arguments, such as the next map.
 * An interpreter counts only with the same script, so their first arguments that are files must agree.
 */
export function runsAgain(pid: number, earlier: Program): boolean {
  const program = programOf(pid);
  const firstFile = ({ args }: Program): string | undefined =>
    args.find((each) => attempt(() => statSync(isAbsolute(each) ? each : `/proc/${pid}/cwd/${each}`).isFile()));
  // A subshell has the command line of its script.
  return program.name === earlier.name && !isShell(program) && firstFile(program) === firstFile(earlier);
}

export function readMember(pid: number): Member | undefined {
  const stat = readStat(pid);
  if (!stat || stat.hasExited) return undefined;
  const has = (mask: number) => (signal: NodeJS.Signals) => (mask & (1 << (constants.signals[signal] - 1))) !== 0;
  const linkOf = (descriptor: number | string): string => `/proc/${pid}/fd/${descriptor}`;
  const command = describeCommand(commandLineOf(pid), SCRIPT_DESCRIPTORS.map(linkOf));
  const files = filesOf(pid);
  // A program can also take its signals from a descriptor, or in sigwait(3), which shows only in where it sleeps.
  const mayAwaitSignals = /sig|^0$/.test(procFile(pid, "wchan") || "0");
  return {
    pid,
    startTime: stat.startTime,
    parent: stat.parent,
    group: stat.group,
    stackAddress: stat.stackAddress,
    files,
    input: files[0],
    output: files[1],
    inputPipes: Object.entries(files).flatMap(([descriptor, target]) =>
      !target.startsWith("socket:") && isInputPipe(linkOf(descriptor)) ? target : [],
    ),
    variables: procFile(pid, "environ").split("\0"),
    terminalOwner: stat.hasTerminal ? stat.session : undefined,
    ...command,
    mayAwait: has(mayAwaitSignals ? -1 : stat.blocked),
    catches: has(stat.caught),
    ignores: has(stat.ignored),
  };
}

/** Without /proc, signal handlers cannot be seen. Windows has no `ps` either, and only the first process is known there. */
function guessMember(pid: number): Member | undefined {
  if (!isRunning(pid)) return undefined;
  const { stdout } = spawnSync("/bin/ps", ["-ww", "-o", "ppid=", "-o", "args=", "-p", `${pid}`], { encoding: "utf8" });
  const [parent, ...words] = (stdout ?? "").trim().split(/\s+/);
  const command = describeCommand(words, words.slice(1, 3));
  const catches = isShell(command)
    ? /\btrap\b/.test(command.script ?? "trap")
    : !["cat", "tee", "tail", "sleep"].includes(command.name);
  return {
    pid,
    startTime: "",
    parent: Number(parent),
    files: {},
    inputPipes: [],
    variables: [],
    ...command,
    catches: () => catches,
    ignores: () => false,
    mayAwait: () => true,
  };
}

function describeCommand(
  [program = "", ...args]: readonly string[],
  scriptFiles: readonly string[],
): Pick<Member, "name" | "args" | "script"> {
  const name = basename(program);
  if (name === "busybox") return describeCommand(args, scriptFiles);
  if (!isShell({ name })) return { name, args };
  const isInline = args.some((word) => /^-[a-z]*c[a-z]*$/.test(word));
  const text = scriptFiles.map(readScript).find(Boolean) ?? (isInline ? args.join("\n") : undefined);
  return { name, args, script: text?.replace(/^[ \t]*#.*/gm, "") };
}

const readScript = (file: string): string | undefined =>
  attempt(() => {
    const found = statSync(file);
    return found.isFile() && found.size <= MAX_SCRIPT_BYTES ? readFileSync(file, "latin1") : undefined;
  });
