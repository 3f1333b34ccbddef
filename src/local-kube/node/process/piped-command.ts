/** Commands whose standard streams the agent reads and writes: those of probes, hooks and `pods/exec`. */
import { once } from "node:events";
import { closeSync, constants, fchmodSync, openSync } from "node:fs";
import { Socket } from "node:net";
import type { Clock } from "#runtime/clock.ts";
import { killTree } from "#runtime/processes.ts";
import { type ExecResult, type Invocation, type Spawned, type Stdio, spawnDetached } from "./spawn.ts";

const STREAMS = ["stdin", "stdout", "stderr"] as const;
type StreamName = (typeof STREAMS)[number];
type Streams = Partial<Record<StreamName, Socket>>;

export type PipedCommand = Pick<Spawned, "pid" | "exited"> & Streams;

const MAX_OUTPUT_CHARS = 1024;
/** How long to wait for output after the exit. A background process may keep the pipes open indefinitely. */
const DRAIN_MS = 100;

/**
 * Holds a new pipe at each of the descriptors 3, 4 and 5 until its input closes, and prints the ID of the process that has them.
 * Named pipes would not do: opening /dev/stdin blocks once the input of one has ended.
 */
const PIPE_HOLDER = `exec 6<&0
: | { exec 3<&0; : | { exec 4<&0; : | { exec 5<&0 <&6; read -r pid _ </proc/self/stat; echo $pid; read -r _; }; }; }`;

/** Runs a command until it exits. Aborting kills its process group. */
export async function runToExit(invocation: Invocation, signal: AbortSignal, clock: Clock): Promise<ExecResult> {
  signal.throwIfAborted();
  const start = (stdio: Stdio): Promise<Spawned> => {
    signal.throwIfAborted();
    return spawnDetached(invocation, stdio);
  };
  const { pid, exited, stdout, stderr } = await startPiped(start, { stdout: true, stderr: true });
  let output = "";
  const closed = ([stdout, stderr] as Socket[]).map((pipe) => {
    pipe.setEncoding("utf8").on("data", (text: string) => {
      output = (output + text).slice(-MAX_OUTPUT_CHARS);
    });
    return new Promise((resolve) => pipe.once("close", resolve));
  });
  const abort = (): void => killTree(pid);
  signal.addEventListener("abort", abort);
  const exitCode = await exited;
  signal.removeEventListener("abort", abort);
  const late = Promise.withResolvers<void>();
  const cancel = clock.after(DRAIN_MS, () => late.resolve());
  await Promise.race([Promise.all(closed), late.promise]);
  cancel();
  return { exitCode, output };
}

/** The other streams are the null device. No stream keeps the event loop alive, and the input closes when the command exits. */
export async function startPiped(
  start: (stdio: Stdio) => Promise<Spawned>,
  wanted: Partial<Readonly<Record<StreamName, boolean>>>,
): Promise<PipedCommand> {
  const names = STREAMS.filter((name) => wanted[name]);
  const command = await (process.platform === "linux" ? withRealPipes : withSockets)(start, names);
  for (const name of names) command[name]?.unref();
  return command;
}

async function withSockets(start: (stdio: Stdio) => Promise<Spawned>, names: StreamName[]): Promise<PipedCommand> {
  const { child, pid, exited } = await start(STREAMS.map((name) => (names.includes(name) ? "pipe" : "ignore")));
  return { pid, exited, ...Object.fromEntries(names.map((name) => [name, child[name]])) };
}

/** Linux does not let a process open a socket as /dev/stdout, and Node.js cannot create a pipe. So both ends come from a holder. */
async function withRealPipes(start: (stdio: Stdio) => Promise<Spawned>, names: StreamName[]): Promise<PipedCommand> {
  const theirs: Partial<Record<StreamName, number>> = {};
  const ours: Streams = {};
  try {
    await withPipeHolder((holder) => {
      for (const [at, name] of names.entries()) {
        const open = (isWriting: boolean): number =>
          openSync(`/proc/${holder}/fd/${3 + at}`, isWriting ? constants.O_WRONLY : constants.O_RDONLY);
        const isInput = name === "stdin";
        theirs[name] = open(!isInput);
        // Opening /dev/stdout checks the pipe's permissions. Other users have no path to it.
        fchmodSync(theirs[name], 0o666);
        ours[name] = new Socket({ fd: open(isInput), readable: !isInput, writable: isInput });
      }
    });
    const { pid, exited } = await start(STREAMS.map((name) => theirs[name] ?? "ignore"));
    void exited.then(() => ours.stdin?.destroy());
    return { pid, exited, ...ours };
  } catch (error) {
    for (const stream of Object.values(ours)) stream.destroy();
    throw error;
  } finally {
    for (const descriptor of Object.values(theirs)) closeSync(descriptor);
  }
}

async function withPipeHolder(use: (pid: number) => void): Promise<void> {
  const invocation = { command: ["/bin/sh", "-c", PIPE_HOLDER], environment: {}, workingDirectory: "/" };
  const { child } = await spawnDetached(invocation, ["pipe", "pipe", "ignore"]);
  const [input, replies] = [child.stdin, child.stdout] as [Socket, Socket];
  const closed = once(replies, "close");
  try {
    const [pid] = await Promise.race([once(replies, "data"), closed]);
    if (!Number(pid)) throw new Error("cannot create pipes for the command");
    use(Number(pid));
  } finally {
    input.destroy();
    await closed;
  }
}
