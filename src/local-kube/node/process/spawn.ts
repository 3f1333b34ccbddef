/** Child processes. Except on Windows, each leads its own session and process group. On Linux, it shares no open file with the agent. */
import { type ChildProcess, type IOType, spawn } from "node:child_process";
import { once } from "node:events";
import { openSync } from "node:fs";
import { lazy } from "#api/meta/lazy.ts";
import { inheritableDescriptors } from "#runtime/proc-files.ts";
import { exitCodeOf } from "#runtime/processes.ts";

export interface Invocation {
  /** An absolute path, then arguments. */
  readonly command: readonly string[];
  /** The whole environment. */
  readonly environment: Readonly<Record<string, string>>;
  readonly workingDirectory: string;
}

export interface Spawned {
  readonly child: ChildProcess;
  /** Cannot be reused before the next turn of the event loop, even if the child has exited. */
  readonly pid: number;
  /** The exit code, or 128 + n for signal n. Never rejects, and does not keep the event loop alive. */
  readonly exited: Promise<number>;
}

export interface ExecResult {
  readonly exitCode: number;
  /** The tail of standard output and standard error. */
  readonly output: string;
}

export type Stdio = readonly (IOType | number)[];

/**
 * The `stdio` entries from 3 up. Node leaves high descriptors that it inherited, such as a lock held by the user's shell, open in
 * its children, and cannot close them there. They are replaced with /dev/null.
 */
const maskedDescriptors = lazy((): Stdio => {
  const inherited = new Set(process.platform === "linux" ? inheritableDescriptors() : []);
  if (inherited.size === 0) return [];
  const nullDevice = openSync("/dev/null", "r");
  return Array.from({ length: Math.max(...inherited) - 2 }, (_, at) => (inherited.has(at + 3) ? nullDevice : "ignore"));
});

/** `stdio` has the three standard streams. Rejects with the system's error if nothing started. */
export async function spawnDetached(invocation: Invocation, stdio: Stdio): Promise<Spawned> {
  const { command, environment: env, workingDirectory: cwd } = invocation;
  const [file = "", ...args] = command;
  const child = spawn(file, args, {
    cwd,
    env,
    detached: process.platform !== "win32",
    windowsHide: true,
    stdio: [...stdio, ...maskedDescriptors()],
  });
  // Some errors are thrown, others emitted.
  if (child.pid === undefined) throw (await once(child, "error"))[0];
  child.unref();
  const { promise: exited, resolve } = Promise.withResolvers<number>();
  child.once("exit", (code, signal) => resolve(exitCodeOf(code, signal)));
  return { child, pid: child.pid, exited };
}
