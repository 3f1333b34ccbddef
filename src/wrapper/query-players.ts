/** Runs the user's command that prints the number of players. */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { systemClock } from "#runtime/clock.ts";
import { killTree, sendSignal } from "#runtime/processes.ts";
import { childrenOf } from "#supervision/process-tree.ts";

const QUERY_TIMEOUT_MS = 5_000;
/** How much is kept from each end of a long output. Some programs print their error first, and others last. */
const KEPT_CHARS = 200;
/** A shell's codes for a program that it cannot start. */
const CANNOT_START = [126, 127];
/** How deeply a command's processes can be nested, and still leave no zombie after a timeout. */
const KILL_ROUNDS = 5;
const REAP_MS = 20;

export interface NoAnswer {
  /** One line, for the log. */
  readonly problem: string;
  /** The command could not run, so this says nothing about the game. */
  readonly isBroken?: boolean;
}

/**
 * Only exit code 0 with one whole number is an answer. Rejects only when the signal aborts.
 * The command has its own process group, which is killed in every case.
 */
export async function queryPlayers(
  command: string,
  signal: AbortSignal,
  timeoutMs: number = QUERY_TIMEOUT_MS,
): Promise<number | NoAnswer> {
  signal.throwIfAborted();
  const waiting = new AbortController();
  const giveUp = (): void => waiting.abort();
  const cancel = systemClock.after(timeoutMs, giveUp);
  signal.addEventListener("abort", giveUp);
  const isWindows = process.platform === "win32";
  const output = { stdout: "", stderr: "" };
  let child: ChildProcess | undefined;
  try {
    child = spawn(command, { shell: true, stdio: ["ignore", "pipe", "pipe"], detached: !isWindows, windowsHide: true });
    for (const name of ["stdout", "stderr"] as const)
      child[name]?.setEncoding("utf8").on("data", (text: string) => {
        output[name] = withoutMiddle(output[name] + text);
      });
    const [code, killer] = await once(child, "close", { signal: waiting.signal });
    const { stdout, stderr } = output;
    if (code === 0 && /^\s*\d{1,9}\s*$/.test(stdout)) return Number(stdout);
    const printed = [stderr.trim(), stdout.trim()].filter(Boolean).map((text) => JSON.stringify(text));
    const ending = killer ? `was killed by ${killer}` : `exited with code ${code}`;
    return {
      problem: `it ${ending}, and printed ${printed.join(" and ") || "nothing"}`,
      isBroken: CANNOT_START.includes(code),
    };
  } catch (error) {
    signal.throwIfAborted();
    if (!waiting.signal.aborted) return { problem: (error as Error).message, isBroken: true };
    if (child) await killInnermostFirst(child);
    return { problem: `it took over ${timeoutMs / 1000} seconds` };
  } finally {
    cancel();
    signal.removeEventListener("abort", giveUp);
    if (child?.pid && (!isWindows || isRunning(child))) killTree(child.pid);
    for (const pipe of child?.stdio ?? []) pipe?.destroy();
  }
}

const withoutMiddle = (text: string): string =>
  text.length > 2 * KEPT_CHARS ? `${text.slice(0, KEPT_CHARS)}…${text.slice(-KEPT_CHARS)}` : text;

const isRunning = ({ exitCode, signalCode }: ChildProcess): boolean => exitCode === null && signalCode === null;

/** Lets each process collect its children. As a container's first process, Node.js would leave their orphans as zombies. */
async function killInnermostFirst(shell: ChildProcess): Promise<void> {
  const leavesBelow = (pid: number): number[] =>
    childrenOf(pid).flatMap((child) => (childrenOf(child).length > 0 ? leavesBelow(child) : child));
  for (let round = 0; round < KILL_ROUNDS && shell.pid && isRunning(shell); round++) {
    for (const pid of leavesBelow(shell.pid)) sendSignal(pid, "SIGKILL");
    await systemClock.sleep(REAP_MS);
  }
}
