/** Starts the keeper of each run in its own session and group, with the reader of its output. */
import { execFile } from "node:child_process";
import { closeSync, existsSync, fchmodSync, open } from "node:fs";
import { setImmediate as nextTurn } from "node:timers/promises";
import { promisify } from "node:util";
import { messageOf } from "#runtime/describe-error.ts";
import { type ProcessIdentity, readStat } from "#runtime/proc-files.ts";
import { startReader } from "./output-reader.ts";
import { logFileOf, SpawnError, type SpawnRequest, stdinFileOf } from "./process-host.ts";
import { reserveExitFile } from "./run-files.ts";
import { type Invocation, type Spawned, spawnDetached } from "./spawn.ts";

export interface StartedProcess extends Pick<Spawned, "exited"> {
  readonly identity: ProcessIdentity;
}

const openFile = promisify(open);

export class ProcessStarter {
  #turn: Promise<unknown> = Promise.resolve();

  /**
   * The keeper gets the log as its standard output, and the pipe for its command as its standard error.
   * Rejects with `SpawnError` if nothing was started.
   */
  async start(invocation: Invocation, { runFile, stdin, user }: SpawnRequest): Promise<StartedProcess> {
    const log = await openFile(logFileOf(runFile), "a", 0o600).catch((cause: unknown) => {
      throw new SpawnError(`cannot open the log file: ${messageOf(cause)}`, { cause });
    });
    let input: number | undefined;
    let output: number | undefined;
    try {
      await reserveExitFile(runFile);
      if (stdin) input = await openFifo(stdinFileOf(runFile));
      // fork(2) blocks the event loop, so start one process per turn.
      this.#turn = this.#turn.then(() => nextTurn());
      await this.#turn;
      output = await startReader(runFile, log);
      // Opening /dev/stdout checks the pipe's permissions. Other users have no path to it.
      if (user) fchmodSync(output, 0o666);
      const { pid, exited } = await spawnDetached(invocation, [input ?? "ignore", log, output]);
      return { identity: { pid, startTime: startTimeOf(pid) }, exited };
    } catch (cause) {
      throw new SpawnError(`cannot start a process: ${messageOf(cause)}`, { cause });
    } finally {
      for (const descriptor of [log, input, output]) if (descriptor !== undefined) closeSync(descriptor);
    }
  }
}

/** A named pipe that is open for both reading and writing never reaches end of file, even after the agent has exited. */
async function openFifo(file: string): Promise<number> {
  if (!existsSync(file)) await promisify(execFile)("/bin/sh", ["-c", 'command -p mkfifo -m 600 "$0"', file]);
  return openFile(file, "r+");
}

/** Kills the process if its start time cannot be read, since it could not be identified later. */
function startTimeOf(pid: number): string {
  try {
    return readStat(pid)?.startTime ?? "";
  } catch (error) {
    process.kill(-pid, "SIGKILL");
    throw error;
  }
}
