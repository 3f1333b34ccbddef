/** What `pods/exec` and `pods/attach` do with a container. */
import type { Readable } from "node:stream";
import { setImmediate as nextTurn } from "node:timers/promises";
import { badRequest, statusError } from "#api/meta/status.ts";
import type { Logger } from "#runtime/logger.ts";
import { killTree } from "#runtime/processes.ts";
import type { LiveContainer } from "../container-runtime.ts";
import { openPodLog, type PodLogSources } from "../logs/pod-log.ts";
import { containersOf } from "../pod/decide-pod.ts";
import type { ReachableContainer } from "../pod/pod-containers.ts";
import { startPiped } from "../process/piped-command.ts";
import type { Channels, Session } from "./channels.ts";

export interface StreamQuery {
  readonly kind: "exec" | "attach";
  readonly namespace: string;
  readonly pod: string;
  readonly container: string;
  readonly command: readonly string[];
  readonly stdin: boolean;
  readonly stdout: boolean;
  readonly stderr: boolean;
  readonly tty: boolean;
}

/** With its line break. Linux writes this much to a pipe whole or not at all. */
const MAX_LINE_BYTES = 4096;
const NEWLINE = 0x0a;
/** A write is synchronous, so a fast input would otherwise keep the agent from every other game. */
const LINES_PER_TURN = 64;

/** Throws a `StatusError` if the request cannot be served. Nothing happens until the session is called. */
export function sessionFor(query: StreamQuery, sources: PodLogSources, log: Logger): Session {
  const session = checkedSession(query, sources);
  const { kind, namespace, pod, container, stdin } = query;
  return (channels) => {
    // Commands and input may hold a password, so they are left out.
    log.info({ kind, pod: `${namespace}/${pod}`, container, stdin }, "Session started");
    return session(channels);
  };
}

function checkedSession(query: StreamQuery, sources: PodLogSources): Session {
  const { kind, namespace, pod, container, stdin, stdout, stderr } = query;
  // A terminal makes no difference to a client that only writes lines.
  const onlyWrites = kind === "attach" && !stdout && !stderr;
  if (query.tty && !onlyWrites)
    throw badRequest(
      `the local cluster has no terminals. ${kind === "exec" ? "Use -i without -t." : "Remove tty from the container, or use `stadion console`."}`,
    );
  if (!(stdin || stdout || stderr)) throw badRequest("you must specify at least 1 of stdin, stdout, stderr");
  if (kind === "exec" && query.command.length === 0) throw badRequest("you must specify at least 1 command");
  if (!sources.recovered()) throw statusError("ServiceUnavailable", "the node agent is still starting");
  const worker = sources.workers.find(namespace, pod);
  const subject = `container "${container}" in pod "${pod}"`;
  if (worker?.isHandler(container))
    throw badRequest(`${subject} has no process, because it runs inside the node agent. Choose the game's container.`);
  const reached = worker?.reach(container);
  if (!worker || !reached) throw badRequest(`${subject} is not running`);
  if (kind === "exec") return (channels) => runCommand(query, reached, channels);
  if (stdin && !containersOf(worker.pod).find(({ name }) => name === container)?.stdin)
    throw badRequest(`${subject} takes no input. Set stdin: true on it, or use \`stadion run --console\`.`);
  if (onlyWrites) return (channels) => writeLines(reached.live, channels).then(() => 0);
  return (channels) => attach(query, reached.live, sources, channels);
}

/** As on Kubernetes, a command goes on when its client leaves: its input ends, and its writes fail. */
async function runCommand(
  query: StreamQuery,
  { live, ended }: ReachableContainer,
  channels: Channels,
): Promise<number> {
  const { startCommand } = live;
  if (!startCommand) throw new Error("this container cannot run commands");
  const { pid, exited, ...child } = await startPiped((stdio) => startCommand(query.command, stdio), query);
  const kill = (): void => killTree(pid);
  if (ended.aborted) kill();
  ended.addEventListener("abort", kill);
  void exited.then(() => ended.removeEventListener("abort", kill));
  const { input } = channels;
  const discardInput = (): void => void input.unpipe().resume();
  if (child.stdin) input.pipe(child.stdin.on("error", discardInput).on("close", discardInput));
  else discardInput();
  const copy = async (channel: "stdout" | "stderr"): Promise<void> => {
    for await (const bytes of child[channel] ?? []) await channels.send(channel, bytes);
  };
  await Promise.all([copy("stdout"), copy("stderr")]);
  return exited;
}

/**
 * The output comes from the log, so a slow client never holds up the game. The input goes only to the run that `live` stands for.
 * As with containerd, the session ends with its input, or with the container.
 */
async function attach(
  { namespace, pod, container, stdin, stdout }: StreamQuery,
  live: LiveContainer,
  sources: PodLogSources,
  { input, closed, send }: Channels,
): Promise<number> {
  const over = new AbortController();
  const signal = AbortSignal.any([over.signal, closed]);
  const log = await openPodLog({ namespace, pod, container, follow: true, tailLines: 0 }, sources, signal);
  const opened = Promise.withResolvers<void>();
  const copyOutput = async (): Promise<void> => {
    for await (const { bytes } of log) {
      opened.resolve();
      if (signal.aborted) return;
      if (stdout && bytes.length > 0) await send("stdout", bytes);
    }
  };
  const copyInput = async (): Promise<void> => {
    // The game's reply must not come before the place from which the log is followed.
    if (live.pid?.()) await opened.promise;
    await writeLines(live, { input, closed });
  };
  if (!stdin) input.resume();
  await Promise.race([copyOutput(), ...(stdin ? [copyInput()] : [])]).finally(() => over.abort());
  return 0;
}

async function writeLines(live: LiveContainer, { input, closed }: Pick<Channels, "input" | "closed">): Promise<void> {
  let count = 0;
  for await (const line of linesOf(input, closed)) {
    if (!live.write) throw new Error("this container takes no input");
    await live.write(line);
    if (++count % LINES_PER_TURN === 0) await nextTurn();
  }
}

/** An unfinished last line gets a line break, or is dropped if the connection was lost. */
export async function* linesOf(input: Readable, closed: AbortSignal): AsyncGenerator<Buffer> {
  let rest = Buffer.alloc(0);
  for await (const chunk of input) {
    rest = Buffer.concat([rest, chunk]);
    for (let end = lineEnd(rest); end > 0; end = lineEnd(rest)) {
      yield rest.subarray(0, end);
      rest = rest.subarray(end);
    }
  }
  if (rest.length > 0 && !closed.aborted) yield Buffer.concat([rest, Buffer.of(NEWLINE)]);
}

/** 0 if the first line is unfinished. */
function lineEnd(bytes: Buffer): number {
  const end = bytes.subarray(0, MAX_LINE_BYTES).indexOf(NEWLINE) + 1;
  if (end === 0 && bytes.length >= MAX_LINE_BYTES)
    throw new RangeError(`a line of input must be shorter than ${MAX_LINE_BYTES} bytes`);
  return end;
}
