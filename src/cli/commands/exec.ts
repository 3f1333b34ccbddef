import { addAbortSignal, type Readable } from "node:stream";
import { type Command, Option } from "commander";
import { StatusError } from "#api/meta/status.ts";
import type { RemoteCommand } from "#kube/remote-command.ts";
import { TransportError } from "#kube/transport/transport.ts";
import { EXIT_CODES, ProgramEnded, StadionError } from "#operations/errors.ts";
import { type FleetName, fleetIn, forEachGame } from "../console/fleet-games.ts";
import { colourFilter, type Output, withPrefix, written } from "../console/game-text.ts";
import { clusterOf, findServer, RunningGame, serverNameIn, withGameOptions } from "../console/running-game.ts";
import { type MatchOptions, namesMatch } from "../match/match-options.ts";
import type { Session } from "../session.ts";

interface ExecOptions extends MatchOptions {
  readonly stdin?: boolean;
  readonly tty?: boolean;
  readonly all?: boolean;
}

type Outputs = Readonly<Record<"stdout" | "stderr", Output>>;

/** URI Too Long, and Request Header Fields Too Large. */
const TOO_LONG_CODES = [414, 431];

/** `exec`: runs a command in a game's container. */
export function addExec(program: Command, session: Session): void {
  const definition = withGameOptions(program.command("exec"), session)
    .usage("[options] [server] -- <command...>")
    .description("run a command beside a game, and exit with its code")
    .argument("[server]", "game server name, or fleet/NAME with --all")
    .argument("[command...]", "program and arguments, after --; no shell reads them")
    .option("-i, --stdin", "pass standard input to the command")
    .option("--all", "run it beside every running game of the fleet, and start each line with its server")
    .addOption(new Option("-t, --tty").hideHelp())
    .addHelpText(
      "after",
      `
Examples:
  npx stadion exec arena-x7k2p-9qzwm -- ls -l
  npx stadion exec --match-id match-17 -- tar -cf - world > world.tar
  npx stadion exec fleet/arena --all -- ./rcon save
  npx stadion exec -i arena-x7k2p-9qzwm -- sh`,
    )
    .action(() => {
      const options = definition.opts<ExecOptions>();
      if (options.tty)
        throw new StadionError("Usage", 'exec has no terminal: use -i alone, or "kubectl exec -it" on Kubernetes');
      // Commander removes the separator from the operands.
      const { rawArgs: words } = program as Command & { readonly rawArgs: readonly string[] };
      const command = words.includes("--") ? words.slice(words.indexOf("--") + 1) : [];
      if (!command[0]) throw new StadionError("Usage", "specify the command after --");
      const target = definition.args.slice(0, -command.length);
      if (!options.all) return execInOne(session, serverNameIn(target, options), command, options);
      if (options.stdin) throw new StadionError("Usage", "--all passes no input, so leave out -i");
      return execInAll(session, fleetIn(target, options), command);
    });
}

async function execInOne(
  session: Session,
  name: string | undefined,
  command: string[],
  options: ExecOptions,
): Promise<void> {
  await using connection = session.connect();
  const cluster = clusterOf(session, connection);
  const stop = new AbortController();
  const fail = (reason: unknown): void => stop.abort(reason);
  const signal = AbortSignal.any([session.interrupted, stop.signal]);
  const game = await RunningGame.of(cluster, await findServer(cluster, name, options, signal), signal);
  const isForMatch = namesMatch(options);
  if (isForMatch && (await game.isOver(signal))) throw new StadionError("Refused", game.ending);
  const outputs = { stdout: outputTo(session, "stdout"), stderr: outputTo(session, "stderr") };
  using remote = await start(game, command, options.stdin === true, outputs, signal);
  if (options.stdin) copyInput(addAbortSignal(signal, session.stdio.stdin), remote).catch(fail);
  if (isForMatch)
    game.ended(signal).then(() => fail(new StadionError("Refused", `${game.ending}. The command may go on`)), fail);
  try {
    const code = await remote.exitCode();
    await Promise.all([outputs.stdout(), outputs.stderr()]);
    if (isForMatch && (await game.wasReused(signal)))
      throw new StadionError("Refused", `${game.ending}, so the command may have run beside the next game`);
    if (code !== 0) throw new ProgramEnded(code);
    if (!remote.confirmsSuccess)
      session.terminal.err(
        "warning: with -i, Kubernetes also reports success if it loses the node, so check the command's result",
      );
  } catch (error) {
    throw explainLoss(error);
  } finally {
    stop.abort();
  }
}

async function execInAll(session: Session, fleet: FleetName, command: string[]): Promise<void> {
  const { terminal, interrupted: signal } = session;
  await using connection = session.connect();
  const cluster = clusterOf(session, connection);
  const { succeeded, failed } = await forEachGame(connection.client, fleet, terminal, async (server) => {
    const game = await RunningGame.of(cluster, server, signal);
    const prefixed = (name: keyof Outputs): Output => withPrefix(`[${game.name}] `, outputTo(session, name));
    const outputs = { stdout: prefixed("stdout"), stderr: prefixed("stderr") };
    using remote = await start(game, command, false, outputs, signal);
    try {
      const code = await remote.exitCode();
      if (code !== 0) throw new Error(`the command exited with ${code}`);
    } catch (error) {
      throw error instanceof ProgramEnded ? new Error("its output was not written") : explainLoss(error);
    } finally {
      await Promise.all([outputs.stdout(), outputs.stderr()]);
    }
  });
  signal.throwIfAborted();
  terminal.err(
    `The command succeeded beside ${succeeded} of ${succeeded + failed} running games of fleet ${fleet.name}.`,
  );
  // The ordinary error would give 0 if the output is closed.
  if (failed > 0) throw new ProgramEnded(EXIT_CODES.Refused);
}

async function start(
  game: RunningGame,
  command: string[],
  stdin: boolean,
  outputs: Outputs,
  signal: AbortSignal,
): Promise<RemoteCommand> {
  try {
    return await game.open({ command, stdin, output: (stream, bytes) => outputs[stream](bytes), signal });
  } catch (cause) {
    if (!(cause instanceof StatusError && TOO_LONG_CODES.includes(cause.status.code))) throw cause;
    const { length } = new URLSearchParams(command.map((word) => ["command", word])).toString();
    throw new StadionError(
      "Usage",
      `the command is too long for the cluster: it takes ${length} bytes of a URL, and the local cluster allows about 16000. Pipe a script to "exec -i SERVER -- sh"`,
      { cause },
    );
  }
}

const explainLoss = (error: unknown): unknown =>
  error instanceof TransportError
    ? new StadionError("AnswerLost", `${error.message} before the command's result. The command may go on`)
    : error;

async function copyInput(input: Readable, remote: RemoteCommand): Promise<void> {
  for await (const chunk of input) await remote.write(chunk);
  remote.endInput();
}

/** Only a terminal's output is filtered. */
function outputTo({ stdio, terminal }: Session, name: keyof Outputs): Output {
  const filter = stdio[name].isTTY ? colourFilter() : undefined;
  return async (bytes) => {
    const data = filter ? filter(bytes) : bytes;
    if (!data) return;
    await written(stdio[name], data).catch((error: NodeJS.ErrnoException) => {
      // Other commands succeed when their output closes. Here, that would pass off part of a file as a copy.
      if (error.code !== "EPIPE") terminal.err(`error: cannot write the command's output: ${error.message}`);
      throw new ProgramEnded(EXIT_CODES.Refused);
    });
  };
}
