/**
 * Gives a run on Linux a pipe for its output, as a container has, and copies it to the log.
 *
 *     the run's processes ──▶ pipe ──▶ /bin/sh and cat (the reader) ──▶ RUN.log
 *
 * The reader has its own session and lacks the run's variable, so no stop or sweep takes it for a part of the game.
 * It needs no agent, and exits when the last writer has closed the pipe.
 */
import { once } from "node:events";
import { closeSync, constants, openSync } from "node:fs";
import type { Socket } from "node:net";
import type { Clock } from "#runtime/clock.ts";
import { firstChild, isAlive, type ProcessIdentity, readStat } from "#runtime/proc-files.ts";
import { sendSignal } from "#runtime/processes.ts";
import { logFileOf } from "./process-host.ts";
import { addNote, readNotes } from "./run-files.ts";
import { type Invocation, spawnDetached } from "./spawn.ts";

export const OUTPUT_DROPPED =
  "stadion: some output was dropped here, because the disk was full or could not be written";

/**
 * Node.js cannot create a pipe, and a write to a named one can fail with its disk. So a temporary process holds a new pipe,
 * and sends its ID to the agent. Both sides then open the pipe through /proc.
 *
 * After a failed write, the reader discards output, and tries each second to say so in the log.
 */
const READER = `trap '' HUP INT QUIT TERM USR1 USR2
: | { read -r pid _ </proc/self/stat; echo $pid >&2; exec sleep 600; } &
read -r _
exec </proc/$!/fd/0 2>/dev/null
kill -KILL $!; wait
until cat; do
  while :; do
    if timeout -s KILL 1 cat >/dev/null; then [ -e "$1" ] || exit; sleep 1; fi
    printf '\\n%s\\n' '${OUTPUT_DROPPED}' && break
  done
done`;

/** Resumes a reader each second, and when its input closes. The agent may freeze or die while it has suspended the reader. */
const RESUMER = `trap '' HUP INT QUIT TERM
while sleep 1; do kill -CONT -$1; done &
read -r _
kill -KILL $!; kill -CONT -$1`;

/** A process that the run has left behind can keep the reader busy forever. */
const MAX_WAIT_MS = 1000;
const MAX_BLOCK_MS = 100;
const POLL_MS = 2;

const shell = (script: string, name: string, argument: string): Invocation => ({
  command: ["/bin/sh", "-c", script, name, argument],
  environment: { PATH: `/usr/bin:/bin:${process.env.PATH}` },
  workingDirectory: "/",
});

/** Resolves with the pipe's writing end, which the caller closes. `log` is the run's log, opened for appending. */
export async function startReader(runFile: string, log: number): Promise<number> {
  const { child, pid } = await spawnDetached(shell(READER, "stadion-log", logFileOf(runFile)), ["pipe", log, "pipe"]);
  const [input, replies] = [child.stdin, child.stderr] as [Socket, Socket];
  let pipe: number | undefined;
  try {
    addNote(runFile, { reader: { pid, startTime: readStat(pid)?.startTime ?? "" } });
    const closed = once(replies, "close");
    const [holder] = await Promise.race([once(replies, "data"), closed]);
    if (!Number(holder)) throw new Error(`no pipe for its output: ${holder || "the reader has exited"}`.trim());
    pipe = openSync(`/proc/${Number(holder)}/fd/0`, constants.O_WRONLY);
    input.destroy();
    await closed;
    return pipe;
  } catch (error) {
    input.destroy();
    if (pipe !== undefined) closeSync(pipe);
    throw error;
  }
}

/** Resolves once the log has what the run has written so far. Never rejects. */
export async function untilOutputIsLogged(runFile: string, clock: Clock): Promise<void> {
  const reader = readerOf(runFile);
  const end = clock.monotonic() + MAX_WAIT_MS;
  while (isBusy(reader) && clock.monotonic() < end) await clock.sleep(POLL_MS);
}

/** The same for a caller that must act before the game writes more. It rarely has to wait. */
export function blockUntilOutputIsLogged(runFile: string): void {
  const reader = readerOf(runFile);
  blockWhile(() => isBusy(reader));
}

function blockWhile(holds: () => boolean): void {
  for (let waited = 0; waited < MAX_BLOCK_MS && holds(); waited += POLL_MS)
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, POLL_MS);
}

/** Keeps the run's output in its pipe during `work`, which must be brief. */
export async function holdingOutput<T>(runFile: string, work: () => T): Promise<T> {
  const reader = readerOf(runFile);
  if (!reader || !isAlive(reader)) return work();
  const { child } = await spawnDetached(shell(RESUMER, "stadion-resume", `${reader.pid}`), [
    "pipe",
    "ignore",
    "ignore",
  ]);
  try {
    sendSignal(-reader.pid, "SIGSTOP");
    // A write that has begun is completed first.
    blockWhile(() => /[RSD]/.test(readStat(firstChild(reader.pid) ?? 0)?.state ?? ""));
    return work();
  } finally {
    sendSignal(-reader.pid, "SIGCONT");
    child.stdin?.destroy();
  }
}

/** Undefined if the run writes to its log directly: on other systems, or if an agent of 0.11.0 has started it. */
const readerOf = (runFile: string): ProcessIdentity | undefined =>
  readNotes(runFile).find((note) => note.reader)?.reader;

/** `cat` sleeps only while the pipe is empty, and a write wakes it before that write returns. */
function isBusy(reader: ProcessIdentity | undefined): boolean {
  try {
    return reader !== undefined && isAlive(reader) && readStat(firstChild(reader.pid) ?? 0)?.state !== "S";
  } catch {
    // Reading /proc fails while the agent has no descriptors left.
    return true;
  }
}
