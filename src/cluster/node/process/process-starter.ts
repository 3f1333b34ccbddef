/** Starts each process in its own session and group, with its output in a file. */
import { execFile } from "node:child_process";
import { closeSync, existsSync, open } from "node:fs";
import { setImmediate as nextTurn } from "node:timers/promises";
import { promisify } from "node:util";
import { messageOf } from "#runtime/describe-error.ts";
import { type ProcessIdentity, readStat } from "#runtime/proc-files.ts";
import { SpawnError } from "./process-host.ts";
import { type Invocation, type Spawned, spawnDetached } from "./spawn.ts";

export interface StartedProcess extends Pick<Spawned, "exited"> {
  readonly identity: ProcessIdentity;
}

const openFile = promisify(open);

export class ProcessStarter {
  #turn: Promise<unknown> = Promise.resolve();

  /** Appends to `logFile`, which is created with mode 0600. Rejects with `SpawnError` if nothing was started. */
  async start(invocation: Invocation, logFile: string, stdinFile?: string): Promise<StartedProcess> {
    const log = await openFile(logFile, "a", 0o600).catch((cause: unknown) => {
      throw new SpawnError(`cannot open the log file: ${messageOf(cause)}`, { cause });
    });
    let input: number | undefined;
    try {
      if (stdinFile) input = await openFifo(stdinFile);
      // fork(2) blocks the event loop, so start one process per turn.
      this.#turn = this.#turn.then(() => nextTurn());
      await this.#turn;
      const { pid, exited } = await spawnDetached(invocation, log, input);
      return { identity: { pid, startTime: startTimeOf(pid) }, exited };
    } catch (cause) {
      throw new SpawnError(`cannot start a process: ${messageOf(cause)}`, { cause });
    } finally {
      closeSync(log);
      if (input !== undefined) closeSync(input);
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
