import { execFile } from "node:child_process";
import { constants } from "node:os";
import { join } from "node:path";
import { attempt } from "#api/meta/attempt.ts";
import { readStat } from "./proc-files.ts";

const TASKKILL_NOT_FOUND = 128;

/** Signals a process, or a process group if `pid` is negative. Returns false if it is gone or belongs to another user. */
export function sendSignal(pid: number, signal: NodeJS.Signals | 0): boolean {
  return attempt(() => process.kill(pid, signal)) ?? false;
}

/** Where procfs is available, a zombie counts as exited. */
export function isRunning(pid: number): boolean {
  if (!sendSignal(pid, 0)) return false;
  return !attempt(() => readStat(pid))?.hasExited;
}

/** An exit status as shells report it: the exit code, or 128 + n for signal n. */
export function exitCodeOf(code: number | null, signal: NodeJS.Signals | null): number {
  return code ?? 128 + constants.signals[signal ?? "SIGKILL"];
}

/** Kills the process group that `pid` leads or, on Windows, the process and its descendants. */
export function killTree(pid: number): void {
  if (process.platform !== "win32") {
    sendSignal(-pid, "SIGKILL");
    return;
  }
  // A bare name would be searched in the working directory first.
  const taskkill = join(process.env.SystemRoot ?? "C:\\Windows", "System32", "taskkill.exe");
  execFile(taskkill, ["/pid", String(pid), "/t", "/f"], { windowsHide: true }, (error) => {
    if (error && error.code !== TASKKILL_NOT_FOUND) sendSignal(pid, "SIGKILL");
  });
}
