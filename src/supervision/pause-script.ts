/**
 * Pauses a script that only waits for its game. The game then stays a zombie after its exit, and /proc shows how it ended.
 * Nothing here reads a script's text. `runner/pause_script.go` has the same rules.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { constants } from "node:os";
import type { Clock } from "#runtime/clock.ts";
import { isSuspended, type ProcessIdentity, readStat } from "#runtime/proc-files.ts";
import { sendSignal } from "#runtime/processes.ts";
import { isInit, isShell } from "./decide-roles.ts";
import { childrenOf, isGone, procFile, programOf } from "./process-tree.ts";
import { pollUntil, REACTION_MS } from "./stop-request.ts";

/** The longest that a paused script's next step, or a signal to it, is delayed. */
export const PAUSE_POLL_MS = 100;

export interface OwnExit {
  /** The exit code, as a shell would report it. */
  readonly code: number;
  /** The number of the signal that killed the game. */
  readonly signal: number | undefined;
}

const bitOf = (signal: NodeJS.Signals): bigint => 1n << BigInt(constants.signals[signal] - 1);

/** Resuming a script would run its trap on SIGCONT, and discard any of the other signals that is pending. */
const JOB_CONTROL = bitOf("SIGCONT") | bitOf("SIGTSTP") | bitOf("SIGTTIN") | bitOf("SIGTTOU");

/** The signals that a process would act on if it ran. */
function pendingSignalsOf(pid: number): bigint {
  const status = procFile(pid, "status");
  const mask = (name: string): bigint => BigInt(`0x${new RegExp(`^${name}:\\s*(\\w+)`, "m").exec(status)?.[1] ?? 0}`);
  return (mask("SigPnd") | mask("ShdPnd")) & ~mask("SigBlk");
}

/** The number and arguments of the current system call, and then the stack pointer and the program counter. */
const systemCallOf = (pid: number): string[] => procFile(pid, "syscall").trim().split(" ");

/** True in wait4(2) without options. With job control, a shell also wants to hear of a child that is paused. */
const awaitsExit = (pid: number, [, , , options]: readonly string[]): boolean =>
  options === "0x0" && procFile(pid, "wchan").startsWith("do_wait");

/** When the wrapper's death orphans a process group that has a paused member, the kernel hangs up on the game. */
function mayBeOrphaned({ group, session }: { readonly group: number; readonly session: number }): boolean {
  return group !== session && group === readStat(process.pid)?.group && process.ppid !== 1;
}

/** A script, as it was while it waited. */
interface WaitingScript extends ProcessIdentity {
  readonly call: readonly string[];
  readonly childFaults: number;
}

/** The game's parent, if that is a shell which waits for nothing else, and no launcher above it would notice its pause. */
function waitingScriptOf(game: ProcessIdentity, first: number): WaitingScript | undefined {
  for (let pid = first; ;) {
    const stat = readStat(pid);
    const [child, ...others] = childrenOf(pid);
    if (!stat || !child || others.length > 0) return undefined;
    const [program, call] = [programOf(pid), systemCallOf(pid)];
    if (child === game.pid) {
      // The builtin `wait` of dash and BusyBox sleeps until a signal comes.
      const waits = awaitsExit(pid, call) || (call.length > 3 && procFile(pid, "wchan").includes("sigsuspend"));
      const wouldNotice = (BigInt(stat.caught) & JOB_CONTROL) !== 0n || mayBeOrphaned(stat);
      const { startTime, childFaults } = stat;
      return isShell(program) && waits && !wouldNotice ? { pid, startTime, call, childFaults } : undefined;
    }
    if (!isInit(program) && !(isShell(program) && awaitsExit(pid, call))) return undefined;
    pid = child;
  }
}

/** False if the script has started a command, collected one or received a signal just before its pause took effect. */
function isPausedInWait(script: WaitingScript): boolean {
  const [before, now] = [script.call, systemCallOf(script.pid)];
  // On arm64, the kernel hides the call, and moves the program counter back to repeat it.
  const isRewound = now.at(-2) === before.at(-2) && Number(now.at(-1)) < Number(before.at(-1));
  return (
    isSuspended(script) &&
    (now.join() === before.join() || isRewound) &&
    childrenOf(script.pid).length === 1 &&
    readStat(script.pid)?.childFaults === script.childFaults
  );
}

/** Starts a shell that resumes the script if this process dies, which closes its input. */
async function startGuard(script: ProcessIdentity): Promise<Disposable> {
  const guard = spawn("/bin/sh", ["-c", 'read -r _; kill -s CONT "$0"', String(script.pid)], {
    stdio: ["pipe", "ignore", "ignore"],
    detached: true,
  });
  await once(guard, "spawn");
  return { [Symbol.dispose]: () => void guard.kill("SIGKILL") };
}

interface PauseOptions {
  /** The command's process. */
  readonly first: number;
  readonly clock: Clock;
  readonly signal: AbortSignal;
  /** Called before the script goes on. */
  readonly onExit: (exit: OwnExit) => void;
}

/** Resolves when the script runs again: after the game's exit, a signal to the script, or the abort. It may never be paused. */
export async function pauseScript(game: ProcessIdentity, options: PauseOptions): Promise<void> {
  const { first, clock, signal, onExit } = options;
  const script = waitingScriptOf(game, first);
  if (!script) return;
  using _guard = await startGuard(script);
  if (signal.aborted) return;
  let isPausedByAnother = false;
  sendSignal(script.pid, "SIGSTOP");
  try {
    await pollUntil(() => signal.aborted || isSuspended(script) || isGone(script), clock, REACTION_MS);
    if (!isPausedInWait(script)) return;
    while (!signal.aborted && !isGone(game) && isSuspended(script) && pendingSignalsOf(script.pid) === 0n)
      await clock.sleep(PAUSE_POLL_MS, signal).catch(() => {});
    // A second SIGSTOP stays pending. Its sender, such as an outer supervisor, also decides when the script goes on.
    isPausedByAnother = (pendingSignalsOf(script.pid) & bitOf("SIGSTOP")) !== 0n;
    const { startTime, hasExited, exitCode, exitSignal } = readStat(game.pid) ?? {};
    if (startTime === game.startTime && hasExited && exitCode !== undefined)
      onExit({ code: exitCode, signal: exitSignal });
  } finally {
    if (!isPausedByAnother && !isGone(script)) sendSignal(script.pid, "SIGCONT");
  }
  // A stop that follows must find the script where it would be without the pause.
  await pollUntil(() => readStat(script.pid)?.state !== "R", clock, REACTION_MS);
  if (isGone(game)) await clock.sleep(PAUSE_POLL_MS);
}
